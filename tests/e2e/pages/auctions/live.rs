//! A live sale in browsers, with MediaMTX: a clerk at the keyboard, a bidder on a phone, and the clips afterwards.

use jiff::{SignedDuration, Timestamp};
use reqwest::Method;
use serde_json::{Value, json};

use super::saleroom::{Sale, euros};
use crate::pages::languages::{open, user_of};
use crate::pages::ticketing::tickets::{click, fill, pay_at_provider};
use crate::pages::{
    Browser, DESKTOP, Grid, PHONE, Page, assert_usable, chromium, has_text, node_count,
};
use crate::support::{has_media_server, person, sigkill, text, wait_for};

/// How far a clip's picture may be from the log's time.
const OFFSET_MS_MAX: f64 = 500.0;
/// MediaMTX writes its recording once a second, so a kill loses less than this.
const UNWRITTEN_MS: i64 = 2_500;
/// A function of a video element's ID: the Unix time in ms that the test picture's bar code shows, or `NaN` without a picture.
const PICTURE_TIME: &str = "((id) => {
    const video = document.getElementById(id);
    const canvas = new OffscreenCanvas(640, 360).getContext('2d', {willReadFrequently: true});
    if (video.hidden || video.readyState < video.HAVE_CURRENT_DATA) return NaN;
    canvas.drawImage(video, 0, 0, 640, 360);
    const row = canvas.getImageData(0, 340, 640, 1).data;
    const code = Array.from({length: 32}, (_, bit) => row[(bit * 20 + 10) * 4 + 1] > 127 ? 1 : 0).join('');
    const ageMs = (Date.now() - parseInt(code, 2)) >>> 0;
    return ageMs < 3600000 ? Date.now() - ageMs : NaN;
})";

async fn check_and_capture(page: &mut Page, name: &str) {
    assert_usable(page).await;
    page.screenshot(&format!("live-{name}.png")).await;
}

/// Types digits and a key on the console, until the element `id` has these words.
async fn act(clerk: &mut Page, keys: &str, (id, words): (&str, &str)) {
    let (is_done, is_unsent) = (has_text(id, words), has_text("clerk-said", "Not sent"));
    loop {
        clerk
            .until("document.getElementById('clerk-keys').dataset.state === 'ready'")
            .await;
        for key in keys.chars() {
            let event = json!({"type": "keyDown", "key": key, "text": key});
            clerk.call("Input.dispatchKeyEvent", event).await;
        }
        // On a busy machine the console may doubt its connection at the moment of the key press.
        clerk.until(&format!("{is_done} || {is_unsent}")).await;
        if clerk.eval(&is_done).await == true {
            return;
        }
    }
}

/// Waits until the bidder's video shows a picture that was drawn at least `later_ms` from now.
async fn sees_picture(bidder: &mut Page, later_ms: i64) {
    let wanted = Timestamp::now().as_millisecond() + later_ms;
    let is_shown = format!("{PICTURE_TIME}('player-video') >= {wanted}");
    bidder.until(&is_shown).await;
}

async fn register(bidder: &mut Page) {
    bidder.until(&has_text("room-bid", "Register to bid")).await;
    click(bidder, "#room-bid").await;
    fill(bidder, "enrol-mail", "ann@example.com").await;
    fill(bidder, "enrol-name", "Ann Lee").await;
    fill(bidder, "enrol-address", "2 Low Road\nYork").await;
    click(bidder, "#enrol-go").await;
    bidder.until(&has_text("paddle-title", "Your paddle")).await;
}

