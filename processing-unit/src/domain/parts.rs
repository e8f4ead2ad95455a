//! A slot's snapshot as a list of parts, each stored under the name of its domain.

use grid_core::{CodecError, Slot, codec};
use serde_bytes::ByteBuf;

use super::Domain;
use crate::common::slots::SlotsView;

/// A snapshot view of each domain, with the domain's stored name.
#[derive(Debug)]
pub struct NamedViews(Vec<(&'static str, Box<dyn SlotsView>)>);

impl NamedViews {
    pub fn of(domains: &[(&'static str, &dyn Domain)]) -> Self {
        let views = domains.iter().map(|(name, domain)| (*name, domain.view()));
        Self(views.collect())
    }

    /// The slots that are used in these views or in `others`, ascending.
    pub fn slots_with(&self, others: &[Box<dyn SlotsView>]) -> Vec<Slot> {
        let views = self.0.iter().map(|(_, view)| view).chain(others);
        let mut slots: Vec<_> = views.flat_map(|view| view.slots()).collect();
        slots.sort_unstable();
        slots.dedup();
        slots
    }

    /// The name and encoded state of each domain that has state in the slot.
    pub fn parts(&self, slot: Slot) -> Result<Vec<(&'static str, ByteBuf)>, CodecError> {
        let mut parts = Vec::new();
        for (name, view) in self.0.iter().filter(|(_, view)| view.has(slot)) {
            let mut part = Vec::new();
            view.encode_slot(slot, &mut part)?;
            parts.push((*name, ByteBuf::from(part)));
        }
        Ok(parts)
    }
}

/// Restores a slot from the encoding of [`NamedViews::parts`].
pub fn restore_parts(
    domains: &mut [(&str, &mut dyn Domain)],
    slot: Slot,
    bytes: &[u8],
) -> Result<(), CodecError> {
    let (parts, rest): (Vec<(String, ByteBuf)>, _) = codec::decode_prefix(bytes)?;
    codec::check_end(rest)?;
    for (name, part) in parts {
        let Some((_, domain)) = domains.iter_mut().find(|(known, _)| *known == name) else {
            let unknown = format!("a part of an unknown domain, {name}");
            return Err(CodecError::Decode(unknown));
        };
        codec::check_end(domain.restore_slot(slot, &part)?)?;
    }
    Ok(())
}
