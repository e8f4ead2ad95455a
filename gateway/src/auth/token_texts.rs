//! Interns texts from tokens.
//!
//! A caller is copied into every request, so it holds only numbers. This table has each distinct text once, for as long as a
//! token with that text is valid.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::RwLock;

const TEXT_OVERHEAD_BYTES: usize = 128;
/// A text outlives its last token by this long, for the clock's leeway and for requests in flight.
const GRACE_S: u64 = 3_600;

/// The number of a text. The default stands for the empty text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct TextId(u32);

impl TextId {
    /// The table was full. Only calls to units fail then.
    const NOT_STORED: Self = Self(u32::MAX);

    pub(super) fn is_stored(self) -> bool {
        self != Self::NOT_STORED
    }
}

#[derive(Debug, Default)]
struct Table {
    /// Each text's number, and the Unix time at which its last token expires.
    ids: BTreeMap<Arc<str>, (TextId, u64)>,
    texts: BTreeMap<TextId, Arc<str>>,
    /// Numbers are never reused, so an old caller cannot gain another's rights.
    last_id: u32,
    bytes: usize,
    swept_at_s: u64,
}

impl Table {
    fn drop_expired(&mut self, now_s: u64) {
        self.swept_at_s = now_s;
        self.ids.retain(|text, (id, expires_at_s)| {
            let is_needed = expires_at_s.saturating_add(GRACE_S) > now_s;
            if !is_needed {
                self.texts.remove(&*id);
                self.bytes -= TEXT_OVERHEAD_BYTES + text.len();
            }
            is_needed
        });
    }
}

#[derive(Debug, Default)]
pub(super) struct TokenTexts<const BYTES_MAX: usize>(RwLock<Table>);

impl<const BYTES_MAX: usize> TokenTexts<BYTES_MAX> {
    pub(super) fn store(&self, text: &str, (now_s, expires_at_s): (u64, u64)) -> TextId {
        if text.is_empty() {
            return TextId::default();
        }
        let mut table = self.0.write();
        if let Some((id, latest_s)) = table.ids.get_mut(text) {
            *latest_s = expires_at_s.max(*latest_s);
            return *id;
        }
        let bytes = TEXT_OVERHEAD_BYTES + text.len();
        let is_full = table.bytes + bytes > BYTES_MAX;
        let sweep_period_s = if is_full { 1 } else { GRACE_S };
        if now_s.abs_diff(table.swept_at_s) >= sweep_period_s {
            table.drop_expired(now_s);
        }
        let id = TextId(table.last_id + 1);
        if table.bytes + bytes > BYTES_MAX || !id.is_stored() {
            return TextId::NOT_STORED;
        }
        let text: Arc<str> = text.into();
        table.last_id = id.0;
        table.bytes += bytes;
        table.texts.insert(id, Arc::clone(&text));
        table.ids.insert(text, (id, expires_at_s));
        id
    }

    /// `None` also for the empty text.
    pub(super) fn get(&self, id: TextId) -> Option<Arc<str>> {
        self.0.read().texts.get(&id).cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_table_keeps_valid_texts_and_drops_expired_ones() {
        let texts = TokenTexts::<300>::default();
        let (short, long) = (texts.store("short", (0, 60)), texts.store("long", (0, 60)));
        texts.store("long", (0, 9 * GRACE_S));
        assert!(!texts.store("new", (1, 60)).is_stored());
        let new = texts.store("new", (2 * GRACE_S, 3 * GRACE_S));
        assert_eq!(texts.get(new).as_deref(), Some("new"));
        assert_eq!(texts.get(long).as_deref(), Some("long"));
        assert_eq!(texts.get(short), None);
    }
}
