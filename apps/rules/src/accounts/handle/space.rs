//! The space of handles: owners, login codes and password rate limits.

use std::collections::BTreeSet;

use grid_core::{PartitionMessage, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::messages::{
    Answer, Code, CodeProof, Command, GUESTS_MAX, HandleOp, LOGIN_CODE_MS, Owned,
    PASSWORD_PAUSE_MS_MAX, PASSWORD_TRIES_FREE, Query, Rejection, Release, STAFF_MAX,
};
use crate::accounts::mailbox::{CountCode, MailboxDomain};
use crate::accounts::person::messages::{Addressee, CODE_TRIES, Mail, MailKind};
use crate::common::timed::{DeadlineMap, HasDeadline, Key, timed_domain};
use crate::ids::{Actor, UserId};
use crate::messages::{Context, JobClass, Task, enqueue_job};

/// How long after the last password attempt the count is reset, in ms.
const TRIES_RESET_MS: u64 = 3_600_000;
/// The first delay between password attempts, in ms. Each further attempt doubles it.
const PASSWORD_PAUSE_MS_MIN: u64 = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Handle {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    owner: Option<UserId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sent: Option<Box<PendingCode>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tries: Option<Tries>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    listed: BTreeSet<UserId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    seed: Option<Uuid>,
    /// Oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    guests: Vec<UserId>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct PendingCode {
    code: Code,
    until: Timestamp,
    tries_left: u8,
}

/// Password attempts since the last correct one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Tries {
    count: u32,
    last_at: Timestamp,
}

impl Tries {
    fn next_at(self) -> Timestamp {
        let pause_ms = self
            .count
            .checked_sub(PASSWORD_TRIES_FREE)
            .map(|doublings| {
                let doubled = PASSWORD_PAUSE_MS_MIN.saturating_mul(2_u64.saturating_pow(doublings));
                doubled.min(PASSWORD_PAUSE_MS_MAX)
            });
        self.last_at + pause_ms.unwrap_or(0)
    }

    fn reset_at(self) -> Timestamp {
        self.last_at + TRIES_RESET_MS
    }
}

impl HasDeadline for Handle {
    fn due(&self) -> Option<Timestamp> {
        let sent = self.sent.as_ref().map(|sent| sent.until);
        let tries = self.tries.map(Tries::reset_at);
        sent.into_iter().chain(tries).min()
    }
}

impl Handle {
    fn drop_expired(&mut self, now: Timestamp) {
        self.sent.take_if(|sent| sent.until <= now);
        self.tries.take_if(|tries| tries.reset_at() <= now);
    }

    fn send_code(&mut self, context: Context, id: Uuid, code: Code) -> Result<(), Rejection> {
        // Any visitor can request a code, so codes must leave room for payments.
        if !JobClass::Optional.has_room(context) {
            return Err(Rejection::Busy {});
        }
        let kind = match code.is_for_phone {
            true => MailKind::PhoneCode,
            false => MailKind::LoginCode,
        };
        self.sent = Some(Box::new(PendingCode {
            code,
            until: context.now() + LOGIN_CODE_MS,
            tries_left: CODE_TRIES,
        }));
        enqueue_job(context, id, &Task::Mail(Mail::of(kind)));
        Ok(())
    }

    fn check_code(&mut self, shown: &CodeProof) -> Result<(), Rejection> {
        let sent = self.sent.as_mut().ok_or(Rejection::CodeExpired {})?;
        match shown {
            CodeProof::Link(link) if *link != sent.code.link => {
                return Err(Rejection::CodeExpired {});
            }
            CodeProof::Digits(_) if sent.tries_left == 0 => return Err(Rejection::WrongCode {}),
            CodeProof::Digits(digits) if *digits != sent.code.digits => {
                sent.tries_left -= 1;
                return Err(Rejection::WrongCode {});
            }
            CodeProof::Link(_) | CodeProof::Digits(_) => {}
        }
        Ok(())
    }

    fn redeem_code(&mut self, shown: &CodeProof, newcomer: UserId) -> Result<(), Rejection> {
        self.check_code(shown)?;
        self.sent = None;
        self.owner.get_or_insert(newcomer);
        Ok(())
    }

    fn try_password(&mut self, now: Timestamp) -> Result<(), Rejection> {
        let next_at = self.tries.map_or(now, Tries::next_at);
        if now < next_at {
            let wait_s = next_at.millis_since(now).div_ceil(1_000);
            return Err(Rejection::SlowDown { wait_s });
        }
        self.tries = Some(Tries {
            count: self.tries.map_or(1, |tries| tries.count.saturating_add(1)),
            last_at: now,
        });
        Ok(())
    }

