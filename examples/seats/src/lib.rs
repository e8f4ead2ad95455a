//! Sells numbered seats: a buyer holds some, and pays for them before the holds expire.

use std::time::Duration;

use spacegrid_sdk::answers::Answer;
use spacegrid_sdk::prelude::*;
use spacegrid_sdk::scans::padded;

#[cfg(test)]
mod tests;

const SEATS_PER_BUYER: u32 = 10;
const SEATS_PER_BLOCK: u32 = 100;
const PAYMENT_TIMEOUT: Duration = Duration::from_secs(3);

unit! {
    name = "seats";
    entity show(Show) {
        collection tickets(Ticket);
        collection buyers(SeatCount);
        index mine(Ticket) by owner for User as own;

        command open for Manager;
        command hold for User;
        command release for User;
        command pay for User;
        watch terms for Anyone;
        query taken for Anyone;
        event changed(Seat);
        timer free(Seat);

        service payments(Charge) -> Receipt;
        reply paid(Order, Receipt);
    }
}

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
struct Show {
    seats: u32,
    cents: u32,
    hold_seconds: u32,
}

/// A seat without a ticket is free.
#[derive(Serialize, Deserialize, JsonSchema)]
struct Ticket {
    owner: String,
    status: Status,
    expires_at: Time,
    #[serde(skip_serializing_if = "Option::is_none")]
    charge_id: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Status {
    Held,
    Paying,
    /// Still held, after a payment that charged nothing.
    PaymentFailed,
    Sold,
}

/// A buyer's held and bought seats. Counting them in the index would decode each ticket.
#[derive(Serialize, Deserialize, JsonSchema)]
struct SeatCount(u32);

#[derive(Serialize, Deserialize, JsonSchema)]
struct Seat {
    seat: u32,
}

#[derive(Deserialize, JsonSchema)]
struct Open {
    seats: u32,
    price: String,
    hold_seconds: u32,
}

#[derive(Serialize, Deserialize, JsonSchema)]
struct Order {
    seats: Vec<u32>,
    /// The payment service's token for a card, never its number.
    card: String,
}

#[derive(Serialize, JsonSchema)]
struct Charge {
    show: String,
    buyer: String,
    order: Order,
    cents: u64,
}

#[derive(Deserialize, JsonSchema)]
struct Receipt {
    charge_id: String,
}

/// Padded, because keys sort by their bytes.
fn key(seat: u32) -> String {
    padded(seat, 6)
}

fn open(show: &mut Show, _: &mut Context, input: Open) -> Result {
    if show.seats > 0 {
        return Err(Error::new("already_open", "the terms are fixed"));
    }
    if !(1..=100_000).contains(&input.seats) || input.hold_seconds == 0 {
        let message = "a show has 1 to 100,000 seats, and holds last a second or more";
        return Err(Error::bad_request(message));
    }
    show.cents = (input.price.split_once('.'))
        .filter(|(_, cents)| cents.len() == 2)
        .and_then(|(whole, cents)| format!("{whole}{cents}").parse().ok())
        .ok_or_else(|| Error::bad_request("write the price like 25.00"))?;
    (show.seats, show.hold_seconds) = (input.seats, input.hold_seconds);
    Ok(())
}

fn terms(show: &Show, _: &Context, (): ()) -> Result<Show> {
    Ok(show.clone())
}

/// The seats that are not free, in the block that starts at `first`.
fn taken(_: &Show, context: &Context, first: Seat) -> Result<Vec<u32>> {
    let end = key(first.seat.saturating_add(SEATS_PER_BLOCK));
    let rows = context.scan::<Ticket>().from(&key(first.seat)).below(&end);
    Ok(rows.filter_map(|(key, _)| key.parse().ok()).collect())
}

fn hold(show: &mut Show, context: &mut Context, input: Seat) -> Result<Time> {
    let (key, owner) = (key(input.seat), context.caller()?);
    if !(1..=show.seats).contains(&input.seat) {
        return Err(Error::not_found("this seat is not on sale"));
    }
    if context.get::<Ticket>(&key).is_some() {
        return Err(Error::new("seat_taken", "choose another seat"));
    }
    let SeatCount(count) = context.get(&owner).unwrap_or(SeatCount(0));
    if count >= SEATS_PER_BUYER {
        return Err(Error::new("too_many", "a buyer gets at most ten seats"));
    }
    context.put(&owner, &SeatCount(count + 1));
    let ticket = Ticket {
        owner,
        status: Status::Held,
        expires_at: context.now() + Duration::from_secs(show.hold_seconds.into()),
        charge_id: None,
    };
    save(context, &key, &input, &ticket);
    Ok(ticket.expires_at)
}

/// Only holds expire: a seat that is being paid for has no timer.
fn save(context: &mut Context, key: &str, seat: &Seat, ticket: &Ticket) {
    match ticket.status {
        Status::Held | Status::PaymentFailed => context.set_timer(key, ticket.expires_at, seat),
        Status::Paying | Status::Sold => context.cancel_timer::<Seat>(key),
    }
    context.put(key, ticket);
    context.emit(seat);
}

fn own_hold(context: &Context, seat: u32) -> Result<Ticket> {
    let caller = context.caller()?;
    (context.get::<Ticket>(&key(seat)))
        .filter(|ticket| ticket.owner == caller && context.now() < ticket.expires_at)
        .filter(|ticket| matches!(ticket.status, Status::Held | Status::PaymentFailed))
        .ok_or_else(|| Error::new("not_held", format!("you have no hold on seat {seat}")))
}

fn release(show: &mut Show, context: &mut Context, input: Seat) -> Result {
    own_hold(context, input.seat)?;
    context.cancel_timer::<Seat>(&key(input.seat));
    free(show, context, input)
}

fn free(_: &mut Show, context: &mut Context, input: Seat) -> Result {
    let key = key(input.seat);
    let Ticket { owner, .. } = context.remove(&key).expect("a held seat has a ticket");
    match context.get(&owner) {
        Some(SeatCount(count @ 2..)) => context.put(&owner, &SeatCount(count - 1)),
        _ => _ = context.remove::<SeatCount>(&owner),
    }
    context.emit(&input);
    Ok(())
}

fn pay(show: &mut Show, context: &mut Context, order: Order) -> Result {
    if order.seats.is_empty() || !(1..=200).contains(&order.card.len()) {
        return Err(Error::bad_request("name a card and at least one seat"));
    }
    for &seat in &order.seats {
        let mut ticket = own_hold(context, seat)?;
        ticket.status = Status::Paying;
        save(context, &key(seat), &Seat { seat }, &ticket);
    }
    let charge = Charge {
        show: context.id().to_owned(),
        buyer: context.caller()?,
        cents: u64::from(show.cents) * order.seats.len() as u64,
        order,
    };
    context.call_service(&charge, &charge.order, PAYMENT_TIMEOUT);
    Ok(())
}

fn paid(_: &mut Show, context: &mut Context, order: Order, answer: Answer<Receipt>) -> Result {
    let outcome = match answer {
        Answer::Ok(receipt) => (Status::Sold, Some(receipt.charge_id)),
        Answer::Rejected(_) | Answer::NotDone(_) => (Status::PaymentFailed, None),
        // The buyer may have been charged, so the seats wait for the final answer.
        Answer::Unknown(_) => return Ok(()),
    };
    for seat in order.seats {
        let mut ticket: Ticket = context.get(&key(seat)).expect("kept during its payment");
        (ticket.status, ticket.charge_id) = outcome.clone();
        save(context, &key(seat), &Seat { seat }, &ticket);
    }
    Ok(())
}
