//! Drops values that are slow to free on a background thread.
//!
//! A replica's state has allocations for every seat and request. Freeing them takes as long as thousands of commands, and a
//! node has only a few threads that run commands.

use std::ops::{Deref, DerefMut};

use super::free;

/// A value that is freed in the background when it is dropped.
#[derive(Debug)]
pub(crate) struct DeferredDrop<T: Send + 'static>(Option<T>);

impl<T: Send + 'static> DeferredDrop<T> {
    pub(crate) fn new(value: T) -> Self {
        Self(Some(value))
    }
}

impl<T: Send + 'static> Deref for DeferredDrop<T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.0.as_ref().expect("it is taken only when dropped")
    }
}

impl<T: Send + 'static> DerefMut for DeferredDrop<T> {
    fn deref_mut(&mut self) -> &mut T {
        self.0.as_mut().expect("it is taken only when dropped")
    }
}

impl<T: Send + 'static> Drop for DeferredDrop<T> {
    fn drop(&mut self) {
        if let Some(value) = self.0.take() {
            free(value);
        }
    }
}

#[cfg(all(test, not(feature = "sim")))]
mod tests {
    use std::sync::mpsc;
    use std::thread::{self, ThreadId};

    use super::*;

    /// Reports the ID of the thread that drops it.
    struct DropProbe(mpsc::Sender<ThreadId>);

    impl Drop for DropProbe {
        fn drop(&mut self) {
            // The receiver may have been dropped.
            let _ = self.0.send(thread::current().id());
        }
    }

    #[test]
    fn a_dropped_or_replaced_value_is_freed_by_another_thread() {
        let (sender, freed) = mpsc::channel();
        let mut held = [DeferredDrop::new(DropProbe(sender.clone()))];
        held[0] = DeferredDrop::new(DropProbe(sender));
        let replaced = freed.recv().expect("it was freed");
        drop(held);
        let dropped = freed.recv().expect("it was freed");
        assert!(![replaced, dropped].contains(&thread::current().id()));
    }
}
