//! The shop's listing of shows, and how an organiser's changes appear to a buyer. These checks run on the grid of
//! [`crate::pages::languages`].

use serde_json::{Value, json};
use uuid::Uuid;

use super::tickets::{click, fill, press};
use crate::pages::languages::{open, user_of};
use crate::pages::{Browser, Grid, PHONE, Page, has_text, in_hours, shows};
use crate::support::{person, text, wait_for};

const NAME: &str = "Harbour </script> \"Lights\"";

/// A show with two dates, an artist, and every optional detail.
pub(crate) struct Show {
    pub(crate) event: String,
    pub(crate) artist: String,
}

impl Show {
    pub(crate) async fn announce(grid: &Grid, host: Uuid) -> Self {
        let about = json!({"name": "Mara Lind Quartet", "kind": "band", "genre": "Jazz", "biography": "From Bergen.", "works": ["Low Tide"]});
        let artist = json!({"about": about});
        let artist = grid.post("/v1/artists/set", host, artist).await;
        let artist = text(&artist["artist_id"]).to_owned();
        let rows = json!([{"name": "A", "seats": 4}, {"name": "B", "seats": 4}]);
        let body = json!({
            "name": NAME, "artist": "Mara Lind Quartet", "venue": "Stadthalle", "currency": "EUR", "time_zone": "Asia/Tokyo",
            "starts_at": in_hours(72), "on_sale_at": in_hours(-1), "max_seats_per_buyer": 4,
            "sections": [{"name": "Stalls", "price": "28.00", "rows": rows}],
            "about": {"description": "New pieces.", "doors_at": in_hours(71), "least_age": 12, "address": "Kai 1", "artist_id": artist},
            "groups": [{"name": "Students", "off": {"percent": 50}, "proof": "a student card"}],
            "billing": {"issuer": {"name": "Stadthalle GmbH", "address": "Kai 1"}, "tax": "7"},
        });
        let event = grid.post("/v1/events", host, body).await;
        let event = text(&event["event_id"]).to_owned();
        let date = json!({"event_id": event, "starts_at": in_hours(96)});
        grid.post("/v1/shows/add-date", host, date).await;
        Self { event, artist }
    }
}

pub(crate) async fn a_show_is_found_shared_and_bought(grid: &Grid, browser: &Browser) {
    let show = Show::announce(grid, person(99)).await;
    search_engines_read_it_without_a_script(grid, &show).await;
    let mut page = browser.page(grid.gateway(0), PHONE).await;
    page.until(&has_text("events", "1 more date")).await;
    page.until(&shows("#events .show-card", 2)).await;
    click(&mut page, "#events li:last-child a").await;
    page.until("document.querySelector('.told-facts')?.textContent.includes('Age 12 and over')")
        .await;
    page.eval("document.querySelector('.told-facts').scrollIntoView()")
        .await;
    page.until(&shows(".told .dates li", 1)).await;
    click(&mut page, ".told-artist").await;
    page.until(&shows("#artist-dates li", 2)).await;
    a_moved_buyer_gets_a_full_refund(grid, &mut page, &show.event).await;
    // A ticket can be refunded after the page has listed it and before it reads its terms.
    page.ignore_errors_for("/v1/tickets/return-terms");
    page.assert_clean();
}

async fn search_engines_read_it_without_a_script(grid: &Grid, show: &Show) {
    let read = async |path: &str, wanted: &str| {
        wait_for(wanted, async || {
            let response = http_client::plain()
                .get(format!("{}{path}", grid.gateway(0)))
                .send()
                .await;
            let body = response.expect("an answer").text().await.expect("text");
            body.contains(wanted).then_some(body)
        })
        .await
    };
    let (address, begin) = (format!("/event/{}", show.event), "application/ld+json\">");
    let page = read(&address, begin).await;
    assert!(page.contains("\"og:title\" content=\"Harbour &lt;/script&gt; &quot;Lights&quot;\""));
    let data = page.split_once(begin).expect("its beginning").1;
    let data = data.split_once("</script>").expect("its end").0;
    let data: Value = serde_json::from_str(data).expect("JSON");
    assert_eq!(data["name"], NAME);
    assert_eq!(data["offers"]["price"], "28.00");
    assert!(text(&data["startDate"]).ends_with("+09:00"), "{data}");
    let artist = format!("/artist/{}", show.artist);
    read(&artist, "content=\"Jazz · From Bergen.\"").await;
    assert!(read("/sitemap.xml", &address).await.contains(&artist));
}

async fn a_moved_buyer_gets_a_full_refund(grid: &Grid, page: &mut Page, event: &str) {
    let seat_request = json!({"seats": ["Stalls-A-1", "Stalls-B-4"]});
    let groups = json!([{"seat": "Stalls-A-1", "group": "Students"}]);
    let buyer = user_of(page).await;
    let sale = json!({"event_id": event, "wish": seat_request, "groups": groups, "way": "terminal", "buyer": buyer});
    grid.post("/v1/shows/counter", person(99), sale).await;
    let row = json!({"section": "Stalls", "row": "A", "seat_use": "taken_out"});
    let edit = json!({"event_id": event, "changes": [row], "buyers": "move"});
    grid.post("/v1/shows/hall", person(99), edit).await;
    open(page, "/orders").await;
    page.until(&has_text("events", "had to remove Stalls, row A, seat 1"))
        .await;
    page.until(&has_text("events", "Concession: Students"))
        .await;
    let invoice_has = |words| {
        format!("document.querySelector('.ticket-invoice')?.textContent.includes('{words}')")
    };
    click(page, ".order-invoice").await;
    page.until(&shows("dialog.question[open]", 1)).await;
    fill(page, "ticket-invoice-name", "Ann <b>Lee</b>").await;
    fill(page, "ticket-invoice-address", "Weg 1").await;
    click(page, "#question-yes").await;
    page.until(&invoice_has("Ann <b>Lee</b>")).await;
    page.until(&invoice_has("€2.75Invoice total€42.00")).await;
    click(page, ".ticket-invoice button:last-child").await;
    page.until(&shows(".ticket-invoice", 0)).await;

    press(page, "Return").await;
    click(page, "#back-all").await;
    click(page, "#back-dialog button[value=yes]").await;
    page.until(&has_text(
        "past",
        "Collect your refund of €42.00 at the box office",
    ))
    .await;
    click(page, ".order-invoice").await;
    page.until(&invoice_has("Total credited€42.00")).await;
}
