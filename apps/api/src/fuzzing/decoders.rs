//! The decoders of HTTP request bodies, each as a function from bytes to a result. Used by the fuzzer, and by the test that no
//! decoder is missing.

use app_api_core::protocol::amount::AmountText;
use app_api_core::protocol::body::{
    AuctionBody, BidBody, ConfirmBody, EventBody, HoldBody, ItemBody,
};
use app_api_core::protocol::misplaced_terms::misplaced_term;
use app_api_core::protocol::waiting::{OpenBody, RateBody, RoomBody};
use app_api_core::ticketing::holds::seat_choice;
use app_rules::accounts::person::ShowAccessCode;
use app_rules::auctions::auction::ItemChoice;
use app_rules::auctions::saleroom::{
    EditLots, MarkSellersPaid, SaleTerms, SetConsignors, SetLots, SetSale,
};
use app_rules::ticketing::show::EditEvent;
use gateway::Failure;
use gateway::admin::elastic::{PlacementBody, ScaleBody};
use gateway::admin::members::{MemberBody, ReplicasBody};
use gateway::admin::operate::Target;
use gateway::admin::units::{changes, repairs};
use gateway::people::Grant;
use gateway::protocol::shape::checked_text;
use gateway::protocol::unknown_fields::{self, Purpose};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use uuid::Uuid;

use crate::accounts::guest_access::Returning;
use crate::admin::ended::Archive;
use crate::auctions::import;
use crate::auctions::terms::{new_auction, new_item};
use crate::ticketing::documents::phones::{Device, Logs};
use crate::ticketing::plans;
use crate::ticketing::shows::{ChangeHall, SetArtist};
use crate::ticketing::terms::new_event;

fn read<T: DeserializeOwned + JsonSchema>(bytes: &[u8], purpose: Purpose) -> Result<T, Failure> {
    let read = unknown_fields::read(&checked_text(bytes.to_vec())?, purpose, &|_| false);
    read.map(|(value, _)| value).map_err(Failure::bad_request)
}

/// Parses the body of a request that acts on an existing entity.
fn act<T: DeserializeOwned + JsonSchema>(bytes: &[u8]) -> Result<T, Failure> {
    read(bytes, Purpose::Act)
}

type Decoder = fn(&[u8]) -> Result<(), Failure>;

/// The decoders, each with the name of its corpus folder.
pub(crate) const BODIES: [(&str, Decoder); 34] = [
    ("item", |bytes| {
        let body = read::<ItemBody>(bytes, Purpose::Create(misplaced_term))?;
        drop(new_item(Uuid::nil(), body));
        Ok(())
    }),
    ("auction", |bytes| {
        let mut body = read::<AuctionBody>(bytes, Purpose::Create(misplaced_term))?;
        let item = body.item.take();
        let item = item.ok_or_else(|| Failure::bad_request("`item` is missing"))?;
        let item = ItemChoice::New(new_item(Uuid::nil(), item));
        new_auction(Uuid::nil(), item, body).map(drop)
    }),
    ("event", |bytes| {
        let body = read::<EventBody>(bytes, Purpose::Create(misplaced_term))?;
        new_event(Uuid::nil(), body).map(drop)
    }),
    ("bid", |bytes| {
        let body = act::<BidBody>(bytes)?;
        let amount = AmountText::read(&body.amount);
        amount
            .map(drop)
            .map_err(|error| Failure::bad_request(error.to_string()))
    }),
    ("hold", |bytes| {
        seat_choice(act::<HoldBody>(bytes)?).map(drop)
    }),
    ("plan", |bytes| act::<plans::ReadPlan>(bytes).map(drop)),
    ("confirm", |bytes| act::<ConfirmBody>(bytes).map(drop)),
    ("waiting_room", |bytes| {
        read::<RoomBody>(bytes, Purpose::Create(misplaced_term)).map(drop)
    }),
    ("open", |bytes| act::<OpenBody>(bytes).map(drop)),
    ("rate", |bytes| act::<RateBody>(bytes).map(drop)),
    ("sale_terms", |bytes| act::<SaleTerms>(bytes).map(drop)),
    ("set_sale", |bytes| act::<SetSale>(bytes).map(drop)),
    ("set_lots", |bytes| act::<SetLots>(bytes).map(drop)),
    ("edit_lots", |bytes| act::<EditLots>(bytes).map(drop)),
    ("read_lots", |bytes| {
        act::<import::ReadLots>(bytes).map(drop)
    }),
    ("set_consignors", |bytes| {
        act::<SetConsignors>(bytes).map(drop)
    }),
    ("mark_sellers_paid", |bytes| {
        act::<MarkSellersPaid>(bytes).map(drop)
    }),
    ("edit_event", |bytes| act::<EditEvent>(bytes).map(drop)),
    ("edit_hall", |bytes| act::<ChangeHall>(bytes).map(drop)),
    ("set_artist", |bytes| act::<SetArtist>(bytes).map(drop)),
    ("grant", |bytes| act::<Grant>(bytes).map(drop)),
    ("returning", |bytes| act::<Returning>(bytes).map(drop)),
    ("access_code", |bytes| {
        act::<ShowAccessCode>(bytes).map(drop)
    }),
    ("device", |bytes| act::<Device>(bytes).map(drop)),
    ("device_log", |bytes| act::<Logs>(bytes).map(drop)),
    ("replica", |bytes| act::<Target>(bytes).map(drop)),
    ("archive", |bytes| act::<Archive>(bytes).map(drop)),
    ("member", |bytes| act::<MemberBody>(bytes).map(drop)),
    ("replicas", |bytes| act::<ReplicasBody>(bytes).map(drop)),
    ("scale", |bytes| act::<ScaleBody>(bytes).map(drop)),
    ("placement", |bytes| act::<PlacementBody>(bytes).map(drop)),
    ("unit_edit", |bytes| {
        act::<repairs::EditRequest>(bytes).map(drop)
    }),
    ("unit_resolve", |bytes| {
        act::<repairs::ResolveRequest>(bytes).map(drop)
    }),
    ("unit_change", |bytes| {
        act::<changes::Options>(bytes).map(drop)
    }),
];

#[cfg(test)]
mod tests {
    use gateway::protocol::shape::BODY_BYTES_MAX;

    use super::*;
    use crate::calls::CALLS;
    use crate::routes::sources;

    #[test]
    fn every_request_body_has_a_decoder() {
        let by_handlers = sources().matches(concat!("body", ".json")).count();
        // Declared commands are exempt: they are short, and parsed only by their type's deserialiser.
        let calls = CALLS
            .iter()
            .filter(|call| call.is_command() && call.takes_input());
        let by_calls = calls
            .filter(|call| call.bytes_max >= BODY_BYTES_MAX)
            .count();
        assert_eq!(
            by_handlers + by_calls,
            BODIES.len(),
            "a body has no decoder here"
        );
    }
}