async fn outbid_the_floor(clerk: &mut Page, bidder: &mut Page) {
    act(clerk, "n", ("ring-lot", "A brass <b>astrolabe</b>")).await;
    act(clerk, "99f", ("clerk-said", "No bidder has this paddle")).await;
    act(clerk, "100b", ("ring-leader", "Floor bid")).await;
    bidder.until(&has_text("room-bid", "Bid €110.00")).await;
    let press = "(button => button.ariaDisabled === 'false' && (button.click(), true))(document.getElementById('room-bid'))";
    bidder.until(press).await;
    bidder.until(&has_text("room-standing", "You lead")).await;
    clerk
        .until(&has_text("ring-alert", "Online bid: €110"))
        .await;
    act(clerk, "w", ("ring-phase", "Fair warning")).await;
    bidder.until(&has_text("ring-phase", "Fair warning")).await;
    check_and_capture(clerk, "1-console").await;
    check_and_capture(bidder, "2-leading").await;
    act(clerk, "s", ("ring-phase", "Sold")).await;
    let sold = has_text("room-standing", "Sold to you for €110.00");
    bidder.until(&sold).await;
    check_and_capture(bidder, "3-won").await;
}

/// The media server dies during the lot. The bidding goes on, and the console and the room reconnect by themselves.
async fn sell_across_an_interruption(grid: &Grid, clerk: &mut Page, bidder: &mut Page) {
    act(clerk, "n", ("ring-lot", "A sextant")).await;
    sees_picture(bidder, UNWRITTEN_MS).await;
    let pid = std::fs::read_to_string(text(&grid.ready["video"]["pid_file"]));
    sigkill(pid.expect("a file").parse().expect("a process ID"));
    act(clerk, "1t", ("ring-leader", "Phone bid")).await;
    bidder.until(&has_text("ring-leader", "Phone bid")).await;
    sees_picture(bidder, 0).await;
    act(clerk, "s", ("ring-phase", "Sold")).await;
}

/// Seeks a lot's clip to its hammer, and compares the picture's clock with the log's time.
async fn check_hammer_in_clip(page: &mut Page, sale: &Sale<'_>, lot: u32) {
    open(page, &format!("/clip/{}?lot={lot}", sale.id)).await;
    let picture_time = format!("{PICTURE_TIME}('clip-video')");
    page.until(&picture_time).await;
    click(page, "[data-event=ended] button").await;
    let video = "document.getElementById('clip-video')";
    let at_hammer = has_text("clip-step", "Sold to paddle");
    let has_seeked = format!("{video}.currentTime > 0 && !{video}.seeking && {at_hammer}");
    page.until(&format!("{has_seeked} && {picture_time}")).await;
    let measured = format!(
        "[{picture_time} - Date.parse(document.querySelector('[data-event=ended] time').dateTime),
          {video}.currentTime * 1000 - new VideoFrame({video}).timestamp / 1000]"
    );
    let measured = page.eval(&measured).await;
    let [offset, frame_age] = [0, 1].map(|place| measured[place].as_f64().expect("a time"));
    println!("lot {lot}: the picture is {offset:.0} ms from the log, and {frame_age:.0} ms old");
    // A busy machine draws fewer frames, which is no error of the clip.
    assert!((offset + frame_age).abs() <= OFFSET_MS_MAX, "lot {lot}");
    check_and_capture(page, &format!("4-clip-{lot}")).await;
}

/// The media server's status for a request. An empty offer that passes the access check gets 406 for WHIP.
async fn media_status(method: Method, url: &str) -> u16 {
    let http = http_client::plain();
    let request = http.request(method, url);
    let response = request.header("content-type", "application/sdp").send();
    response.await.expect("a response").status().as_u16()
}

async fn a_second_publisher_is_rejected(sale: &Sale<'_>) {
    let key = sale.staff_call("video-key", json!({})).await;
    wait_for("the first publisher keeps the ring", async || {
        (media_status(Method::POST, text(&key["whip_url"])).await == 401).then_some(())
    })
    .await;
}

