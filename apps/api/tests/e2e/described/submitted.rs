//! Records the commands that a test's gateway submits to the grid, from its request log.
//!
//! The grid applies each key once. A retry has therefore applied nothing if it submits no new key, whatever its reply says.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Once;

use tracing::field::Field;
use tracing::{Event, Metadata, Subscriber, span};

thread_local! {
    /// A test and its gateway share one thread. `None` in tests that record nothing.
    static SUBMITTED: RefCell<Option<BTreeSet<String>>> = const { RefCell::new(None) };
}

/// The key and partition of each command since the last call.
pub(super) fn take() -> BTreeSet<String> {
    static INSTALL: Once = Once::new();
    INSTALL.call_once(|| {
        tracing::subscriber::set_global_default(Recorder).expect("the only subscriber")
    });
    SUBMITTED.replace(Some(BTreeSet::new())).unwrap_or_default()
}

struct Recorder;

impl Subscriber for Recorder {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.target() == grid::REQUEST_LOG
            && metadata.module_path() == Some("gateway::calls::operation")
    }

    fn event(&self, event: &Event<'_>) {
        let mut fields = Vec::new();
        event.record(&mut |_: &Field, value: &dyn Debug| fields.push(format!("{value:?}")));
        SUBMITTED.with_borrow_mut(|all| all.as_mut().map(|all| all.insert(fields.join(" "))));
    }

    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
    fn enter(&self, _: &span::Id) {}
    fn exit(&self, _: &span::Id) {}
}
