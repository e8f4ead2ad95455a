//! Gifts of tickets and money, offered by email, link or QR code. Any user with a gift's link may accept it.

use app_api_core::calls::{self, basic_command_with, command_with, query_with};
use app_api_core::meters;
use app_api_core::payments::features;
use app_api_core::ticketing::queries::find_ticket;
use app_api_core::{AppGrid, ContextExt};
use app_rules::accounts::gift::{
    self, Gift, GiftState, Given, GivenTicket, Offer, Take, WithdrawGift,
};
use app_rules::accounts::person::Person;
use app_rules::domains::{self, Answer, Command, DomainQuery, Done};
use app_rules::{EventId, Money, TicketId, UserId};
use gateway::calls::Permission::{LoggedIn, Public};
use gateway::calls::{Call, CallContext, Cost};
use gateway::quotas::Quota;
use gateway::{Failure, Shared};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::keys::Purpose;
use super::{codes, merge, profile, store};
use crate::state::StateExt;

/// The longest page URL in a QR code, in bytes.
const PAGE_BYTES_MAX: usize = 200;

pub(crate) fn calls() -> Vec<Call> {
    vec![
        query_with("whom", "/v1/whom", LoggedIn, find_recipient)
            .alias("find_recipient", "/v1/gifts/recipient"),
        command_with("offer_gift", "/v1/gifts/offer", LoggedIn, offer)
            .quota(Quota::Each(meters::TRANSFERS))
            .rate_cost(Cost::AllPartitions),
        query_with("gifts", "/v1/gifts", LoggedIn, list)
            .described_as("List the gifts that the caller has offered."),
        basic_command_with("withdraw_gift", "/v1/gifts/withdraw", withdraw),
        query_with("gift", "/v1/gift", Public, show_gift),
        basic_command_with("take_gift", "/v1/gifts/take", take),
    ]
}

/// Look up the recipient behind an email address or a user ID, before sending a gift.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RecipientQuery {
    /// An email address.
    mail: Option<String>,
    /// A user ID, instead of `mail`.
    user: Option<UserId>,
}

/// The recipient that was looked up.
#[derive(Debug, Serialize, JsonSchema)]
struct Recipient {
    /// For an email address, whether it has an account. For a user ID, whether it has a name, an order or a wallet.
    is_known: bool,
    /// The account's first name and the initial of its last name.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
}

/// The first name and the initial of the last name.
fn shortened(name: &str) -> String {
    let mut words = name.split_whitespace();
    let first = words.next().unwrap_or_default();
    match words.last().and_then(|last| last.chars().next()) {
        Some(letter) => format!("{first} {letter}."),
        None => first.to_owned(),
    }
}

async fn short_name(grid: &AppGrid, user: UserId) -> Result<Option<String>, Failure> {
    Ok(profile::of(grid, user)
        .await?
        .name
        .as_deref()
        .map(shortened))
}

async fn find_recipient(
    context: CallContext<'_>,
    (): (),
    sent: RecipientQuery,
) -> Result<Recipient, Failure> {
    let (shared, grid) = (context.shared, context.grid());
    shared.edge.charge_login_attempt(&context.by.caller)?;
    match (sent.mail, sent.user) {
        (Some(mail), None) => {
            let mail = store::read_mail(shared, &mail).await?;
            let owner = store::find_by_handle(grid, mail.handle).await?;
            let name = match owner {
                Some((owner, _)) => short_name(grid, owner).await?,
                None => None,
            };
            let is_known = owner.is_some();
            Ok(Recipient { is_known, name })
        }
        (None, Some(user)) => {
            let own = merge::overview(grid, user).await?;
            let has_activity = !own.wallets.is_empty() || !own.orders.is_empty();
            let person = profile::of(grid, user).await?;
            let is_known = has_activity || person != Person::default();
            let has_account = store::account(grid, user).await?.is_some();
            let name = person
                .name
                .as_deref()
                .filter(|_| has_account)
                .map(shortened);
            Ok(Recipient { is_known, name })
        }
        _ => Err(Failure::bad_request("mail: either this, or user")),
    }
}

