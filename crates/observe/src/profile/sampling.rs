//! The thread that takes a profile, and the way from sampled addresses to stacks of names.

mod cpu;
mod heap;
mod symbols;

pub(super) use heap::samples_heap_from_start;

use super::{Profile, Profiler, Stack};
use parking_lot::Mutex;
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;
use tokio::sync::oneshot;
use vicinal_types::{Error, Result};

/// Different stacks of a profile, which keeps an answer at a few megabytes. The smallest beyond
/// these are added up under [`RARE`].
const STACKS_MAX: usize = 10_000;

const RARE: &str = "[rare stacks]";

/// `pprof` reads its table through 4,096 nested iterators.
const THREAD_STACK_BYTES: usize = 16 << 20;

/// Held while a profiler runs. The heap's unwinds stacks with libgcc, and the CPU's calls libgcc
/// from a signal handler, so together they can deadlock.
static TURN: Mutex<()> = Mutex::new(());

/// Values by thread and addresses. These go from the outermost caller inwards, and each lies
/// within an instruction of its function.
type Samples = HashMap<(String, Vec<u64>), u64>;

/// The caller, who may go away.
struct Caller(Receiver<()>);

impl Caller {
    fn stays_for(&self, duration: Duration) -> Result<()> {
        match self.0.recv_timeout(duration) {
            Err(RecvTimeoutError::Timeout) => Ok(()),
            Ok(()) | Err(RecvTimeoutError::Disconnected) => {
                Err(Error::cancelled("nobody waits for the profile"))
            }
        }
    }
}

pub(super) async fn take(profiler: Profiler, duration: Duration) -> Result<Profile> {
    let ((_presence, caller), (answer, answered)) = (channel(), oneshot::channel());
    let thread = std::thread::Builder::new().name("profiler".into()).stack_size(THREAD_STACK_BYTES);
    // The thread ends by itself when `_presence` is dropped. Sending then fails, which harms nobody.
    let work = move || drop(answer.send(run(profiler, duration, &Caller(caller))));
    thread.spawn(work).map_err(|error| {
        Error::unavailable(format!("cannot start the profiler's thread: {error}"))
    })?;
    answered.await.map_err(|_| Error::internal("the profiler ended in a bug"))?
}

fn run(profiler: Profiler, duration: Duration, caller: &Caller) -> Result<Profile> {
    let _turn = TURN.lock();
    caller.stays_for(Duration::ZERO)?;
    // Both profilers need a file. If `pprof` cannot make its first one, it never tries again.
    tempfile::tempfile().map_err(|error| {
        Error::unavailable(format!(
            "a profile needs a temporary file, and {} takes none: {error}; set TMPDIR to a folder that the server may write",
            std::env::temp_dir().display()
        ))
    })?;
    let (samples, duration) = match (profiler, samples_heap_from_start()) {
        (Profiler::Cpu, false) => (cpu::sample(duration, caller)?, duration),
        (Profiler::Heap, false) => (heap::sample(duration, caller)?, duration),
        (Profiler::Heap, true) => (heap::in_use()?, Duration::ZERO),
        (Profiler::Cpu, true) => {
            return Err(Error::conflict(
                "this server samples its heap from the start, and two profilers must not run at once; start it without prof_active:true in _RJEM_MALLOC_CONF",
            ));
        }
    };
    let addresses = samples.keys().flat_map(|(_, addresses)| addresses).copied().collect();
    let names = symbols::names(&addresses).map_err(|error| {
        Error::unavailable(format!("cannot read the names of the program's functions: {error}"))
    })?;
    Ok(named(profiler, duration, &samples, &names))
}

/// Adds up the samples whose functions have the same names.
fn named(
    profiler: Profiler,
    duration: Duration,
    samples: &Samples,
    names: &BTreeMap<u64, String>,
) -> Profile {
    let mut sums = BTreeMap::<(&str, Vec<&str>), u64>::new();
    for ((thread, addresses), value) in samples {
        let mut stack: Vec<_> = addresses.iter().map(|address| names[address].as_str()).collect();
        // Several nameless functions of one library say no more than one.
        stack.dedup_by(|inner, outer| inner == outer && inner.starts_with('['));
        if profiler == Profiler::Heap {
            heap::drop_allocator(&mut stack);
        }
        *sums.entry((thread, stack)).or_default() += value;
    }
    let mut sums: Vec<_> = sums.into_iter().collect();
    sums.sort_by_key(|(_, value)| Reverse(*value));
    if sums.len() > STACKS_MAX {
        let rare = sums.drain(STACKS_MAX - 1..).map(|(_, value)| value).sum();
        sums.insert(sums.partition_point(|(_, value)| *value > rare), (("", vec![RARE]), rare));
    }
    let (mut functions, mut places) = (Vec::new(), HashMap::new());
    let mut stacks = Vec::with_capacity(sums.len());
    for ((thread, names), value) in sums {
        let place = |name| {
            let next = u32::try_from(functions.len()).expect("stacks and their depth are bounded");
            *places.entry(name).or_insert_with(|| {
                functions.push(String::from(name));
                next
            })
        };
        let functions = names.into_iter().map(place).collect();
        stacks.push(Stack { thread: thread.to_owned(), functions, value });
    }
    Profile { profiler, duration, functions, stacks }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stacks_beyond_the_limit_keep_their_value() {
        let count = STACKS_MAX as u64 + 9;
        let names = (1..=count).map(|address| (address, format!("f{address}"))).collect();
        let samples = (1..=count).map(|at| ((String::new(), vec![at]), at)).collect();
        let profile = named(Profiler::Cpu, Duration::ZERO, &samples, &names);
        assert_eq!(profile.stacks.len(), STACKS_MAX);
        let is_rare = |stack: &&Stack| profile.functions[stack.functions[0] as usize] == RARE;
        assert_eq!(profile.stacks.iter().find(is_rare).map(|stack| stack.value), Some(55));
        assert!(profile.stacks.is_sorted_by_key(|stack| Reverse(stack.value)));
    }
}