    fn apply(
        &mut self,
        context: Context,
        Command { handle, act }: Command,
    ) -> Result<(), Rejection> {
        match act {
            HandleOp::SendCode(code) | HandleOp::CountAndSendCode(code) => {
                return self.send_code(context, handle, code);
            }
            HandleOp::ShowCode { shown, newcomer } => return self.redeem_code(&shown, newcomer),
            HandleOp::CheckCode(shown) => return self.check_code(&shown),
            HandleOp::TryPassword {} => return self.try_password(context.now()),
            HandleOp::PasswordWasRight {} => self.tries = None,
            HandleOp::Claim(user) => self.owner = self.owner.or(Some(user)),
            HandleOp::Seed(seed) => self.seed = self.seed.or(Some(seed)),
            HandleOp::Release(user) => self.release(user),
            HandleOp::List(user)
                if self.listed.len() >= STAFF_MAX && !self.listed.contains(&user) =>
            {
                return Err(Rejection::StaffFull {});
            }
            HandleOp::List(user) => _ = self.listed.insert(user),
            HandleOp::Unlist(user) => _ = self.listed.remove(&user),
            HandleOp::AddGuest(guest) => self.add_guest(guest),
            HandleOp::RemoveGuest(guest) => self.guests.retain(|known| *known != guest),
        }
        Ok(())
    }

    fn add_guest(&mut self, guest: UserId) {
        self.guests.retain(|known| *known != guest);
        if self.guests.len() == GUESTS_MAX {
            self.guests.remove(0);
        }
        self.guests.push(guest);
    }

    fn release(&mut self, user: UserId) {
        self.listed.remove(&user);
        if self.owner.take_if(|owner| *owner == user).is_some() {
            self.sent = None;
        }
    }
}

fn key(handle: Uuid) -> Key {
    (handle, Uuid::nil())
}

/// All handles of a partition.
#[derive(Debug, Default)]
pub struct HandleDomain {
    handles: DeadlineMap<Handle>,
}

timed_domain!(HandleDomain.handles);

impl HandleDomain {
    /// Applies a command.
    ///
    /// # Errors
    /// A rejection: nothing was changed, except that a wrong code is counted.
    pub(crate) fn apply(
        &mut self,
        context: Context,
        by: Actor,
        command: Command,
        mailboxes: &mut MailboxDomain,
    ) -> Result<Owned, Rejection> {
        let (id, now) = (command.handle, context.now());
        // A code that the full outbox rejects is not counted.
        if matches!(command.act, HandleOp::CountAndSendCode(_))
            && JobClass::Optional.has_room(context)
        {
            let counted = mailboxes.count(context, by, CountCode { mailbox: id });
            counted.map_err(|_| Rejection::TooManyCodes {})?;
        }
        self.change(id, |handle| {
            handle.drop_expired(now);
            handle.apply(context, command)?;
            let owner = handle.owner;
            Ok(Owned { owner })
        })
    }

    /// Handles an account's message that releases a handle.
    pub(crate) fn deliver(&mut self, _: Context, message: &PartitionMessage, _: Release) {
        self.change(message.to, |handle| handle.release(UserId(message.from)));
    }

    /// Drops the earliest expired code or count of password attempts.
    pub(crate) fn fire_next(&mut self, context: Context) {
        if let Some(((id, _), _)) = self.handles.first_due() {
            self.change(id, |handle| handle.drop_expired(context.now()));
        }
    }

    fn change<T>(&mut self, id: Uuid, change: impl FnOnce(&mut Handle) -> T) -> T {
        let mut handle = self.handles.get(key(id)).cloned().unwrap_or_default();
        let outcome = change(&mut handle);
        match handle == Handle::default() {
            true => self.handles.remove(key(id)),
            false => self.handles.put(key(id), handle),
        }
        outcome
    }

    #[must_use]
    pub(crate) fn query(&self, query: &Query) -> Answer {
        let handle = self.handles.get(key(query.handle));
        let answer = |handle: &Handle| Answer {
            owner: handle.owner,
            code: handle.sent.as_ref().map(|sent| sent.code.clone()),
            seed: handle.seed,
            guests: handle.guests.clone(),
            listed: handle.listed.iter().copied().collect(),
        };
        handle.map(answer).unwrap_or_default()
    }

    /// The recipient of a handle's code. The address may be a stranger's, so no name is included.
    pub(crate) fn addressee(&self, handle: Uuid) -> Option<Addressee> {
        let code = self.query(&Query { handle }).code?;
        Some(Addressee {
            code: Some(code.digits),
            ..Addressee::stranger(code.to, code.language)
        })
    }
}
