//! Access to the other members of an entity's group, within one atomic call.

use crate::context::Context;
use crate::error::{Error, Result};
use crate::handlers::update;
use crate::types::Member;

fn group_of(id: &str) -> &str {
    &id[..id.bytes().position(|byte| byte == b':').unwrap_or(id.len())]
}

impl Context<'_> {
    /// The entity's group: its ID up to the first `:`, or all of it.
    #[must_use]
    pub fn group(&self) -> String {
        self.own_group().to_owned()
    }

    fn own_group(&self) -> &str {
        group_of(self.id.get_or_init(|| self.call.host().entity_id()))
    }

    /// Changes another entity of this group. `change` gets its state and its context, as a command does. The grid commits the
    /// changes to all members together.
    ///
    /// # Errors
    /// `bad_request` if `id` is in another group, or is this entity or one that is open around it. If `change` returns an error,
    /// the whole call is rejected even if the handler ignores it, because the member may be half changed.
    pub fn update_member<S: Member, O>(
        &mut self,
        id: &str,
        change: impl FnOnce(&mut S, &mut Context<'_>) -> Result<O>,
    ) -> Result<O> {
        update(&mut self.open(S::ENTITY, id)?, change).inspect_err(|error| {
            self.call.rejection.get_or_init(|| error.clone());
        })
    }

    /// Reads another entity of this group. One that does not exist has the default state.
    ///
    /// # Errors
    /// `bad_request` as for [`Self::update_member`], or the error of `read`.
    pub fn read_member<S: Member, O>(
        &self,
        id: &str,
        read: impl FnOnce(&S, &Context<'_>) -> Result<O>,
    ) -> Result<O> {
        let member = self.open(S::ENTITY, id)?;
        read(&member.read("", "").unwrap_or_default(), &member)
    }

    fn open(&self, entity_type: &'static str, id: &str) -> Result<Context<'_>> {
        let group = self.own_group();
        if group_of(id) != group {
            return Err(Error::bad_request(format!(
                "{id} is in another group: use an ID that starts with `{group}:`"
            )));
        }
        // A second copy of the state would overwrite the first: a transfer to oneself would lose money.
        let mut open = std::iter::successors(Some(self), |context| context.parent);
        if open.any(|open| {
            open.entity_type == entity_type && open.id.get().is_some_and(|own| own == id)
        }) {
            return Err(Error::bad_request(format!(
                "this call already uses {entity_type}/{id}: name another entity"
            )));
        }
        self.call.opened.update(|count| count + 1);
        Ok(Context {
            number: self.call.opened.get(),
            parent: Some(self),
            id: id.to_owned().into(),
            ..Context::new(self.call, entity_type)
        })
    }
}
