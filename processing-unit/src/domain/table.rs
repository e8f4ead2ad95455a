//! The table of domains: what each is told, by whom that is heard, and what it tells.

// To add a domain:
// 1. `name/messages.rs`: its messages, and what is to be said of them (the traits of `domain/message.rs`). It imports no space.
// 2. `name/space.rs`: its state, an `impl Domain` for it, and the functions that the table names.
// 3. An entry here, and a `use` of the first in `messages.rs`, of the second in `domains.rs`. What it does not have is left out.
//    Its first word is its field in `Domains` and the name of its part of a slot, the word after `=` its variant in `Command`,
//    `Fact` and the like. Both are stored, and never change.
//
// `command` is called with the context, who gives it, and what it says; `letter` with the context, the letter, and what it says; `errand`
// with the context, the errand, what was asked for, and what came of it. `deliver(people)` gets `&mut people` after that.
// What is due at the same time has its turn in this order.

macro_rules! domains {
    ($make:ident) => {
        $make! {
            wallets: WalletSpace = Wallet {
                command wallet::Command => apply() -> wallet::Done | wallet::Refusal,
                question wallet::Question => query() -> wallet::Answer,
                fact wallet::Fact,
                letter Wallet(wallet::Notice) => deliver(),
                letter SaleMoney(wallet::SaleMoney) => hear_sale(),
                errand Wallet(payment::Task) => finish_payment(),
                record Wallet(wallet::Holding),
            }
            rates: RatesSpace = Rates {
                command rates::SetRates => set() -> rates::Rates | rates::Refusal,
                fact rates::RatesSet,
                record Rates(rates::Rates),
            }
            orders: OrderSpace = Tickets {
                command order::OrderCommand => apply(sales) -> order::Done | order::Refusal,
                question order::Question => query(sales) -> order::Answer,
                fact order::Fact,
                letter Order(order::Notice) => deliver(people),
                letter Sale(order::WalletNotice) => hear_wallet(sales),
                letter AskedRefund(asked::AskedRefund) => give_back_for_desk(sales),
                letter HandOver(gift::HandOver) => hand_over(sales),
                errand Order(payment::Task) => finish_payment(sales),
                record Order(order::Order),
                record SaleRules(order::RulesSet),
                due next_deadline => fire_next(sales),
            }
            people: PersonSpace = Person {
                command person::Command => apply(desks, gifts) -> person::PersonSaved | person::Refusal,
                question person::Question => query(handles, gifts) -> person::Answer,
                fact person::Fact,
                letter Person(person::Notice) => deliver(desks, gifts),
                errand Mail(person::Mail) => finish_mail(),
                errand Push(person::Push) => finish_push(),
            }
            mailboxes: MailboxSpace = Mailbox {
                command mailbox::CountCode => count() -> mailbox::Counted,
            }
            passes: PassSpace = Passes {
                command passes::Command => apply() -> passes::Kept,
                question passes::Question => query() -> passes::Answer,
            }
            desks: DeskSpace = Desk {
                command desk::DeskCommand => apply() -> desk::Done | desk::Refusal,
                question desk::Question => query() -> desk::Answer,
                fact desk::Fact,
                letter Desk(desk::Notice) => deliver(),
                letter RefundNews(asked::RefundNews) => hear_refund(),
                errand Signal(signal::Signal) => finish_signal(),
                record Request(desk::DeskRequest),
                due next_deadline => fire_next(),
            }
            ended: EndedSpace = Ended {
                command ended::Command => apply(auctions, sales, orders) -> ended::Done | ended::Refusal,
                question ended::Question => query(auctions, sales, orders) -> ended::Answer,
                fact ended::Archived,
                record Archived(ended::Archived),
                due next_deadline => fire_next(orders),
            }
            handles: HandleSpace = Handle {
                command handle::Command => apply() -> handle::Owned | handle::Refusal,
                question handle::Question => query() -> handle::Answer,
                letter Release(handle::Release) => deliver(),
                due next_deadline => fire_next(),
            }
            gifts: GiftSpace = Gift {
                command gift::Command => apply(wallets) -> gift::Gift | gift::Refusal,
                question gift::Question => query() -> gift::Answer,
                fact gift::GiftChanged,
                letter HandedOver(gift::HandedOver) => deliver(),
                due next_deadline => fire_next(wallets),
            }
            follows: FollowSpace = Follow {
                command follow::Follow => apply(auctions, sales, orders) -> follow::Followed | follow::Refusal,
                due next_deadline => fire_next(auctions, sales, orders),
            }
            saleroom: SaleroomSpace = Saleroom {
                command saleroom::Command => apply(auctions) -> saleroom::Done | saleroom::Refusal,
                question saleroom::Question => query(auctions) -> saleroom::Answer,
                fact saleroom::Fact,
                letter Saleroom(saleroom::Notice) => deliver(),
                errand Saleroom(payment::Task) => finish_payment(),
                record SaleSet(saleroom::SaleSet),
                record LotListed(saleroom::LotListed),
                record LotStands(saleroom::LotStands),
                record Paddle(saleroom::Paddle),
                record Invoice(saleroom::Invoice),
                record Settlement(saleroom::Settlement),
                due next_deadline => fire_next(),
            }
            reputations: ReputationSpace = Reputation {
                command reputation::Command => apply() -> reputation::Mark | reputation::Refusal,
                question reputation::Question => query() -> reputation::Reputation,
                fact reputation::Mark,
                letter Deed(reputation::Deed) => deliver(),
                due next_deadline => fire_next(),
            }
            shows: ShowSpace = Show {
                command show::Command => apply(sales, orders) -> show::Done | show::Refusal,
                question show::Question => query(sales, orders) -> show::Answer,
                fact show::Fact,
                record Show(show::ShowTerms),
                record Artist(show::Artist),
                due next_deadline => fire_next(sales, orders),
            }
            budgets: BudgetSpace = Budget {
                command budget::SetBudget => set(saleroom) -> budget::EntityBudget | budget::Refusal,
            }
            hosts: HostSpace = Host {
                command host::SetHost => set(auctions, sales, saleroom, shows) -> host::HostSet | host::Refusal,
                fact host::HostChanged,
            }
        }
    };
}

pub(crate) use domains;
