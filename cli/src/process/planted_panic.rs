//! Lets end-to-end tests plant a panic in a node. Shipped builds have neither this module nor the hook in `grid-core`.

use grid_core::directives::Step;
use uuid::Uuid;

/// `TEST_PANIC_FILE` names a file of IDs, which a test may change at any time. A command that contains one of them panics, and
/// so does a deadline of such an entity.
pub(crate) fn plant_if_asked() {
    let Some(path) = std::env::var_os("TEST_PANIC_FILE") else {
        return;
    };
    grid_core::planted_panic::plant(move |step, body| {
        let text = std::fs::read_to_string(&path).unwrap_or_default();
        text.lines()
            .filter_map(|line| line.parse::<Uuid>().ok())
            .any(|id| match step {
                Step::Command(_) => body.windows(16).any(|bytes| bytes == id.as_bytes()),
                _ => step == Step::Deadline(id),
            })
    });
}
