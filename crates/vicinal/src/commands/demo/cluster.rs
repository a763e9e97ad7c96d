//! `vicinal demo --cluster`: three nodes, one of which is killed under load.

use super::nodes::{Node, STEP_LIMIT};
use super::words::Words;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{Instant, sleep};
use vicinal_admin::cluster::{Patience, lack, print_tables};
use vicinal_client::proto::{ReadOptions, StatusResponse};
use vicinal_client::{Client, Collection, Filter, Tier};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

const NODE_COUNT: usize = 3;

/// Searches that show how the load is spread.
const SEARCH_COUNT: usize = 300;

/// How long the load runs before the kill, and after the new leader's first answer.
const LOAD_TIME: Duration = Duration::from_secs(1);

/// The id of the first row that is written under load. The words have lower ones.
const FIRST_ID: i64 = 1_000_000_000;

const NEXT: &str = "\
Try next:
  vicinal serve --cluster-address 127.0.0.1:7880    a node that others can join
  vicinal cluster invite                            a token for one more node
  vicinal cluster status
  vicinal help cluster";

/// The moments at which requests of one kind were answered.
#[derive(Default)]
struct Answers(RefCell<Vec<Instant>>);

/// Runs the demo. The nodes are gone when it returns, also after Ctrl-C.
pub(super) async fn tell(directory: &Path, words: &Words) -> Result<(), Failure> {
    let listen =
        |kind| signal(kind).map_err(|error| Failure::new(format!("cannot catch signals: {error}")));
    let (mut interrupt, mut terminate) =
        (listen(SignalKind::interrupt())?, listen(SignalKind::terminate())?);
    tokio::select! {
        shown = show(directory, words) => shown?,
        _ = interrupt.recv() => return Err(Failure::new("the demo was interrupted")),
        _ = terminate.recv() => return Err(Failure::new("the demo was interrupted")),
    }
    output::line("\nThe nodes have stopped.\n")?;
    output::line(NEXT)
}

async fn show(directory: &Path, words: &Words) -> Result<(), Failure> {
    let mut nodes = start(directory).await?;
    let addresses: Vec<_> = nodes.iter().map(|node| node.address.as_str()).collect();
    let client = Client::connect(&addresses.join(",")).await?;
    until_whole(&client).await?;
    let (addresses, place) = (addresses.join(", "), directory.display());
    output::line(format_args!("Three nodes run at {addresses}, with their data in {place}."))?;
    let collection = super::load(&client, None, Tier::Near).await?;
    output::line("")?;
    print_tables(&until_whole(&client).await?)?;
    super::print_neighbors(&collection, words, words.pick(&super::SEARCHED)[0]).await?;
    print_spread(&collection, words).await?;

    let (killed, written) = kill_the_leader(&collection, words, &mut nodes).await?;
    check_rows(&collection, written, "on the two nodes that are left").await?;

    let returned = nodes[killed].start().await?;
    output::line(format_args!("\nNode {} starts again, and catches up.\n", killed + 1))?;
    print_tables(&until_whole(&client).await?)?;
    output::line("")?;
    let place = format!("on node {}, too", killed + 1);
    check_rows(&returned.collection(collection.name()), written, &place).await
}

/// Starts the nodes one after another, so that their numbers are their places plus one.
async fn start(directory: &Path) -> Result<Vec<Node>, Failure> {
    let mut first = Node::new(directory.join("node-1"))?;
    let member = first.start().await?;
    let mut nodes = vec![first];
    for number in 2..=NODE_COUNT {
        let mut node = Node::new(directory.join(format!("node-{number}")))?;
        node.invite(&member).await?;
        node.start().await?;
        nodes.push(node);
    }
    Ok(nodes)
}

async fn until_whole(client: &Client) -> Result<StatusResponse, Failure> {
    Patience::of(STEP_LIMIT).until(|| client.cluster_status(), |now| lack(now, NODE_COUNT)).await
}

