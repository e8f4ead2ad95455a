//! Receives a leader's snapshot, and decodes it before Raft sees it: an error inside Raft's install would stop the node.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use grid_core::codec;
use openraft::raft::SnapshotResponse;
use openraft::storage::Snapshot;

use super::group::Group;
use super::network::SNAPSHOT_STALL;
use super::state_machine::check_position;
use super::types::TypeConfig;
use super::wire::{self, SnapshotHeader};
use crate::jobs::Jobs;
use crate::platform;
use crate::replica::state::ReplicaState;
use crate::snapshot::{self, transfer};
use crate::transport::{StreamReceiver, StreamSender};

const KEEP_ALIVE_PERIOD: Duration = Duration::from_secs(1);
/// The leader retries at once, so a transfer that fails ends only after this pause.
const FAILURE_PAUSE: Duration = Duration::from_secs(1);
/// Before a snapshot of this size is decoded, the old state is freed. A smaller replica serves stale reads meanwhile.
const UNLOAD_BYTES_MIN: u64 = 4 << 20;

impl Group {
    pub(crate) async fn serve_snapshot(
        &self,
        (replica, jobs): (&Arc<ReplicaState>, &Jobs),
        header: SnapshotHeader,
        sender: StreamSender,
        mut receiver: StreamReceiver,
    ) {
        // An earlier transfer may still be installing after its sender has gone.
        if let Ok(_loading) = self.snapshots.loading().try_lock() {
            let file = self.snapshots.incoming();
            let installed = async {
                let (snapshots, bytes) = (self.snapshots.clone(), header.bytes);
                platform::blocking(move || snapshots.check_room(bytes)).await??;
                replica
                    .memory
                    .check_retry(replica.partition(), header.bytes)?;
                transfer::receive(
                    &file,
                    header.bytes,
                    (&sender, &mut receiver),
                    SNAPSHOT_STALL,
                    || self.contact.record(),
                )
                .await?;
                transfer::keep_alive(&sender, KEEP_ALIVE_PERIOD, self.install(replica, header))
                    .await
            };
            let installed = installed.await;
            // Raft ignores a snapshot that is outdated by now.
            drop(
                self.snapshots
                    .take_decoded()
                    .map(platform::DeferredDrop::new),
            );
            let _ = platform::blocking(move || snapshot::discard(&file.path)).await;
            jobs.record(
                &transfer::JOB,
                format_args!("partition {}", replica.partition()),
                &installed,
            );
            match installed.map(|response| codec::encode(&wire::Vote::from(response.vote))) {
                // If the leader has disconnected, it will retry.
                Ok(Ok(response)) => return drop(sender.send(Bytes::from(response)).await),
                Ok(Err(error)) => tracing::error!(%error, "a response cannot be encoded"),
                Err(_) => {}
            }
        }
        tokio::time::sleep(FAILURE_PAUSE).await;
    }

    async fn install(
        &self,
        replica: &Arc<ReplicaState>,
        header: SnapshotHeader,
    ) -> io::Result<SnapshotResponse<TypeConfig>> {
        let position = header.position.clone();
        if position.0.last_log_id > self.log.committed() {
            let (snapshots, replica) = (self.snapshots.clone(), Arc::clone(replica));
            let decoding = platform::blocking(move || {
                if header.bytes >= UNLOAD_BYTES_MIN
                    && replica.partition() != crate::cluster::META
                    && replica.read(|state| state.applied_index()) > 0
                {
                    replica.unload("a newer snapshot is being installed");
                }
                let state = snapshots.load(&snapshots.incoming(), &replica.memory)?;
                check_position(&position, state.applied_index())?;
                snapshots.put_decoded(state);
                io::Result::Ok(())
            });
            decoding.await.map_err(io::Error::other)??;
        }
        let snapshot = Snapshot {
            meta: header.position.0,
            snapshot: self.snapshots.incoming(),
        };
        self.raft
            .install_full_snapshot(header.vote.into(), snapshot)
            .await
            .map_err(io::Error::other)
    }
}
