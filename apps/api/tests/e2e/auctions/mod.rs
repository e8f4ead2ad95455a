//! Single auctions, and drafts of sales. The other tests of sales with lots are in `described::saleroom`.

pub(crate) mod bids;
mod drafts;
