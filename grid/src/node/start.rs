//! Node startup: verify the directory's identity, open the WAL, start the transport, open the replicas of the stored map (or
//! found or join a grid if there is none), and spawn the background tasks.

use std::sync::Arc;
use std::sync::atomic::Ordering;

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use grid_core::SpaceKind;
use parking_lot::{Mutex, RwLock};

use super::background_tasks;
use super::options::NodeOptions;
use crate::cluster::deposits::Deposits;
use crate::cluster::grid_view::GridView;
use crate::cluster::inquiries::Inquiries;
use crate::cluster::observers::Observers;
use crate::cluster::{self, Bootstrap, ClusterMap, LocalState};
use crate::error::StartError;
use crate::health::status::StartStatus;
use crate::jobs::remote::GatewayJobs;
use crate::memory::Memory;
use crate::node::components::Components;
use crate::node::identity::NodeDirectory;
use crate::node::resources::NodeResources;
use crate::platform::{monotonic_now, since, whole_ms};
use crate::recovery::founding::Founding;
use crate::service::Services;
use crate::storage::Storage;
use crate::storage::disk_guard;
use crate::transport::{Handler, Role, Transport, TransportOptions};

/// See [`GridNode::start`](super::GridNode::start).
#[async_recursion]
pub(super) async fn start(
    kind: &'static dyn SpaceKind,
    mut options: NodeOptions,
) -> Result<Arc<Components>, StartError> {
    let (node, grid_id, layout) = (options.node_id, options.grid_id, options.check()?);
    let directory = NodeDirectory::new(options.settings.data_dir.clone());
    if let Some(restored) = Founding::read(directory.path())? {
        restored.apply(grid_id, node, &options.cluster, &mut options.members)?;
    }
    let claimed = directory.claim(grid_id, node, &options.cluster)?;
    if let Some(map) = &claimed.map {
        if map.has_removed(node, claimed.incarnation) {
            return Err(StartError::Removed { node });
        }
        map.check_build(kind)?;
    }
    let info = options.node_info(kind, claimed.incarnation)?;
    let security = options.load_security()?;
    let began = monotonic_now();
    let memory = Memory::new(options.settings.memory_limit_bytes, options.keep_for_pump);
    let (wal, recovered) = options.open_log(claimed.has_manifest, &memory).await?;
    if !claimed.has_manifest
        && let Err(error) = directory.note_manifest()
    {
        // The disk may be full. The next start tries again.
        tracing::warn!(%error, "the loss of the log's manifest would not be noticed");
    }
    // Otherwise the buffers of the log's recovery would still be resident while the state is loaded.
    crate::platform::release_memory();
    let log_ms = whole_ms(since(began));

    let services = Arc::new(Services::default());
    let transport = Transport::start(TransportOptions {
        node_id: node,
        incarnation: claimed.incarnation,
        grid_id,
        fingerprint: options.cluster.fingerprint(),
        peers: options.initial_peers(claimed.map.is_some()),
        listener: Some(options.listener),
        role: Role::Member,
        security,
        handler: Arc::clone(&services) as Arc<dyn Handler>,
    })
    .map_err(|source| StartError::Io {
        what: "cannot listen".to_owned(),
        source,
    })?;
    let grid_view = Arc::new(GridView::new(kind, node, grid_id, layout, transport));
    let (cluster, settings, log) = (&options.cluster, options.settings, (wal, recovered));
    let resources = NodeResources::new(
        &grid_view,
        cluster.clone(),
        settings,
        log,
        memory,
        claimed.is_new,
    );
    let components = Arc::new(Components {
        kind,
        info,
        local_state: LocalState::new(directory.path(), &grid_view, options.members.clone()),
        grid_view,
        replicas: Arc::default(),
        storage: Arc::new(Storage::new(directory, Arc::clone(&resources.wal))?),
        resources,
        deposits: Deposits::default(),
        inquiries: Inquiries::default(),
        observers: Observers::default(),
        gateway_jobs: GatewayJobs::default(),
        attached: RwLock::default(),
        started: monotonic_now(),
        start: Mutex::default(),
    });
    let NodeResources { tasks, stop, .. } = &components.resources;
    let reserve_bytes = components.resources.settings.disk_reserve_bytes;
    // Check the free disk space before accepting the first command.
    disk_guard::check_disk_space(&components.storage, reserve_bytes);
    services.open(Arc::clone(&components));

    let founding = Bootstrap {
        first: options.members,
        seeds: options.seeds,
        partitions: cluster.partitions,
        replicas: cluster.replicas,
    };
    match claimed
        .map
        .or_else(|| founding.single_node_map(&components.info))
    {
        Some(map) => open_replicas(&components, map, log_ms).await?,
        None => drop(tasks.spawn(founding.run(Arc::clone(&components), stop.clone()))),
    }
    background_tasks::spawn_all(&components, options.keep_for_pump);
    Ok(components)
}

/// Opens the replicas that the map assigns to this node, unless a peer reports that the disk is outdated.
async fn open_replicas(
    components: &Arc<Components>,
    map: ClusterMap,
    log_ms: u64,
) -> Result<(), StartError> {
    components.learn_map(map.clone());
    if let Err(error) = cluster::check_disk(components, &map).await {
        components.transport.shutdown().await;
        components.storage.wal.close();
        return Err(error);
    }
    let began = monotonic_now();
    cluster::adopt(components, &Arc::new(map)).await?;
    *components.start.lock() = StartStatus {
        log_ms,
        replicas_ms: whole_ms(since(began)),
        replayed_entries: components
            .resources
            .replayed_entries
            .load(Ordering::Relaxed),
    };
    Ok(())
}
