//! Starts the parts of an engine and replays its log.

use crate::catalogue::{Catalogue, Group};
use crate::options::EngineOptions;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use vicinal_cluster::{GroupStart, Node, NodeOptions};
use vicinal_exec::{Admission, PoolOptions, Pools};
use vicinal_segment::MemoryBudget;
use vicinal_shard::{Background, BackgroundOptions, Devices, DiskRoom};
use vicinal_storage::{DirLock, Identity, Log, LogOptions, startup_probe};
use vicinal_types::{Error, GroupId, NodeId, Result, Threads};

/// How long the log of one group may take to be applied at start.
const CATCH_UP_MAX: Duration = Duration::from_secs(3_600);

/// The folder in the data directory that holds the files of all replica groups.
pub(crate) const GROUPS_DIRECTORY: &str = "groups";

/// Creates the data directory if it is missing, locks it, and checks that it is writable.
pub(crate) fn take_directory(options: &EngineOptions) -> Result<(DirLock, Identity)> {
    let (disk, directory) = (&*options.disk, &options.directory);
    let create = |path: &Path| {
        disk.create_dir_all(path).map_err(|error| {
            Error::unavailable(format!("directory {} cannot be used", path.display()))
                .caused_by(error)
        })
    };
    create(directory)?;
    let lock = disk.lock(directory)?;
    startup_probe(disk, directory)?;
    let identity = Identity::load_or_create(disk, directory, fresh_identity(options))?;
    create(&directory.join(GROUPS_DIRECTORY))?;
    Ok((lock, identity))
}

/// The devices that searches may use, if there are any.
fn start_devices(options: &EngineOptions, admission: &Admission) -> Result<Option<Arc<Devices>>> {
    let start = |accelerator| {
        let clock = Arc::clone(&options.clock);
        Devices::start(Arc::clone(accelerator), options.devices, clock, admission.clone())
    };
    options.accelerator.as_ref().map(start).transpose()
}

pub(crate) fn start_pools(options: &EngineOptions, threads: Threads) -> Result<Pools> {
    let pool_options = PoolOptions {
        search_threads: options.search_threads,
        build_threads: options.build_threads,
        pin: options.pin_threads,
    };
    let pools = match threads {
        Threads::Own => Pools::new(&options.topology, &pool_options),
        Threads::ByHand => Pools::by_hand(),
    };
    pools.map_err(|error| {
        Error::exhausted("the worker threads could not be started").caused_by(error)
    })
}

pub(crate) fn start_node(
    options: &EngineOptions,
    threads: Threads,
    node: NodeId,
) -> Result<Node<Group>> {
    let log_options = LogOptions {
        file_bytes: options.log_file_bytes,
        cache_bytes: options.log_cache_bytes,
        waits_for_room: options.log_waits_for_room,
    };
    let dir = options.directory.join("log");
    let (log, report) = Log::open(Arc::clone(&options.disk), &dir, log_options)?;
    if let Some(torn) = &report.torn {
        tracing::warn!("{torn}");
    }
    let node_options = NodeOptions {
        threads,
        seed: options.seed,
        proposals_waiting_max: options.writes_waiting_max,
        proposal_bytes_waiting_max: options.write_bytes_waiting_max,
        ..NodeOptions::new(node)
    };
    Node::start(node_options, log, Arc::clone(&options.clock))
        .map_err(|error| Error::unavailable("the node could not be started").caused_by(error))
}

/// Replays the log, starting with the catalogue, which opens the shards.
pub(crate) fn replay(node: &Node<Group>, catalogue: &Arc<Catalogue>) -> Result<()> {
    let start =
        GroupStart { applied: catalogue.durable(), ..GroupStart::empty(GroupId::CATALOGUE) };
    node.add_group(start, Group::Catalogue(Arc::clone(catalogue)));
    node.wait_caught_up(GroupId::CATALOGUE, CATCH_UP_MAX)?;
    catalogue.replayed();
    let groups = catalogue.groups();
    for group in node.groups_in_log().iter().filter(|group| !groups.contains(group)) {
        node.remove_group(*group);
    }
    for group in catalogue.stray_groups()? {
        catalogue.remove_group_dir(group);
    }
    catalogue.remove_stray_stages()?;
    for shard in catalogue.shards() {
        node.wait_caught_up(shard.group, CATCH_UP_MAX)?;
        shard.request_flush();
        shard.request_builds();
    }
    Ok(())
}

fn fresh_identity(options: &EngineOptions) -> Identity {
    let mix = |salt: u64| {
        let place = options.directory.display().to_string();
        let time = options.clock.unix_micros() ^ options.seed.rotate_left(32);
        xxhash_rust::xxh3::xxh3_128_with_seed(place.as_bytes(), time ^ salt).to_le_bytes()
    };
    Identity { cluster_id: mix(1), node_id: NodeId(1), incarnation: mix(2) }
}

/// Starts the devices and the workers, with their budgets of memory and disk.
pub(crate) fn start_background(
    options: &EngineOptions,
    threads: Threads,
    pools: &Arc<Pools>,
    admission: &Admission,
) -> Result<Arc<Background>> {
    let budget = Arc::new(MemoryBudget::new(&options.memory));
    let disk = Arc::clone(&options.disk);
    let disk_room =
        DiskRoom::new(Arc::clone(&disk), options.directory.clone(), options.disk_reserve_bytes);
    budget.add_source("files read whole", Box::new(move || disk.held_bytes()));
    let devices = start_devices(options, admission)?;
    let cores = options.topology.core_count();
    let background = Background::new(BackgroundOptions {
        threads,
        flush_workers: options.flush_workers(cores),
        build_workers: options.build_workers(cores),
        jobs_waiting_max: options.jobs_waiting_max,
        hot_index_bytes: options.hot_index_bytes,
        partial_index_bytes: options.partial_index_bytes,
        machine: options.machine,
        pools: Arc::clone(pools),
        budget,
        disk_room,
        devices: devices.clone(),
    });
    background.map(Arc::new).inspect_err(|_| devices.iter().for_each(|devices| devices.stop()))
}
