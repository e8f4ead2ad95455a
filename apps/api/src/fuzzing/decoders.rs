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
use gateway::admin::elastic::{DriverBody, PlacementBody, ScaleBody};
use gateway::admin::members::{MemberBody, ReplicasBody};
use gateway::admin::operate::Target;
use gateway::admin::operators::NewOperator;
use gateway::admin::units::{changes, limits, repairs, requests, spaces};
use gateway::auth::Grant;
use gateway::protocol::shape::checked_text;
use gateway::protocol::unknown_fields::{self, Strictness};
use gateway::spaces::batch::Bulk;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use uuid::Uuid;

use crate::accounts::guest_access::Returning;
use crate::accounts::routes::NewGuest;
use crate::admin::ended::Archive;
use crate::auctions::import;
use crate::auctions::terms::{new_auction, new_item};
use crate::ticketing::documents::phones::{Device, Logs};
use crate::ticketing::plans;
use crate::ticketing::shows::{ChangeHall, SetArtist};
use crate::ticketing::terms::new_event;

fn read<T: DeserializeOwned + JsonSchema>(
    bytes: &[u8],
    strictness: Strictness,
) -> Result<T, Failure> {
    let read = unknown_fields::read(&checked_text(bytes.to_vec())?, strictness, &|_| false);
    read.map(|(value, _)| value).map_err(Failure::bad_request)
}

/// Parses the body of a request that acts on an existing entity.
fn act<T: DeserializeOwned + JsonSchema>(bytes: &[u8]) -> Result<T, Failure> {
    read(bytes, Strictness::Typos)
}

fn parse<T: DeserializeOwned + JsonSchema>(bytes: &[u8]) -> Result<(), Failure> {
    act::<T>(bytes).map(drop)
}

type Decoder = fn(&[u8]) -> Result<(), Failure>;

/// The decoders, each with the name of its corpus folder.
pub(crate) const BODIES: [(&str, Decoder); 41] = [
    ("item", |bytes| {
        let body = read::<ItemBody>(bytes, Strictness::TyposAnd(misplaced_term))?;
        drop(new_item(Uuid::nil(), body));
        Ok(())
    }),
    ("auction", |bytes| {
        let mut body = read::<AuctionBody>(bytes, Strictness::TyposAnd(misplaced_term))?;
        let item = body.item.take();
        let item = item.ok_or_else(|| Failure::bad_request("`item` is missing"))?;
        let item = ItemChoice::New(new_item(Uuid::nil(), item));
        new_auction(Uuid::nil(), item, body).map(drop)
    }),
    ("event", |bytes| {
        let body = read::<EventBody>(bytes, Strictness::TyposAnd(misplaced_term))?;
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
    ("plan", parse::<plans::ReadPlan>),
    ("confirm", parse::<ConfirmBody>),
    ("waiting_room", |bytes| {
        read::<RoomBody>(bytes, Strictness::TyposAnd(misplaced_term)).map(drop)
    }),
    ("open", parse::<OpenBody>),
    ("rate", parse::<RateBody>),
    ("sale_terms", parse::<SaleTerms>),
    ("set_sale", parse::<SetSale>),
    ("set_lots", parse::<SetLots>),
    ("edit_lots", parse::<EditLots>),
    ("read_lots", parse::<import::ReadLots>),
    ("set_consignors", parse::<SetConsignors>),
    ("mark_sellers_paid", parse::<MarkSellersPaid>),
    ("edit_event", parse::<EditEvent>),
    ("edit_hall", parse::<ChangeHall>),
    ("set_artist", parse::<SetArtist>),
    ("grant", parse::<Grant>),
    ("new_guest", parse::<NewGuest>),
    ("returning", parse::<Returning>),
    ("access_code", parse::<ShowAccessCode>),
    ("device", parse::<Device>),
    ("device_log", parse::<Logs>),
    ("replica", parse::<Target>),
    ("archive", parse::<Archive>),
    ("operator", parse::<NewOperator>),
    ("member", parse::<MemberBody>),
    ("replicas", parse::<ReplicasBody>),
    ("scale", parse::<ScaleBody>),
    ("scale_driver", parse::<DriverBody>),
    ("placement", parse::<PlacementBody>),
    ("unit_edit", parse::<repairs::EditRequest>),
    ("unit_resolve", parse::<repairs::ResolveRequest>),
    ("unit_answer", parse::<requests::AnswerRequest>),
    ("unit_change", parse::<changes::Options>),
    ("unit_limits", parse::<limits::LimitsRequest>),
    ("space_change", parse::<spaces::SpaceChange>),
    ("space_bulk", parse::<Bulk>),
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