/// Offer a ticket or money as a gift. It is transferred when accepted, and returns to the sender after seven days otherwise.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct OfferGift {
    /// One of the caller's tickets. It stays valid until the gift is accepted.
    ticket: Option<WhichTicket>,
    /// Money from the caller's wallet, instead of `ticket`. It is reserved meanwhile.
    money: Option<Money>,
    /// The email address that gets the link. Without it, the caller shares the link.
    mail: Option<String>,
    /// The language of that email, unless the recipient's account sets one.
    language: Option<String>,
}

/// A ticket.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct WhichTicket {
    /// The event's ID.
    event_id: EventId,
    /// The ticket's ID.
    ticket_id: TicketId,
}

/// A gift as its sender sees it.
#[derive(Debug, Serialize, JsonSchema)]
struct OwnGift {
    #[serde(flatten)]
    gift: Gift,
    /// The recipient's email address.
    #[serde(skip_serializing_if = "Option::is_none")]
    to_mail: Option<String>,
    /// The text after `/gift#` in the URL of the gift's page. Present while the offer is open.
    #[serde(skip_serializing_if = "Option::is_none")]
    link: Option<String>,
}

/// The gifts that a user has offered.
#[derive(Debug, Serialize, JsonSchema)]
struct OwnGifts {
    /// Newest first.
    gifts: Vec<OwnGift>,
}

pub(crate) fn link(shared: &Shared, from: UserId, gift_id: Uuid) -> String {
    shared
        .logins()
        .keys()
        .sign(Purpose::Gift, (from.0, gift_id))
}

fn with_link(context: CallContext<'_>, (gift, to_mail): (Gift, Option<String>)) -> OwnGift {
    let is_offered = gift.state == GiftState::Offered;
    let link = is_offered.then(|| link(context.shared, context.by.user(), gift.gift_id));
    OwnGift {
        gift,
        to_mail,
        link,
    }
}

/// Submits a gift command. Its fingerprint differs from that of other calls and must stay so: the grid has stored it for retries.
async fn execute(context: CallContext<'_>, command: Command) -> Result<Gift, Failure> {
    let fingerprint = format!("{} {}", context.name, context.canonical()?);
    let key = (context.by.key(context.grid())?, fingerprint.as_str());
    store::check_feature_level(context.grid())?;
    match calls::execute(context.grid(), key, context.by.caller.actor(), command).await? {
        Done::Gift(gift) => Ok(gift),
        _ => Err(Failure::unexpected("expected the reply to a gift command")),
    }
}

async fn offer(context: CallContext<'_>, (): (), sent: OfferGift) -> Result<OwnGift, Failure> {
    let (shared, grid) = (context.shared, context.grid());
    codes::check_person(None, sent.language.as_ref())?;
    let given = match (sent.ticket, sent.money) {
        (None, Some(money)) => Given::Money(money),
        (Some(ticket), None) => {
            let (event_id, ticket_id) = (ticket.event_id, ticket.ticket_id);
            let own = find_ticket(shared, context.by.user(), Some(ticket_id.0)).await?;
            let seat = own
                .filter(|own| own.event_id == event_id.0)
                .ok_or_else(|| Failure::not_found("you have no such ticket"))?
                .ticket
                .seat;
            Given::Ticket(GivenTicket {
                event_id,
                ticket_id,
                seat,
            })
        }
        _ => return Err(Failure::bad_request("ticket: either this, or money")),
    };
    let mut offer = Offer {
        given,
        mail: None,
        language: sent.language,
    };
    features::check(shared, &offer.clone().into())?;
    if let Some(text) = sent.mail {
        let mut mail = store::read_mail(shared, &text).await?;
        match store::find_by_handle(grid, mail.handle).await? {
            Some((owner, account)) => {
                mail = account.mail;
                offer.language = profile::of(grid, owner).await?.language.or(offer.language);
            }
            None => shared.edge.code(&context.by.caller)?,
        }
        // Counted separately from codes, so that gifts cannot use up the recipient's login codes.
        let counted = (&context.by.caller, context.by.key(grid)?);
        profile::count_code(shared, counted, &format!("gift.{}", mail.text)).await?;
        offer.mail = Some(mail.text);
    }
    let to_mail = offer.mail.clone();
    let gift = execute(context, offer.into()).await?;
    Ok(with_link(context, (gift, to_mail)))
}

