//! `vicinal demo --tier`: one search of a far collection, from the store, from L2 and from L1.

use super::measure::share;
use super::words::Words;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use vicinal_admin::cluster::Patience;
use vicinal_client::proto::{FarWork, StatsResponse};
use vicinal_client::{Client, Collection, Hits, Tier};
use vicinal_config::Config;
use vicinal_server::Server;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_types::{Clock as _, SystemClock};

/// The smallest L2, which holds all of the words.
const L2_BYTES: u64 = 32 << 20;

/// The longest wait for L2, which opens in the background.
const OPEN_LIMIT: Duration = Duration::from_secs(60);

const K: u32 = 10;

/// One query may find less than the mean recall, but not much less.
const RECALL_MIN: f64 = 0.8;

const NEXT: &str = "\
Try next:
  VICINAL_TIERING__STORE=/mnt/big/vicinal vicinal serve    a directory, or s3://bucket/prefix
  vicinal import -c words --metric cosine --tier far FILE
  vicinal explain -c words --id 1 --analyze
  vicinal warm -c words
  vicinal stats";

/// A search, with its time at the client.
struct Searched {
    hits: Hits,
    time: Duration,
    work: FarWork,
}

/// Runs the demo. Its servers have stopped when it returns.
pub(super) async fn tell(
    directory: &Path,
    data: Option<&Path>,
    words: &Words,
) -> Result<(), Failure> {
    let (config, row) = (config(directory)?, words.pick(&super::SEARCHED)[0]);
    let (near, far) = (config.storage.directory.display(), &config.tiering.store);
    output::line(format_args!("A server keeps its data in {near}, and its store is {far}."))?;
    let cold = serving(&config, async |client| {
        let collection = super::load(client, data, Tier::Far).await?;
        print_sizes(&collection).await?;
        search(&collection, words, row).await
    });
    let cold = cold.await?;
    output::line("After one search the server restarts. That empties L1, and L2 stays.")?;
    let shown = serving(&config, async |client| {
        let collection = client.collection(super::COLLECTION);
        let l2 = search(&collection, words, row).await?;
        let searches = [cold, l2, search(&collection, words, row).await?];
        output::line(format_args!("\nThe {K} rows nearest to \"{}\":\n", words.word(row)))?;
        print_searches(&searches)?;
        let exact = collection.search(words.vector(row)).k(K).exact().send().await?;
        check(&searches, &exact.hits)?;
        super::print_neighbors(&collection, words, row).await
    });
    shown.await?;
    output::line("\nThe server has stopped.\n")?;
    output::line(NEXT)
}

fn config(directory: &Path) -> Result<Config, Failure> {
    let (mut config, store) = (super::config(&directory.join("data"))?, directory.join("store"));
    std::fs::create_dir(&store).map_err(|error| Failure::file(&store, error))?;
    config.tiering.store = store.display().to_string();
    config.tiering.l2_bytes = L2_BYTES;
    config.tiering.pack_after_s = 0;
    // Warm-up would fill the caches before the searches do.
    config.tiering.warm_up.clear();
    Ok(config)
}

/// Starts a server, does the work once its L2 is open, and stops it.
async fn serving<T>(
    config: &Config,
    work: impl AsyncFnOnce(&Client) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let server = Server::start(config.clone(), Arc::new(SystemClock)).await;
    let server = server.map_err(|error| Failure::new(error.to_string()))?;
    let run = async {
        let client = Client::connect(&server.grpc_addr().to_string()).await?;
        let obstacle = |stats: &StatsResponse| {
            let is_open = stats.tiers.as_ref().is_some_and(|tiers| tiers.l2_capacity_bytes > 0);
            (!is_open).then(|| "L2 is not open".to_owned())
        };
        Patience::of(OPEN_LIMIT).until(|| client.stats(), obstacle).await?;
        work(&client).await
    };
    let outcome = run.await;
    server.shutdown().await;
    outcome
}

async fn print_sizes(collection: &Collection) -> Result<(), Failure> {
    let segments = collection.describe().await?.segments;
    let far = output::bytes(segments.iter().map(|segment| segment.far_bytes).sum());
    let near = output::bytes(segments.iter().map(|segment| segment.bytes).sum());
    output::line(format_args!(
        "Vectors and codes take {far} in the store. Ids and texts take {near} on the disk."
    ))
}

async fn search(collection: &Collection, words: &Words, row: usize) -> Result<Searched, Failure> {
    let (search, began) = (collection.search(words.vector(row)).k(K), SystemClock.now());
    let found = search.send().await?;
    let time = SystemClock.now().saturating_duration_since(began);
    let work = found.report.far.ok_or_else(|| Failure::new("the search read no far segment"))?;
    Ok(Searched { hits: found.hits, time, work })
}

/// The bytes from the store, from L2 and from L1.
fn bytes(work: &FarWork) -> [u64; 3] {
    [work.store, work.l2, work.l1].map(|level| level.unwrap_or_default().bytes)
}

fn print_searches(searches: &[Searched; 3]) -> Result<(), Failure> {
    let mut grid = Grid::new(&[
        ("search", Align::Left),
        ("cold", Align::Right),
        ("from L2", Align::Right),
        ("from L1", Align::Right),
    ]);
    let mut row = |name: &str, cell: &dyn Fn(&Searched) -> String| {
        grid.row([name.to_owned()].into_iter().chain(searches.iter().map(cell)));
    };
    row("time", &|of| format!("{:.2} ms", of.time.as_secs_f64() * 1e3));
    row("trips to the store", &|of| output::count(of.work.trips));
    row("requests", &|of| output::count(of.work.requests));
    for (at, level) in ["the store", "L2", "L1"].into_iter().enumerate() {
        row(&format!("read from {level}"), &|of| output::bytes(bytes(&of.work)[at]));
    }
    grid.print()?;
    output::line("\nThis store is a local directory. In a bucket, each trip takes much longer.")
}

/// Fails unless each search read from its level, and all found the same near rows.
fn check(searches: &[Searched; 3], exact: &Hits) -> Result<(), Failure> {
    for (level, (name, searched)) in ["cold", "L2", "L1"].into_iter().zip(searches).enumerate() {
        if bytes(&searched.work).iter().position(|bytes| *bytes > 0) != Some(level) {
            return Err(Failure::new(format!("the {name} search read from another level")));
        }
        if searched.hits != searches[0].hits {
            return Err(Failure::new(format!("the {name} search found other rows")));
        }
    }
    let recall = share(&searches[0].hits, exact);
    if recall < RECALL_MIN {
        return Err(Failure::new(format!("the searches have a recall of only {recall:.2}")));
    }
    output::line(format_args!(
        "All three found the same rows and scores. Recall against the exact answer: {recall:.2}."
    ))
}
