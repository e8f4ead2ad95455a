//! How many nodes and gateways the autoscaler asks for.

use super::*;

#[test]
fn an_on_sale_that_is_brought_forward_grows_the_grid_at_once() {
    let mut model = Model::autoscaled(&[""; 3]);
    model.schedule(Uuid::from_u128(7), 50_000, 50_000);
    model.run(5);
    model.schedule(Uuid::from_u128(7), 30, 50_000);
    model.run(1);
    assert_eq!(
        model.size(),
        6,
        "three for the sale, and three for all else"
    );
    assert!(model.assessment.nodes_reason.contains("further nodes"));
}

#[test]
fn gateways_follow_requests_from_their_actual_number_and_the_last_one_stays() {
    let mut model = Model::autoscaled(&[""; 3]);
    model.gateways = 3;
    model.run(1);
    model.policy.scaling.gateways_max = 5;
    for (requests_per_s, seconds, wanted) in [(0, 50, 3), (18_000, 20, 4), (0, 200, 1)] {
        model.requests_per_s = requests_per_s;
        model.run(seconds);
        assert_eq!(model.assessment.wanted.gateways, wanted);
        assert_eq!(model.progress.is_err(), wanted > model.gateways);
    }
}

#[test]
fn load_adds_only_nodes_that_its_partitions_can_use() {
    let mut model = Model::autoscaled(&[""; 3]);
    model.rates.insert(0, 32_000);
    model.run(10);
    assert_eq!(model.size(), 6);
    model.set_total_rate(32_000);
    model.run(10);
    assert_eq!(model.size(), 8);
    assert!(
        model
            .assessment
            .nodes_reason
            .ends_with("needs 32 nodes, and the maximum is 8")
    );
}

#[test]
fn missing_reports_a_new_controller_and_a_dead_node_each_stop_the_grid_from_shrinking() {
    let mut model = Model::autoscaled(&[""; 3]);
    model.set_total_rate(5_000);
    model.run(10);
    model.set_total_rate(0);
    model.lacks_reports = true;
    model.run(200);
    model.lacks_reports = false;
    model.run(50);
    model.controller = Controller::default();
    model.run(50);
    assert_eq!(model.policy.target.map(|target| target.nodes), Some(5));
    model.down.insert(2);
    model.run(50);
    assert_eq!(
        model.assessment.waiting.as_deref(),
        Some("node 5 stays for now: node 2 does not answer")
    );
    model.down.clear();
    model.run(5);
    assert_eq!(model.size(), 3);
}

#[test]
fn rejections_add_one_node_at_a_time_and_none_while_the_last_has_not_joined() {
    let mut model = Model::autoscaled(&[""; 3]);
    (model.rejections, model.has_driver) = (1, false);
    model.run(100);
    assert_eq!(model.policy.target.map(|target| target.nodes), Some(4));
    assert!(
        model
            .assessment
            .waiting
            .as_ref()
            .is_some_and(|text| text.starts_with("3 of 4 nodes have joined"))
    );
    assert_eq!(model.progress.clone().err(), model.assessment.waiting);
    model.has_driver = true;
    model.run(8);
    assert_eq!((model.size(), &model.progress), (5, &Ok(())));
    model.run(60);
    assert_eq!(model.size(), 6, "one overloaded partition can use no more");
}
