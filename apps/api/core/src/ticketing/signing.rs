//! Signs lists of tickets off the request workers. A full page would stall all other requests of a worker, and its Raft groups.

use std::sync::Arc;

use gateway::{ErrorCode, Failure};
use tickets::TicketSigner;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;

/// A usual purchase is signed in place, where it needs no hand-over between threads and waits for no long list.
const INLINE_TICKETS_MAX: usize = 8;
/// Further lists wait for a thread. The gateway's admission control bounds their number.
const THREADS_MAX: usize = 4;

static THREADS: Semaphore = Semaphore::const_new(THREADS_MAX);

/// Builds each ticket's view, in order.
pub async fn sign_all<T: Send + 'static, V: Send + 'static>(
    signer: &Arc<TicketSigner>,
    tickets: Vec<T>,
    view: impl Fn(T, &TicketSigner) -> V + Send + 'static,
) -> Result<Vec<V>, Failure> {
    let (signer, count) = (Arc::clone(signer), tickets.len());
    let sign = move || Vec::from_iter(tickets.into_iter().map(|ticket| view(ticket, &signer)));
    if count <= INLINE_TICKETS_MAX {
        return Ok(sign());
    }
    let thread = THREADS.acquire().await;
    let signing = spawn_blocking(move || {
        let _thread = thread;
        sign()
    });
    signing.await.map_err(|_| {
        let text = "signing the tickets was interrupted: send the request again with the same key";
        Failure::new(ErrorCode::Unavailable, text)
    })
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    #[tokio::test]
    async fn only_a_long_list_leaves_the_worker() {
        let signer = Arc::new(TicketSigner::new(&[7; 32]));
        let worker = thread::current().id();
        for (count, is_inline) in [(INLINE_TICKETS_MAX, true), (INLINE_TICKETS_MAX + 1, false)] {
            let views = sign_all(&signer, vec![(); count], move |(), _| {
                thread::current().id() == worker
            });
            assert_eq!(views.await.expect("signed"), vec![is_inline; count]);
        }
    }
}
