//! Starts the parts of an engine and replays its log.

use crate::catalogue::{Catalogue, FIRST_NODE, Group, StoredCatalogue};
use crate::options::EngineOptions;
use crate::peers::{AcceptedOnly, Bar, Peers, Processes};
use crate::start::joining::welcome_of;
use crate::start::outdated;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use vicinal_cluster::{CatchUpError, Node, NodeOptions, Peering};
use vicinal_exec::{Admission, PoolOptions, Pools};
use vicinal_segment::MemoryBudget;
use vicinal_shard::{Background, BackgroundOptions, Devices, DiskRoom, JobKind, Shard, unlisted};
use vicinal_storage::{DirLock, Disk, IDENTITY_FILE, Identity, Log, LogOptions, startup_probe};
use vicinal_tier::{Surroundings, Tiers};
use vicinal_types::{Error, GroupId, Result, Threads};

/// How long the log of the catalogue may take to be applied at start.
const CATCH_UP_MAX: Duration = Duration::from_secs(3_600);

/// A start waits so many pauses in all for the far values of updates in the logs. Shards that still
/// lack them open later.
const FETCH_LOOKS: usize = 500;
const FETCH_LOOK: Duration = Duration::from_millis(2);

/// A start does not wait for a shard whose replay stays at one command for so long.
const COMMAND_WAIT_MAX: Duration = Duration::from_secs(2);

const LOG_FILES_IN_RESERVE: u64 = 8;
const LOG_FILE_BYTES_MIN: u64 = 64 << 10;

/// A leader keeps this part of the longest log for followers that are behind.
const FOLLOWERS_PART: u64 = 4;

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
        Threads::Own if options.searches_come_first => Pools::new(&options.topology, &pool_options),
        Threads::Own => Pools::of_one_priority(&options.topology, &pool_options),
        Threads::ByHand => Pools::by_hand(),
    };
    pools.map_err(|error| {
        Error::exhausted("the worker threads could not be started").caused_by(error)
    })
}

pub(crate) fn start_node(
    options: &EngineOptions,
    threads: Threads,
    identity: Identity,
    stored: &StoredCatalogue,
) -> Result<(Node<Group>, Arc<Peers>)> {
    let has_joined = identity.node_id != FIRST_NODE;
    if options.cluster.is_none() && (has_joined || stored.is_of_cluster()) {
        let (directory, node) = (options.directory.display(), identity.node_id);
        return Err(Error::invalid(format!(
            "{directory} belongs to node {node} of a cluster, which needs a peer port; set cluster.address"
        )));
    }
    let is_joining = has_joined && !stored.is_of_cluster();
    let welcome = is_joining.then(|| welcome_of(&*options.disk, &options.directory)).transpose()?;
    let log_options = LogOptions {
        file_bytes: log_file_bytes(options),
        cache_bytes: options.log_cache_bytes,
        waits_for_room: options.log_waits_for_room,
    };
    let dir = options.directory.join("log");
    let (log, report) = Log::open(Arc::clone(&options.disk), &dir, log_options)?;
    if let Some(torn) = &report.torn {
        tracing::warn!("{torn}");
    }
    let mut node_options = NodeOptions {
        threads,
        random_seed: options.random_seed,
        proposals_waiting_max: options.writes_waiting_max,
        proposal_bytes_waiting_max: options.write_bytes_waiting_max,
        follower_bytes_max: options.log_max_bytes / FOLLOWERS_PART,
        ..NodeOptions::new(identity.node_id)
    };
    let processes = begin_process(options, identity)?;
    if let Some(cluster) = &options.cluster {
        let (processes, transport) = (Arc::clone(&processes), Arc::clone(&cluster.transport));
        let (incarnation, transport) =
            (identity.incarnation, Arc::new(AcceptedOnly { processes, transport }));
        node_options.peering =
            Some(Peering { cluster: identity.cluster_id, incarnation, transport });
        node_options.tick = NodeOptions::tick_for(cluster.election);
    }
    let node = Node::start(node_options, log, Arc::clone(&options.clock))
        .map_err(|error| Error::unavailable("the node could not be started").caused_by(error))?;
    let (told, clock) = (node.clone(), Arc::clone(&options.clock));
    let on_roster = Box::new(move |peers| told.set_peers(peers));
    let peers = Peers::new((identity, processes), options.cluster.clone(), clock, on_roster);
    welcome.inspect(|welcome| peers.learn(&welcome.roster));
    Ok((node, Arc::new(peers)))
}

/// The newest file of the log is never removed. So it must fit the disk's reserve many times.
fn log_file_bytes(options: &EngineOptions) -> u64 {
    match options.disk_reserve_bytes {
        0 => options.log_file_bytes,
        reserve => {
            options.log_file_bytes.min((reserve / LOG_FILES_IN_RESERVE).max(LOG_FILE_BYTES_MIN))
        }
    }
}

/// Draws the number that tells this process from others on the same data.
fn begin_process(options: &EngineOptions, identity: Identity) -> Result<Arc<Processes>> {
    let random_seed = options.random_seed ^ options.clock.unix_micros();
    let random = xxhash_rust::xxh3::xxh3_64_with_seed(&options.entropy, random_seed);
    let processes = Processes::new(identity.node_id, random);
    let (disk, directory) = (&*options.disk, &options.directory);
    if options.cluster.is_some() && outdated::is_marked(disk, directory, identity)? {
        processes.bar(Bar::Outdated, "an earlier start has found that");
    }
    Ok(Arc::new(processes))
}

