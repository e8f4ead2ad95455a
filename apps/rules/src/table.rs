//! The table of domains: each domain's commands, queries, messages, jobs, records and deadlines, with their handlers.

// To add a domain:
// 1. Write `name/messages.rs`: its message types, with the traits of `domain::message`. This file imports no space.
// 2. Write `name/space.rs`: its state, an `impl Domain`, and the handlers that the table names.
// 3. Add an entry here, and import the messages in `messages.rs` and the space in `domains.rs`. Omit the lines that the domain does
//    not need. The entry's first word is the domain's field in `Domains` and the name of its part of a slot. The word after `=` is
//    its variant in `Command`, `DomainChange` and the other enums. Both names are stored, and never change.
// 4. Say in `domains/obligations.rs` when the domain prevents a user's erasure.
//
// All handlers of commands, messages and jobs get the context first. A `command` handler then gets the caller and the command; a
// `message` handler the cross-partition message and its decoded body; a `job` handler the outbox job, its task and its result.
// Names in parentheses add arguments: `deliver(people)` also gets `&mut people`.
// Deadlines that are due at the same time fire in the order of this table. A domain with deadlines indexes them with
// `common::deadlines`, so that they can be suspended.

macro_rules! domains {
    ($make:ident) => {
        $make! {
            wallets: WalletDomain = Wallet {
                command wallet::Command => apply() -> wallet::Done | wallet::Rejection,
                query wallet::Query => query() -> wallet::Answer,
                change wallet::Change,
                message Wallet(wallet::Notice) => deliver(),
                message SaleMoney(wallet::SaleMoney) => on_sale_message(),
                job Wallet(payment::Task) => finish_payment(),
                record Wallet(wallet::BalanceRecord),
                record WalletOwner(wallet::WalletOwner),
            }
            rates: RatesDomain = Rates {
                command rates::SetRates => set() -> rates::Rates | rates::Rejection,
                change rates::RatesSet,
                record Rates(rates::Rates),
            }
            orders: OrderDomain = Tickets {
                command order::OrderCommand => apply(sales) -> order::Done | order::Rejection,
                query order::Query => query(sales) -> order::Answer,
                change order::Change,
                message Order(order::Notice) => deliver(people, gifts),
                message Sale(order::WalletNotice) => on_wallet_message(sales),
                message AskedRefund(desk_refunds::DeskRefund) => refund_for_desk(sales),
                message HandOver(gift::HandOver) => hand_over(sales),
                job Order(payment::Task) => finish_payment(sales),
                record Order(order::Order),
                record SaleRules(order::RulesSet),
                record OrderTerms(order::TermsReplaced),
                due next_deadline => fire_next(sales),
            }
            people: PersonDomain = Person {
                command person::Command => apply(desks, gifts, wallets) -> person::PersonSaved | person::Rejection,
                query person::Query => query(handles, gifts) -> person::Answer,
                change person::Change,
                message Person(person::Notice) => deliver(desks, gifts, wallets),
                job Mail(person::Mail) => finish_mail(),
                job Push(person::Push) => finish_push(),
            }
            mailboxes: MailboxDomain = Mailbox {
                command mailbox::CountCode => count() -> mailbox::Counted,
            }
            passes: PassDomain = Passes {
                command passes::Command => apply() -> passes::PassesSaved,
                query passes::Query => query() -> passes::Answer,
            }
            desks: DeskDomain = Desk {
                command desk::DeskCommand => apply() -> desk::Done | desk::Rejection,
                query desk::Query => query() -> desk::Answer,
                change desk::Change,
                message Desk(desk::Notice) => deliver(),
                message RefundNews(desk_refunds::DeskRefundUpdate) => on_refund_update(),
                job Signal(webhook::Webhook) => finish_webhook(),
                record Request(desk::DeskRequest),
                due next_deadline => fire_next(),
            }
            ended: ArchiveDomain = Ended {
                command ended::Command => apply(auctions, sales, orders, saleroom, desks) -> ended::Done | ended::Rejection,
                query ended::Query => query(auctions, sales, orders, saleroom, desks) -> ended::Answer,
                change ended::Archived,
                record Archived(ended::Archived),
                due next_deadline => fire_next(orders),
            }
            handles: HandleDomain = Handle {
                command handle::Command => apply(mailboxes) -> handle::Owned | handle::Rejection,
                query handle::Query => query() -> handle::Answer,
                message Release(handle::Release) => deliver(),
                due next_deadline => fire_next(),
            }
            gifts: GiftDomain = Gift {
                command gift::Command => apply(wallets) -> gift::Gift | gift::Rejection,
                query gift::Query => query() -> gift::Answer,
                change gift::GiftChanged,
                message HandedOver(gift::HandedOver) => deliver(),
                due next_deadline => fire_next(wallets),
            }
            follows: FollowDomain = Follow {
                command follow::Follow => apply(auctions, sales, orders) -> follow::Followed | follow::Rejection,
                due next_deadline => fire_next(auctions, sales, orders),
            }
            saleroom: SaleroomDomain = Saleroom {
                command saleroom::Command => apply(auctions) -> saleroom::Done | saleroom::Rejection,
                query saleroom::Query => query(auctions) -> saleroom::Answer,
                change saleroom::Change,
                message Saleroom(saleroom::Notice) => deliver(),
                job Saleroom(payment::Task) => finish_payment(),
                record SaleSet(saleroom::SaleSet),
                record LotListed(saleroom::LotListed),
                record LotStands(saleroom::LotStatus),
                record Paddle(saleroom::Paddle),
                record Invoice(saleroom::Invoice),
                record Settlement(saleroom::Settlement),
                record Statement(saleroom::Statement),
                record Payout(saleroom::SellerPayout),
                due next_deadline => fire_next(),
            }
            reputations: ReputationDomain = Reputation {
                command reputation::Command => apply() -> Option<reputation::Mark> | reputation::Rejection,
                query reputation::Query => query() -> reputation::Reputation,
                change reputation::Mark,
                message Deed(reputation::BidderActivity) => deliver(),
                message CarriedMark(reputation::CarriedMark) => receive_mark(),
                due next_deadline => fire_next(),
            }
            shows: ShowDomain = Show {
                command show::Command => apply(sales, orders) -> show::Done | show::Rejection,
                query show::Query => query(sales, orders) -> show::Answer,
                change show::Change,
                record Show(show::ShowTerms),
                record Artist(show::Artist),
                due next_deadline => fire_next(sales, orders),
            }
            reconciliation: ReconciliationDomain = Reconciliation {
                command reconciliation::Command => apply(wallets, sales, orders, saleroom) -> reconciliation::Done | reconciliation::Rejection,
                query reconciliation::Query => query() -> reconciliation::Answer,
            }
            budgets: BudgetDomain = Budget {
                command budget::SetBudget => set(saleroom) -> budget::EntityBudget | budget::Rejection,
            }
            hosts: HostDomain = Host {
                command host::SetHost => set(auctions, sales, saleroom, shows) -> host::HostSet | host::Rejection,
                change host::HostChanged,
            }
            suspensions: SuspensionDomain<PaymentDetails> = Suspension {
                command suspension::Command => apply() -> suspension::Done | suspension::Rejection,
                query suspension::Query => query() -> suspension::Listing,
                change suspension::Change,
            }
            acts: ActDomain = Acts {
                command acts::ActRecord => apply() -> acts::Recorded,
                change acts::ActRecord,
            }
            units: UnitsDomain = Units {
                command units::Command => apply() -> units::Reply,
                query units::Query => query() -> units::Answer,
                change units::Change,
                message Units(units::Notice) => deliver(),
                job UnitWebhook(units::UnitWebhook) => finish_webhook(),
                job UnitRequest(units::ServiceRequest) => finish_request(),
                record UnitRow(units::Row),
                record Deployment(units::Deployment),
                due next_deadline => fire_next(),
            }
            origins: OriginDomain = Origin {
                command origin::RemoveOrigin => remove(sales, orders) -> origin::OriginRemoved | origin::Rejection,
                query origin::Query => query(sales) -> origin::Answer,
                change origin::BuyersRemoved,
                due next_deadline => fire_next(sales, orders),
            }
            erasures: ErasureDomain = Erasure {
                command erasure::Command => apply(saleroom) -> erasure::Done | erasure::Rejection,
                query erasure::Query => query() -> u32,
                message Erasure(erasure::Begun) => deliver(),
                due next_deadline => fire_next(),
            }
            similar: SimilarDomain = Similar {
                command similar::RecordDetail => record() -> similar::OtherUsers,
                due next_deadline => fire_next(),
            }
        }
    };
}

pub(crate) use domains;
