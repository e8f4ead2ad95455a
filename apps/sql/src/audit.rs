//! Links bids and tickets to their changes in the audit trail.

use data_pump::audit::Subject;
use uuid::Uuid;

pub(crate) const MISSING_CHANGE: &str =
    "SELECT 'bid_placed', auction_id FROM bids JOIN auctions a USING (auction_id)
     WHERE a.partition = $1 AND log_index = $2 AND seq = $3
     UNION ALL
     SELECT 'seats_sold', event_id FROM tickets JOIN events e USING (event_id)
     WHERE e.partition = $1 AND log_index = $2 AND seq = $3
     LIMIT 1";

pub fn bid(id: Uuid) -> Subject {
    let query =
        "SELECT a.partition, b.log_index, b.seq FROM bids b JOIN auctions a USING (auction_id)
         WHERE b.bid_id = $1";
    Subject::Row { query, id }
}

/// The sale of a ticket.
pub fn ticket(id: Uuid) -> Subject {
    let query =
        "SELECT e.partition, t.log_index, t.seq FROM tickets t JOIN events e USING (event_id)
         WHERE t.ticket_id = $1";
    Subject::Row { query, id }
}