/// Replays the log, starting with the catalogue, which opens the shards.
pub(crate) fn replay(
    node: &Node<Group>,
    catalogue: &Arc<Catalogue>,
    (background, threads): (&Background, Threads),
) -> Result<()> {
    let resumed = node.clone();
    background.on_fetched(Box::new(move || resumed.resume()));
    node.add_group(catalogue.start(), Group::Catalogue(Arc::clone(catalogue)));
    node.wait_caught_up(GroupId::CATALOGUE, CATCH_UP_MAX)?;
    catalogue.replayed();
    catalogue.remove_strays()?;
    let mut looks = 0..FETCH_LOOKS;
    for shard in catalogue.shards() {
        let mut caught_up = await_replay(node, &shard, threads);
        while matches!(caught_up, Err(CatchUpError::Paused { .. })) && looks.next().is_some() {
            match threads {
                Threads::Own => background.pause(FETCH_LOOK),
                Threads::ByHand => _ = background.step(JobKind::Store),
            }
            caught_up = await_replay(node, &shard, threads);
        }
        match caught_up {
            Err(CatchUpError::Paused { .. }) => catalogue.open_later(
                &shard,
                "its log has an update whose far values have not come from the store yet",
            ),
            Err(CatchUpError::TimedOut { .. }) if threads == Threads::Own => {
                catalogue.open_later(&shard, "it still applies a long write of its log; retry");
                continue;
            }
            // Other replicas serve the shard, and the steward replaces this one.
            Err(error) if catalogue.peers().is_in_cluster() => tracing::error!("{error}"),
            caught_up => caught_up?,
        }
        shard.request_flush();
        shard.indexes().request_builds();
    }
    Ok(())
}

/// Waits for as long as a shard makes progress.
fn await_replay(node: &Node<Group>, shard: &Shard, threads: Threads) -> Result<(), CatchUpError> {
    loop {
        let before = shard.applied_index();
        match node.wait_caught_up(shard.group, COMMAND_WAIT_MAX) {
            // Only a command that runs holds the state. Other waits are for the disk or a thread.
            Err(CatchUpError::TimedOut { .. })
                if threads == Threads::Own
                    && (shard.applied_index() > before || !shard.is_busy()) => {}
            outcome => return outcome,
        }
    }
}

fn fresh_identity(options: &EngineOptions) -> Identity {
    let mix = |salt: u64| {
        let place = [options.directory.as_os_str().as_encoded_bytes(), &options.entropy].concat();
        let time = options.clock.unix_micros() ^ options.random_seed.rotate_left(32);
        xxhash_rust::xxh3::xxh3_128_with_seed(&place, time ^ salt).to_le_bytes()
    };
    Identity { cluster_id: mix(1), node_id: FIRST_NODE, incarnation: mix(2) }
}

/// Starts the devices and the workers, with their budgets of memory and disk.
pub(crate) fn start_background(
    options: &EngineOptions,
    threads: Threads,
    pools: &Arc<Pools>,
    (admission, identity): (&Admission, &Identity),
) -> Result<Arc<Background>> {
    let budget = Arc::new(MemoryBudget::new(&options.memory));
    let disk = Arc::clone(&options.disk);
    let disk_room =
        DiskRoom::new(Arc::clone(&disk), options.directory.clone(), options.disk_reserve_bytes);
    if options.history.keep.is_zero() {
        disk_room.keep_no_past();
    }
    budget.add_source("files read whole", Box::new(move || disk.held_bytes()));
    let devices = start_devices(options, admission)?;
    let cores = options.topology.core_count();
    let own = [&options.entropy[..], &options.random_seed.to_le_bytes(), &identity.incarnation];
    let around = Surroundings {
        disk: Arc::clone(&options.disk),
        directory: options.directory.clone(),
        clock: Arc::clone(&options.clock),
        threads,
        cluster: format!("{:032x}", u128::from_le_bytes(identity.cluster_id).swap_bytes()),
        memory_bytes: budget.limit(),
        entropy: own.concat(),
    };
    let background = Background::new(BackgroundOptions {
        tiers: Tiers::new(options.tiering.clone(), around),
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
    let background = background.inspect_err(|_| devices.iter().for_each(|it| it.stop()))?;
    let rate = options.cluster.as_ref().map_or(0, |cluster| cluster.files_bytes_per_second);
    background.transfers().set_rate(rate);
    Ok(Arc::new(background))
}

/// Refuses a folder that is no data directory.
pub(crate) fn check_directory(disk: &dyn Disk, directory: &Path) -> Result<()> {
    let has_identity = disk.exists(&directory.join(IDENTITY_FILE));
    if !has_identity.map_err(|error| unlisted(directory, &error))? {
        let directory = directory.display();
        return Err(Error::invalid(format!(
            "{directory} is no data directory: it has no file {IDENTITY_FILE}; name the one in storage.directory"
        )));
    }
    Ok(())
}
