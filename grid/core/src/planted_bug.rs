//! Lets an end-to-end test switch on a deliberate bug of a space, to show that a check finds it. No shipped build can.

#[cfg(any(debug_assertions, feature = "planted-bugs"))]
static ACTIVE: std::sync::OnceLock<String> = std::sync::OnceLock::new();

/// Only the first call of a process has an effect.
#[cfg(any(debug_assertions, feature = "planted-bugs"))]
pub fn activate(name: String) {
    ACTIVE.get_or_init(|| name);
}

/// Whether a test has activated the bug with this name.
#[must_use]
#[inline]
pub fn is_active(name: &str) -> bool {
    cfg_select! {
        any(debug_assertions, feature = "planted-bugs") => ACTIVE.get().is_some_and(|active| active == name),
        _ => {
            let _ = name;
            false
        }
    }
}
