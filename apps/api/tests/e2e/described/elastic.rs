//! The routes of the autoscaler, the placement and dedicated events.

use grid_core::SlotLayout;
use reqwest::Method;
use serde_json::{Value, json};

use super::api_tester::{ApiTester, TestRequest, with};
use crate::harness::{event_body, text};

fn manager(body: Value) -> TestRequest<'static> {
    TestRequest {
        roles: "manager",
        ..with(9, body)
    }
}

fn partition_of(event: &Value) -> u32 {
    let id = text(&event["event_id"]).parse().expect("a UUID");
    SlotLayout::new(4).expect("valid").partition_of(id).0
}

impl ApiTester<'_> {
    pub(super) async fn elastic(&mut self) {
        let (scale, placement) = ("/admin/v1/scale", "/admin/v1/placement");
        let changed = self
            .post(scale, &[], manager(json!({"settings": {"nodes_max": 12}})))
            .await;
        assert_eq!(changed["policy"]["scaling"]["nodes_max"], 12);
        for wrong in [
            json!({"nodes_max": 2}),
            json!({"node_max": 5}),
            json!({"lead_s": "soon"}),
        ] {
            self.request(
                Method::POST,
                scale,
                &[],
                manager(json!({"settings": wrong})),
                400,
            )
            .await;
        }
        assert_eq!(
            self.get(scale, &[]).await["policy"]["scaling"],
            changed["policy"]["scaling"]
        );
        self.post(
            placement,
            &[],
            manager(json!({"never_lead": [], "dry_run": true})),
        )
        .await;
        self.request(
            Method::POST,
            placement,
            &[],
            manager(json!({"never_lead": [1]})),
            400,
        )
        .await;
        self.get(placement, &[]).await;
        let report = manager(json!({"error": null}));
        self.post("/admin/v1/scale/driver", &[], report).await;
        let (leader, order) = ("/admin/v1/partitions/{partition}/leader/{node}", || {
            TestRequest {
                body: None,
                ..manager(json!({}))
            }
        });
        self.post(leader, &["0", "1"], order()).await;
        self.request(Method::POST, leader, &["0", "99"], order(), 404)
            .await;
        self.dedicated_events().await;
    }

    async fn keyed_events(&mut self, batch: &str) -> Vec<Value> {
        let mut events = Vec::new();
        for number in 0..12 {
            let key = &format!("{batch}-{number}");
            let mut body = event_body(60);
            body["starts_at"] = "2099-01-01T20:00:00Z".into();
            events.push(
                self.request(
                    Method::POST,
                    "/v1/events",
                    &[],
                    TestRequest {
                        key,
                        ..with(1, body)
                    },
                    201,
                )
                .await,
            );
        }
        events
    }

    async fn dedicated_events(&mut self) {
        let before = self.keyed_events("before").await;
        let mut body = event_body(60);
        (body["dedicated"], body["opens_by_hand"]) = (true.into(), true.into());
        body.as_object_mut()
            .expect("an object")
            .remove("on_sale_at");
        let create = async |api: &mut Self, request, status| {
            api.request(Method::POST, "/v1/events", &[], request, status)
                .await
        };
        create(self, with(1, body.clone()), 403).await;
        let first = create(self, manager(body.clone()), 201).await;
        let second = create(self, manager(body.clone()), 201).await;
        let rejected = create(self, manager(body), 409).await;
        assert_eq!(
            rejected["data"]["reason"], "no_partition_free",
            "half of the partitions stay open"
        );

        let reserved = [partition_of(&first), partition_of(&second)];
        let during = self.keyed_events("during").await;
        assert!(
            during
                .iter()
                .all(|event| !reserved.contains(&partition_of(event)))
        );
        assert_eq!(
            self.keyed_events("before").await,
            before,
            "retries from before the reservations"
        );
        for event in [first, second] {
            self.post(
                "/admin/v1/reservations/{id}/release",
                &[&text(&event["event_id"])],
                TestRequest {
                    body: None,
                    ..manager(json!({}))
                },
            )
            .await;
        }
        assert_eq!(
            self.keyed_events("during").await,
            during,
            "retries from during the reservations"
        );
    }
}