pub(super) async fn offered_by(grid: &AppGrid, from: UserId) -> Result<gift::Answer, Failure> {
    store::check_feature_level(grid)?;
    let query = DomainQuery::Gift(gift::Query { from });
    match calls::read(grid, from.0, query).await? {
        Answer::Gift(gifts) => Ok(gifts),
        _ => Err(Failure::unexpected("expected gifts")),
    }
}

pub(crate) async fn find(
    grid: &AppGrid,
    from: UserId,
    gift_id: Uuid,
) -> Result<Option<Gift>, Failure> {
    let offered = offered_by(grid, from).await?;
    let mut gifts = offered.into_iter().map(|(gift, _)| gift);
    Ok(gifts.find(|gift| gift.gift_id == gift_id))
}

async fn list(context: CallContext<'_>, (): (), (): ()) -> Result<OwnGifts, Failure> {
    let gifts = offered_by(context.grid(), context.by.user())
        .await?
        .into_iter();
    let gifts = gifts.map(|gift| with_link(context, gift)).collect();
    Ok(OwnGifts { gifts })
}

async fn withdraw(context: CallContext<'_>, (): (), sent: WithdrawGift) -> Result<Gift, Failure> {
    execute(context, sent.into()).await
}

/// Get the gift that a link offers.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskGift")]
struct GiftQuery {
    /// The text after `/gift#` in the link.
    link: String,
    /// The URL of the gift page, such as `https://tickets.example/gift`. Give it to get a QR code.
    page: Option<String>,
}

/// A gift as the holder of its link sees it.
#[derive(Debug, Serialize, JsonSchema)]
struct OfferedGift {
    #[serde(flatten)]
    gift: Gift,
    /// The sender's first name and the initial of their last name.
    #[serde(skip_serializing_if = "Option::is_none")]
    from_name: Option<String>,
    /// `page` with the link, as a QR code in SVG.
    #[serde(skip_serializing_if = "Option::is_none")]
    qr: Option<String>,
}

fn not_found() -> Failure {
    calls::refused(domains::Rejection::Gift(gift::Rejection::NotFound {}))
}

fn read_link(shared: &Shared, link: &str) -> Result<(UserId, Uuid), Failure> {
    let signed = shared.logins().keys().signed(Purpose::Gift, link);
    let (from, gift_id) = signed.ok_or_else(not_found)?;
    Ok((UserId(from), gift_id))
}

async fn show_gift(
    context: CallContext<'_>,
    (): (),
    sent: GiftQuery,
) -> Result<OfferedGift, Failure> {
    let (from, gift_id) = read_link(context.shared, &sent.link)?;
    let gift = find(context.grid(), from, gift_id)
        .await?
        .ok_or_else(not_found)?;
    let draw = |page: String| {
        let address =
            (page.len() <= PAGE_BYTES_MAX).then(|| format!("{page}#{}", sent.link.trim()));
        let drawn = address.and_then(|address| tickets::scan_code(&address).ok());
        drawn.ok_or_else(|| Failure::bad_request(format!("page: at most {PAGE_BYTES_MAX} bytes")))
    };
    Ok(OfferedGift {
        gift: Gift {
            taken_by: None,
            ..gift
        },
        from_name: short_name(context.grid(), from).await?,
        qr: sent.page.map(draw).transpose()?,
    })
}

/// Accept or decline a gift. A ticket's status is briefly `taking`, then `accepted` or `failed`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TakeGift {
    /// The text after `/gift#` in the link.
    link: String,
    /// Decline the gift.
    #[serde(default)]
    decline: bool,
}

async fn take(
    context: CallContext<'_>,
    (): (),
    TakeGift { link, decline }: TakeGift,
) -> Result<Gift, Failure> {
    let (from, gift_id) = read_link(context.shared, &link)?;
    let take = Take {
        from,
        gift_id,
        decline,
    };
    execute(context, take.into()).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_shortened_to_the_first_name_and_an_initial() {
        for (name, short) in [
            ("Ann Mary Lee", "Ann L."),
            ("Анна Ли", "Анна Л."),
            ("Ann", "Ann"),
        ] {
            assert_eq!(shortened(name), short);
        }
    }
}
