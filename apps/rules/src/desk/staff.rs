//! Commands that change a desk's staff, their presence and the desk's settings.
//!
//! Presence is a lease: the agent's page renews it periodically, and it expires soon after the page is closed.

use std::collections::BTreeMap;

use super::messages::{
    ANSWER_WITHIN_MINUTES_MAX, BePresent, CLOSE_AFTER_HOURS_MAX, Change, DESK_ID,
    DESK_NAME_BYTES_MAX, DeskRole, DeskSet, Done, Notice, PRESENT_S, PRESENT_S_MAX, Presence,
    PresenceChanged, Rejection, STAFF_MAX, STAFF_NAME_BYTES_MAX, SetDesk, Staff, WEIGHT_MAX,
};
use super::state::Member;
use super::work::DeskWriter;
use crate::feature_level::LEVEL_REPAIRS;
use crate::ids::{Actor, UserId};
use crate::messages::write;

fn check(rule: &str, condition: bool) -> Result<(), Rejection> {
    match condition {
        true => Ok(()),
        false => Err(Rejection::Invalid(rule.to_owned())),
    }
}

fn check_name(name: Option<&str>, bytes_max: usize) -> Result<(), Rejection> {
    let is_name = |name: &str| name.len() <= bytes_max && !name.contains(char::is_control);
    let rule = format!("name: a line of at most {bytes_max} bytes");
    check(&rule, name.is_none_or(is_name))
}

impl DeskWriter<'_, '_> {
    /// Starts or renews an agent's presence, or ends it if `for_s` is 0.
    pub(super) fn set_presence(
        &mut self,
        user: UserId,
        command: &BePresent,
    ) -> Result<Done, Rejection> {
        let for_s = command.for_s.unwrap_or(PRESENT_S);
        let name = command.name.as_deref().map(str::trim);
        check_name(name, STAFF_NAME_BYTES_MAX)?;
        check(
            &format!("for_s: at most {PRESENT_S_MAX}"),
            for_s <= PRESENT_S_MAX,
        )?;
        let until = self.context.now() + u64::from(for_s) * 1_000;
        let staff = &mut self.desk.config.staff;
        let member = staff.get_mut(&user).ok_or(Rejection::NotStaff {})?;
        if let Some(name) = name {
            let name = (!name.is_empty()).then(|| name.to_owned());
            let is_new = name.is_some() && name != member.name;
            // Every erasure reaches the main desk.
            if is_new && self.desk_id != DESK_ID && self.context.feature_level() >= LEVEL_REPAIRS {
                if !self.context.may_request() {
                    return Err(Rejection::Busy {});
                }
                let at = self.context.now().into();
                write(
                    self.context,
                    (self.desk_id, user.0),
                    Notice::StaffNamed { at },
                );
            }
            member.name = name;
        }
        if for_s == 0 {
            self.mark_away(user);
            return Ok(Done::Presence(Presence { until: None }));
        }
        if member.until.replace(until).is_none() {
            self.emit_presence(user, true);
        }
        let until = Some(until.into());
        Ok(Done::Presence(Presence { until }))
    }

    /// Marks an agent as away, so that their requests are reassigned.
    pub(super) fn mark_away(&mut self, user: UserId) {
        let member = self.desk.config.staff.get_mut(&user);
        if member.and_then(|member| member.until.take()).is_some() {
            self.emit_presence(user, false);
        }
    }

    fn emit_presence(&mut self, user: UserId, is_present: bool) {
        let changed = PresenceChanged {
            desk_id: self.desk_id,
            user,
            is_present,
        };
        self.context.emit(Change::Present(changed));
        self.schedule_rebalance();
    }

    pub(super) fn set_desk(&mut self, by: Actor, command: SetDesk) -> Result<Done, Rejection> {
        let config = &self.desk.config;
        if config.role(by) != Some(DeskRole::Lead) {
            return Err(Rejection::NotLead {});
        }
        let name = command.name.as_deref().map(str::trim);
        check_name(name, DESK_NAME_BYTES_MAX)?;
        let (hours, minutes) = (command.close_after_hours, command.answer_within_minutes);
        check(
            &format!("close_after_hours: from 1 to {CLOSE_AFTER_HOURS_MAX}"),
            hours.is_none_or(|hours| (1..=CLOSE_AFTER_HOURS_MAX).contains(&hours)),
        )?;
        check(
            &format!("answer_within_minutes: from 1 to {ANSWER_WITHIN_MINUTES_MAX}"),
            minutes.is_none_or(|minutes| (1..=ANSWER_WITHIN_MINUTES_MAX).contains(&minutes)),
        )?;
        let mut weights = command.weights.iter().flat_map(BTreeMap::values);
        check(
            &format!("weights: from 1 to {WEIGHT_MAX}"),
            weights.all(|weight| (1..=WEIGHT_MAX).contains(weight)),
        )?;
        if let Some(staff) = &command.staff {
            self.set_staff(staff)?;
        }
        let config = &mut self.desk.config;
        if let Some(name) = name {
            config.name = (!name.is_empty()).then(|| name.to_owned());
        }
        config.close_after_hours = hours.unwrap_or(config.close_after_hours);
        config.answer_within_minutes = minutes.unwrap_or(config.answer_within_minutes);
        config.weights = command
            .weights
            .unwrap_or(std::mem::take(&mut config.weights));
        self.emit_settings(by.user);
        Ok(Done::Desk(self.desk.config.settings()))
    }

    fn set_staff(&mut self, staff: &[Staff]) -> Result<(), Rejection> {
        let roles: BTreeMap<UserId, DeskRole> =
            staff.iter().map(|one| (one.user, one.role)).collect();
        check("staff: everybody once", roles.len() == staff.len())?;
        check(
            &format!("staff: at most {STAFF_MAX}"),
            roles.len() <= STAFF_MAX,
        )?;
        let current = self.desk.config.staff.keys().copied();
        let removed: Vec<UserId> = current.filter(|user| !roles.contains_key(user)).collect();
        for user in removed {
            self.mark_away(user);
            self.desk.config.staff.remove(&user);
        }
        for (user, role) in roles {
            let new = Member {
                role,
                until: None,
                given: 0,
                name: None,
            };
            self.desk.config.staff.entry(user).or_insert(new).role = role;
        }
        Ok(())
    }

    pub(super) fn emit_settings(&mut self, by: UserId) {
        let receivers = self.desk.receivers.iter();
        let set = DeskSet {
            desk_id: self.desk_id,
            by,
            settings: self.desk.config.settings(),
            receivers: receivers.map(|receiver| receiver.name.clone()).collect(),
        };
        self.context.emit(Change::DeskSet(set));
    }
}
