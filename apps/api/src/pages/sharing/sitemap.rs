//! `/sitemap.xml`: the list pages, upcoming events, their artists and running sales, up to one page of results per partition.

use std::collections::BTreeSet;
use std::fmt::Write;

use app_api_core::{AppGrid, CoreExt};
use app_rules::auctions::saleroom::{self, SalesQuery};
use app_rules::ticketing::show::{self, ShowsQuery};
use futures_util::future::join_all;
use gateway::Shared;
use gateway::convert::now;
use grid_core::PartitionId;

use super::queries::{query_sales, query_shows};
use super::subject::Subject;
use crate::pages::frame::escaped;

const LISTS: [&str; 3] = ["/", "/events", "/auctions"];
/// The format allows 50,000.
const ADDRESSES_MAX: usize = 10_000;

/// Returns `None` if any partition fails to respond.
pub(super) async fn write(shared: &Shared, origin: &str) -> Option<String> {
    let grid = shared.app_grid();
    let mut subjects = BTreeSet::new();
    for some in join_all(grid.layout.iter().map(|one| subjects_of(grid, one))).await {
        subjects.extend(some?);
    }
    let addresses = subjects.into_iter().map(Subject::address);
    let addresses = LISTS.map(str::to_owned).into_iter().chain(addresses);
    let mut text = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
                    <urlset xmlns=\"http://www.sitemaps.org/schemas/sitemap/0.9\">\n"
        .to_owned();
    let origin = escaped(origin);
    for address in addresses.take(ADDRESSES_MAX) {
        let _ = writeln!(text, "<url><loc>{origin}{address}</loc></url>");
    }
    Some(text + "</urlset>\n")
}

async fn subjects_of(grid: &AppGrid, partition: PartitionId) -> Option<Vec<Subject>> {
    let coming = show::QueryKind::Shows(ShowsQuery {
        from: Some(now().into()),
        ..ShowsQuery::default()
    });
    let asked = SalesQuery::default();
    let (events, sales) = tokio::join!(
        query_shows(grid, partition, coming),
        query_sales(grid, partition, saleroom::QueryKind::Sales { asked })
    );
    let (show::Answer::Shows(events), saleroom::Answer::Sales(list)) = (events?, sales?) else {
        return None;
    };
    let artists = events.iter().filter_map(|line| line.card.artist_id);
    let sales = list.sales.iter().map(|sale| Subject::Sale(sale.sale_id));
    let events = events.iter().map(|line| Subject::Event(line.event_id.0));
    let subjects = events.chain(artists.map(Subject::Artist)).chain(sales);
    Some(subjects.collect())
}
