//! Finds the money in [suspended work](crate::suspension).

use grid_core::PartitionMessage;
use grid_core::relay::outbox::OutboxJob;
use uuid::Uuid;

use crate::common::named::from_bytes;
use crate::messages::{Notice, Task, decode_task};
use crate::money::Money;
use crate::payments::wallet;
use crate::suspension::{Item, Work, WorkDetails};

#[derive(Debug, Default)]
pub struct PaymentDetails;

impl WorkDetails for PaymentDetails {
    fn add_to(item: &mut Item, work: &Work) {
        match work {
            Work::Deadlines(_) => {}
            Work::Message(message) => item.money = money_in(message),
            Work::JobResult(job, _) => item.payment_id = payment_of(job),
        }
    }
}

fn money_in(message: &PartitionMessage) -> Option<Money> {
    use wallet::Notice::{Credit, PayBack, Release, Reserve, Returned, Take};
    use wallet::SaleMoney::{Book, Collect, HoldDeposit, Pay, Recover};

    match from_bytes(&message.body).ok()? {
        Notice::Wallet(
            Credit { money, .. }
            | Returned { money, .. }
            | Reserve { money, .. }
            | Take { money, .. }
            | Release { money, .. }
            | PayBack { money, .. },
        )
        | Notice::SaleMoney(
            HoldDeposit { money }
            | Collect { money, .. }
            | Pay { money, .. }
            | Recover { money, .. }
            | Book { money, .. },
        ) => Some(money),
        _ => None,
    }
}

fn payment_of(job: &OutboxJob) -> Option<Uuid> {
    match decode_task(&job.body)? {
        Task::Wallet(task) | Task::Order(task) | Task::Saleroom(task) => Some(task.payment_id()),
        _ => None,
    }
}
