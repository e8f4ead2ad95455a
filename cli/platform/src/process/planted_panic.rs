//! Lets end-to-end tests plant a panic or a bug in a node. Shipped builds have neither this module nor the hook in `grid-core`.

use grid_core::directives::Step;
use uuid::Uuid;

/// `TEST_PANIC_FILE` names a file of IDs, which a test may change at any time. A command that contains the first ID panics, and
/// so does a deadline of the entity with the second. `TEST_PLANTED_BUG` names a bug of the space.
pub(crate) fn plant_if_configured() {
    if let Ok(name) = std::env::var("TEST_PLANTED_BUG") {
        grid_core::planted_bug::activate(name);
    }
    let Some(path) = std::env::var_os("TEST_PANIC_FILE") else {
        return;
    };
    grid_core::planted_panic::plant(move |step, body| {
        let text = std::fs::read_to_string(&path).unwrap_or_default();
        let id = |line| text.lines().nth(line)?.parse::<Uuid>().ok();
        match step {
            Step::Command(_) => {
                id(0).is_some_and(|id| body.windows(16).any(|bytes| bytes == id.as_bytes()))
            }
            _ => id(1).map(Step::Deadline) == Some(step),
        }
    });
}
