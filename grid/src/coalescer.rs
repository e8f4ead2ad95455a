//! Gathers requests while an earlier message is in flight, so that they share the next one.
//!
//! Invariant: no request joins a message that has been sent. A read's answer is therefore never older than the read.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

/// A slow message delays the next one no longer than this.
const GATHER_TIME_MAX: Duration = Duration::from_millis(5);

/// The requests for one destination, collected in a `T`. The callers' admission must limit them.
#[derive(Debug, Default)]
pub struct Coalescer<T> {
    unsent: Mutex<Option<T>>,
    in_flight: tokio::sync::Mutex<()>,
}

impl<T: Default + Send + 'static> Coalescer<T> {
    /// Adds a request to the next message. For its first request, `sender` makes the function that sends it.
    pub fn join<R, S, F>(
        self: &Arc<Self>,
        add: impl FnOnce(&mut T) -> R,
        sender: impl FnOnce() -> S,
    ) -> R
    where
        S: FnOnce(T) -> F + Send + 'static,
        F: Future<Output = ()> + Send,
    {
        let mut unsent = self.unsent.lock();
        if unsent.is_none() {
            let (this, send) = (Arc::clone(self), sender());
            // In the caller's task, a blocked or closed connection would stall the other callers.
            tokio::spawn(async move {
                let _turn = tokio::time::timeout(GATHER_TIME_MAX, this.in_flight.lock()).await;
                let message = this.unsent.lock().take();
                send(message.unwrap_or_default()).await;
            });
        }
        add(unsent.get_or_insert_default())
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::{mpsc, oneshot};

    use super::*;

    #[tokio::test]
    async fn requests_share_a_message_until_it_is_sent() {
        let coalescer = Arc::<Coalescer<Vec<u8>>>::default();
        let (sent, mut received) = mpsc::unbounded_channel();
        let join = |request| {
            let sent = sent.clone();
            let send = async move |message| {
                let (reply, replied) = oneshot::channel::<()>();
                sent.send((message, reply)).expect("the test listens");
                let _ = replied.await;
            };
            coalescer.join(|message| message.push(request), || send);
        };
        join(1);
        join(2);
        let (first, _unanswered) = received.recv().await.expect("a message");
        join(3);
        join(4);
        let (second, _) = received.recv().await.expect("in spite of the first");
        assert_eq!([first, second], [[1, 2], [3, 4]]);
    }
}
