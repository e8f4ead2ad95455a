//! Gives the heap huge pages while the process is busy, and splits them once it is calm again.
//!
//! Huge pages save page faults, but keep unused memory resident.

use std::time::Duration;

use huge_pages::Splitter;
use tokio::task::spawn_blocking;

const SAMPLES_PER_SECOND: u32 = 4;
/// How often [`HeapPages::on_sample`] must be called.
pub(super) const SAMPLE_INTERVAL: Duration =
    Duration::from_millis(1_000 / SAMPLES_PER_SECOND as u64);
const BUSY_UTILISATION_MIN: f64 = 0.5;
/// A short lull in a sale must not cost its huge pages.
const CALM_SAMPLES_BEFORE_SPLIT: u32 = 60 * SAMPLES_PER_SECOND;
/// Keeps splitting at about a tenth of a core or less.
const SPLIT_BYTES_PER_SAMPLE: usize = (128 << 20) / SAMPLES_PER_SECOND as usize;

#[derive(Debug, Default)]
pub(super) enum HeapPages {
    #[default]
    Small,
    Huge {
        calm_samples: u32,
    },
    Splitting(Splitter),
}

#[cfg(target_os = "linux")]
pub(super) fn allow_huge_pages(is_allowed: bool) {
    use nix::unistd::{SysconfVar, sysconf};

    // With ARM's pages of 16 or 64 KiB, one huge page would take 32 or 512 MiB.
    let has_small_pages = sysconf(SysconfVar::PAGE_SIZE) == Ok(Some(4_096));
    // If the call is forbidden, the system's setting applies.
    let _ = nix::sys::prctl::set_thp_disable(!(is_allowed && has_small_pages));
}

#[cfg(not(target_os = "linux"))]
pub(super) fn allow_huge_pages(_: bool) {}

impl HeapPages {
    /// Acts on one sample of the runtime's utilisation.
    pub(super) async fn on_sample(self, utilisation: f64) -> Self {
        let is_busy = utilisation >= BUSY_UTILISATION_MIN;
        allow_huge_pages(is_busy);
        let step = match self {
            _ if is_busy => return Self::Huge { calm_samples: 0 },
            Self::Small => return self,
            Self::Huge { calm_samples } if calm_samples < CALM_SAMPLES_BEFORE_SPLIT => {
                return Self::Huge {
                    calm_samples: calm_samples + 1,
                };
            }
            // Without `/proc`, the huge pages stay.
            Self::Huge { .. } => spawn_blocking(|| Splitter::for_process().ok()),
            Self::Splitting(mut splitter) => {
                spawn_blocking(|| splitter.advance(SPLIT_BYTES_PER_SAMPLE).then_some(splitter))
            }
        };
        step.await
            .ok()
            .flatten()
            .map_or(Self::Small, Self::Splitting)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn after_calm(mut pages: HeapPages, samples: u32) -> HeapPages {
        for _ in 0..samples {
            pages = pages.on_sample(0.1).await;
        }
        pages
    }

    #[tokio::test]
    async fn huge_pages_are_split_once_after_an_unbroken_calm_minute() {
        let mut pages = HeapPages::default();
        for _ in 0..2 {
            pages = after_calm(pages.on_sample(0.9).await, CALM_SAMPLES_BEFORE_SPLIT).await;
            assert!(matches!(pages, HeapPages::Huge { .. }), "{pages:?}");
        }
        pages = after_calm(pages, 1).await;
        assert!(matches!(pages, HeapPages::Splitting(_)), "{pages:?}");
        pages = after_calm(pages, 1_000).await;
        assert!(matches!(pages, HeapPages::Small), "{pages:?}");
    }
}