async fn print_spread(collection: &Collection, words: &Words) -> Result<(), Failure> {
    let mut counts = BTreeMap::<u64, usize>::new();
    for row in 0..SEARCH_COUNT {
        for node in collection.search(words.vector(row % words.len())).send().await?.report.nodes {
            *counts.entry(node).or_default() += 1;
        }
    }
    let shares = counts.iter().map(|(node, count)| format!("{count} by node {node}"));
    let shares = shares.collect::<Vec<_>>().join(", ");
    output::line(format_args!("\n{SEARCH_COUNT} searches were answered: {shares}."))
}

/// Returns the place of the killed node, and the number of rows that were acknowledged.
async fn kill_the_leader(
    collection: &Collection,
    words: &Words,
    nodes: &mut [Node],
) -> Result<(usize, usize), Failure> {
    output::line("\nOne client now writes row after row, and another one searches.")?;
    let (writes, searches, is_over) = (Answers::default(), Answers::default(), Cell::new(false));
    let write = writes.repeat(&is_over, async |number| {
        let row = words.copy(number % words.len(), FIRST_ID + number as i64);
        collection.insert(row).await.map(drop)
    });
    let search = searches.repeat(&is_over, async |number| {
        collection.search(words.vector(number % words.len())).send().await.map(drop)
    });
    let kill = async {
        writes.until_more(1).await;
        searches.until_more(1).await;
        sleep(LOAD_TIME).await;
        let leader = |route: &vicinal_client::proto::RouteResponse| {
            let number = usize::try_from(route.shards.first()?.leader).ok()?;
            number.checked_sub(1).filter(|place| *place < NODE_COUNT)
        };
        let leaderless = |route: &_| leader(route).is_none().then(|| "no node leads".to_owned());
        let route = Patience::of(STEP_LIMIT).until(|| collection.route(), leaderless).await?;
        let place = leader(&route).expect("it was waited for");
        nodes[place].kill();
        output::line(format_args!("Node {}, the leader, is killed with SIGKILL.", place + 1))?;
        // The first answer may have been on its way.
        writes.until_more(2).await;
        searches.until_more(2).await;
        sleep(LOAD_TIME).await;
        is_over.set(true);
        Ok(place)
    };
    let ((), (), killed) = tokio::try_join!(write, search, kill)?;
    output::line("")?;
    writes.print("writes")?;
    searches.print("strong searches")?;
    Ok((killed, writes.count()))
}

/// Fails unless the rows with new ids are exactly those that were acknowledged.
async fn check_rows(collection: &Collection, written: usize, place: &str) -> Result<(), Failure> {
    let new = Filter::new(format!("id >= {FIRST_ID} and id < {}", FIRST_ID + written as i64));
    let own_replica = ReadOptions { placed: true, ..ReadOptions::default() };
    let found = collection.count_with(Some(new), own_replica).await?.value;
    if found != written as u64 {
        return Err(Failure::new(format!("{found} of {written} acknowledged rows are {place}")));
    }
    output::line(format_args!("All {} acknowledged rows are {place}.", output::count(found)))
}

impl Answers {
    /// Sends numbered requests one after another. Any failure ends the demo.
    async fn repeat(
        &self,
        is_over: &Cell<bool>,
        send: impl AsyncFn(usize) -> vicinal_client::Result<()>,
    ) -> Result<(), Failure> {
        while !is_over.get() {
            send(self.count()).await?;
            self.0.borrow_mut().push(Instant::now());
        }
        Ok(())
    }

    fn count(&self) -> usize {
        self.0.borrow().len()
    }

    async fn until_more(&self, more: usize) {
        let wanted = self.count() + more;
        while self.count() < wanted {
            sleep(Duration::from_millis(10)).await;
        }
    }

    fn print(&self, kind: &str) -> Result<(), Failure> {
        let times = self.0.borrow();
        let gap = times.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or_default();
        output::line(format_args!(
            "{} {kind}, none failed. The longest gap between two answers: {} ms.",
            output::count(times.len() as u64),
            gap.as_millis(),
        ))
    }
}