/// The stream stops with the sale, and the recording is public only while a lot was called.
async fn only_the_sale_is_public(grid: &Grid, sale: &Sale<'_>) {
    let read = async |name: &str, more: &str| {
        let path = format!("/v1/saleroom/{name}?sale_id={}{more}", sale.id);
        grid.get(&path, person(1)).await
    };
    let server = read("video", "").await["server"].take();
    wait_for("the stream is stopped", async || {
        (media_status(Method::POST, text(&server["whep_url"])).await == 404).then_some(())
    })
    .await;
    let key = sale.staff_call("video-key", json!({})).await;
    assert_eq!(
        media_status(Method::POST, text(&key["whip_url"])).await,
        401
    );

    let hammer = async |lot: u32| {
        let page = read("lot", &format!("&lot={lot}")).await;
        let hammer: Timestamp = text(&page["now"]["ends_at"]).parse().expect("a time");
        hammer
    };
    let (first, last) = (hammer(1).await, hammer(2).await);
    for (hammer, offset_s, query, status) in [
        (first, -1, "duration=1", 200),
        (first, -600, "duration=600", 401),
        (last, 0, "duration=60", 401),
        (last, 0, "duration=60&lot=2", 401),
    ] {
        let start = hammer + SignedDuration::from_secs(offset_s);
        let url = format!("{}&start={start}&{query}", text(&server["clip_url"]));
        assert_eq!(media_status(Method::GET, &url).await, status, "{url}");
    }
}

fn live_lot(label: &str, title: &str, start: &str) -> Value {
    json!({"label": label, "title": title, "start": euros(start), "closing": "live"})
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bidder_outbids_the_floor_pays_and_watches_the_hammer_in_the_clip() {
    let Some(program) = chromium().filter(|_| has_media_server()) else {
        return;
    };
    let folder = tempfile::tempdir().expect("temporary directory");
    let arguments = ["--no-database", "--video", node_count()];
    let (grid, _sandbox) = Grid::up_with_sandbox(&folder.path().join("data"), &arguments).await;
    let loopback = ["--allow-loopback-in-peer-connection".to_owned()];
    let browser = Browser::start_with(&program, &loopback);
    let mut clerk = browser.page(grid.gateway(0), DESKTOP).await;
    let lots = [
        live_lot("1", "A brass <b>astrolabe</b>", "100.00"),
        live_lot("2", "A sextant", "50.00"),
    ];
    let sale = Sale::with_lots(&grid, user_of(&mut clerk).await, json!({}), json!(lots)).await;
    let desk = json!({"billing": {"name": "Ben Okri", "address": "3 High Road\nYork"}});
    sale.staff_call("register-floor-bidder", desk).await;

    open(&mut clerk, &format!("/clerk/{}", sale.id)).await;
    clerk.tab_to("publish-test").await;
    clerk.press("Enter").await;
    clerk.until(&has_text("publish-state", "On air")).await;
    let room = format!("{}/live/{}", grid.gateway(0), sale.id);
    let mut bidder = browser.page(&room, PHONE).await;
    register(&mut bidder).await;
    sees_picture(&mut bidder, 0).await;
    let is_recorded = has_text("stream-state", "arrives and is recorded");
    clerk.until(&is_recorded).await;
    a_second_publisher_is_rejected(&sale).await;
    outbid_the_floor(&mut clerk, &mut bidder).await;
    sell_across_an_interruption(&grid, &mut clerk, &mut bidder).await;
    // The console now stays connected after the sale, like an encoder that is left running.
    let keep_sending = "void (RTCPeerConnection.prototype.close = () => {})";
    clerk.eval(keep_sending).await;
    act(&mut clerk, "e", ("main", "no lot can be reopened")).await;
    clerk.tab_to("question-yes").await;
    clerk.press("Enter").await;

    click(&mut bidder, "#room-won a[href^='/invoice']").await;
    bidder
        .until("document.getElementById('pay-provider').checkVisibility()")
        .await;
    click(&mut bidder, "#pay-provider").await;
    pay_at_provider(&mut bidder).await;
    bidder.until(&has_text("invoice-state", "Paid")).await;

    only_the_sale_is_public(&grid, &sale).await;
    for lot in [1, 2] {
        check_hammer_in_clip(&mut bidder, &sale, lot).await;
    }
    let gap = has_text("clip-steps", "The video was interrupted");
    assert_eq!(bidder.eval(&gap).await, true);
    for mut page in [clerk, bidder] {
        // Requests to the media server failed while it was down.
        page.ignore_errors_for("network");
        page.assert_clean();
    }
    grid.stop().await;
}
