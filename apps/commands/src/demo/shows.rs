//! The shows of `grid up --demo`: their artists, dates and posters.

use anyhow::Context as _;
use cli_shared::api::Api;
use futures_util::future::try_join_all;
use jiff::ZonedDateTime;
use serde_json::{Value, json};

use super::sales::upload_picture;
use crate::sample;
use crate::sample::programme::{self, Motif, SampleShow};

#[derive(Debug)]
pub(crate) struct Show {
    motif: Motif,
    /// The artist as the API returned it.
    artist: Value,
    pub(crate) name: String,
    /// One event for each date.
    pub(crate) event_ids: Vec<String>,
}

fn id_of(event: &Value) -> anyhow::Result<String> {
    Ok(event["event_id"]
        .as_str()
        .context("the created event has no ID")?
        .to_owned())
}

/// Creates the shows. The first is the arena's concert, whose event is already on sale.
pub(crate) async fn create(
    api: &Api,
    now: &ZonedDateTime,
    (concert, concert_id): (SampleShow, &str),
    level: u16,
) -> anyhow::Result<Vec<Show>> {
    let concert = (concert, Some(concert_id));
    let others = programme::other_shows(now)?.into_iter().map(|mut show| {
        show.event["time_zone"] = json!(now.time_zone().iana_name());
        super::fit_to_level(&mut show.event, level);
        (show, None)
    });
    let shows = [concert].into_iter().chain(others);
    try_join_all(shows.map(|(show, event_id)| Show::create(api, show, event_id))).await
}

impl Show {
    async fn create(api: &Api, show: SampleShow, event_id: Option<&str>) -> anyhow::Result<Self> {
        let mut event = show.event;
        let about = json!({"about": show.artist});
        let artist: Value = api.post("/v1/artists/set", &about, None).await?;
        event["about"]["artist_id"] = artist["artist_id"].clone();
        let path = match event_id {
            Some(event_id) => {
                event["event_id"] = json!(event_id);
                "/v1/shows/edit"
            }
            None => "/v1/events",
        };
        let first = id_of(&api.post(path, &event, None).await?)?;
        let mut event_ids = vec![first.clone()];
        for starts_at in show.dates {
            let date = json!({"event_id": first, "starts_at": starts_at});
            event_ids.push(id_of(&api.post("/v1/shows/add-date", &date, None).await?)?);
        }
        Ok(Self {
            motif: show.motif,
            artist,
            name: event["name"].as_str().unwrap_or_default().to_owned(),
            event_ids,
        })
    }

    /// Uploads the show's poster, and sets it on its events and its artist. Edits that users made in the meantime are kept.
    pub(crate) async fn add_pictures(&self, api: &Api) -> anyhow::Result<()> {
        let picture = upload_picture(api, sample::pictures::poster(self.motif)).await?;
        for event_id in &self.event_ids {
            let mut show: Value = api
                .get(&format!("/v1/shows/one?event_id={event_id}"))
                .await?;
            let mut edit = json!({"event_id": event_id, "version": show["version"], "about": show["about"].take()});
            edit["about"]["pictures"] = json!([picture]);
            let _: Value = api.post("/v1/shows/edit", &edit, None).await?;
        }
        let artist = &self.artist;
        let mut edit = json!({"artist_id": artist["artist_id"], "version": artist["version"], "about": artist["about"]});
        edit["about"]["picture"] = json!(picture);
        let _: Value = api.post("/v1/artists/set", &edit, None).await?;
        Ok(())
    }
}
