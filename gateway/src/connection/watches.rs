//! A connection's watches and waiting takes. They last long, so they do not count among its requests in flight.
//!
//! Each watch has its own task, which waits while the client does not read.
//!
//! A *watch* is a subscription to the entries of a space. A *take* removes or leases one such entry.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio::sync::mpsc;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::in_flight::InFlight;
use super::socket::Socket;
use super::work::WorkOutcome;
use crate::auth::Caller;
use crate::protocol::topic::Topic;
use crate::shared::Shared;
use crate::spaces::watch::{BACKLOG_BYTES_MAX, Outgoing, Reader, Watch};
use crate::topics::{EndReason, Outlet};

pub(super) const TAKES_PER_CONNECTION_MAX: usize = 4_096;
/// The limit on messages, of all watches together, that wait to be moved to the socket.
const READY_MESSAGES_MAX: usize = 4;

pub(super) struct Watches {
    pub(super) takes: InFlight,
    pub(super) reader: Arc<Reader>,
    running: BTreeMap<Topic, DropGuard>,
    messages: mpsc::Receiver<Outgoing>,
    /// The size of the takes' replies since writes became blocked.
    unread_bytes: usize,
}

impl Watches {
    pub(super) fn new(caller: Caller, outlet: &Arc<Outlet>) -> Self {
        let (sender, messages) = mpsc::channel(READY_MESSAGES_MAX);
        Self {
            takes: InFlight::default(),
            reader: Arc::new(Reader::new(caller, Arc::clone(outlet), sender)),
            running: BTreeMap::new(),
            messages,
            unread_bytes: 0,
        }
    }

    pub(super) fn start(&mut self, shared: &Arc<Shared>, watch: Watch) {
        let stop = CancellationToken::new();
        self.running
            .insert(watch.topic(), stop.clone().drop_guard());
        let work = watch.run(Arc::clone(shared), Arc::clone(&self.reader), stop);
        shared.tasks.spawn_until_stop(work);
    }

    /// Cancels a watch, and discards its unsent messages.
    pub(super) fn stop(&mut self, topic: Topic) {
        self.running.remove(&topic);
    }

    /// Moves finished messages to the socket, and returns whether there were any.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>, socket: &mut Socket) -> bool {
        let before = socket.waiting();
        // Takes go on while writes are blocked, because other connections' takers queue behind them.
        while let Some(WorkOutcome::Reply(reply)) = self.takes.take_done(cx) {
            self.unread_bytes += reply.wire_bytes().len();
            socket.push(reply.into_wire());
        }
        if socket.blocked_since.is_none() {
            self.unread_bytes = 0;
        } else if self.unread_bytes > BACKLOG_BYTES_MAX {
            self.reader.outlet.end(EndReason::SlowConsumer);
        }
        while socket.blocked_since.is_none()
            && socket.waiting() < before + READY_MESSAGES_MAX
            && let Poll::Ready(Some(message)) = self.messages.poll_recv(cx)
        {
            if message.stop.is_cancelled() {
                continue;
            }
            socket.push(message.frame.into_wire());
            if let Some(topic) = message.ends {
                self.stop(topic);
                self.reader.outlet.remove(topic);
            }
        }
        socket.waiting() > before
    }
}
