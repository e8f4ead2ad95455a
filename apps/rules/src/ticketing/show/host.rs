//! Transfers an event to another host.

use super::messages::{ActivityEntry, ActivityKind};
use crate::host::messages::Rejection;
use crate::ids::{EventId, UserId};
use crate::messages::Context;
use crate::ticketing::on_sale::OnSales;

/// Returns the previous host, who is also removed from the staff. Other staff stay, so that doors and counters go on working.
pub(crate) fn set_event_host(
    context: Context,
    sales: &mut OnSales,
    by: UserId,
    event_id: EventId,
    host: UserId,
) -> Result<UserId, Rejection> {
    let events = &mut sales.box_office;
    let previous = events.host_of(event_id).ok_or(Rejection::NotFound {})?;
    if previous == host {
        return Ok(previous);
    }
    let (terms, settings) = events.settings(event_id).ok_or(Rejection::NotFound {})?;
    if settings.staff.iter().any(|member| member.user == previous) {
        let (terms, mut settings) = (terms.without_hall(), settings.clone());
        settings.staff.retain(|member| member.user != previous);
        settings.version += 1;
        settings.log_activity(ActivityEntry::new(
            context.now(),
            by,
            ActivityKind::StaffSet,
            0,
        ));
        // With unchanged terms, only a missing event is rejected.
        let set = events.set_settings(context, terms, settings);
        set.map_err(|_| Rejection::NotFound {})?;
        sales.emit_edit(context, event_id, by);
    }
    sales.box_office.set_host(event_id, host);
    Ok(previous)
}
