//! The flags by which every client command finds its server.

use crate::credentials::Credentials;
use crate::failure::Failure;
use crate::{hints, output};
use std::pin::{Pin, pin};
use std::sync::Once;
use std::time::Duration;
use vicinal_client::proto;
use vicinal_client::{Client, ClientBuilder, Code, Collection, Error, Ids};

/// A refusal that took this long comes from a node that has waited for others. Retries of quicker
/// ones are over within seconds, and need no note.
const SLOW_REFUSAL: Duration = Duration::from_secs(1);

const DEFAULT_ADDRESS: &str = "127.0.0.1:7878";

/// Keeps these flags below a command's own in its help.
const HEADING: &str = "Server";

/// Where the server is.
#[derive(Clone, Debug, clap::Args)]
pub struct Connection {
    /// The server's gRPC address. For a cluster, give several, separated by commas.
    #[arg(
        long,
        short = 'A',
        env = "VICINAL_ADDRESS",
        default_value = DEFAULT_ADDRESS,
        value_name = "HOST:PORT",
        help_heading = HEADING
    )]
    pub address: String,

    /// The database that holds the collection. Default: `default`.
    #[arg(long, env = "VICINAL_DATABASE", value_name = "NAME", help_heading = HEADING)]
    pub database: Option<String>,

    /// Compress long requests and answers by zstd. It pays for texts on a slow network.
    #[arg(long, help_heading = HEADING)]
    pub compress: bool,

    /// How to sign in.
    #[command(flatten)]
    pub credentials: Credentials,
}

/// A collection on a server.
#[derive(Clone, Debug, clap::Args)]
pub struct Target {
    /// The server.
    #[command(flatten)]
    pub connection: Connection,

    /// Name or alias of the collection.
    #[arg(long, short = 'c', value_name = "NAME")]
    pub collection: String,
}

impl Connection {
    /// The database that was named, or else the default one.
    pub fn database(&self) -> &str {
        self.database.as_deref().unwrap_or("default")
    }

    /// Returns a client's builder with these flags.
    pub fn builder(&self) -> Result<ClientBuilder, Failure> {
        let builder = self.credentials.builder()?.database(self.database());
        Ok(if self.compress { builder.compress() } else { builder })
    }

    /// Connects to the server.
    pub async fn connect(&self) -> Result<Client, Failure> {
        self.connect_by(self.builder()?).await
    }

    /// Connects for a load, which waits for as long as a model asks.
    pub async fn connect_for_load(&self) -> Result<Client, Failure> {
        self.connect_by(self.builder()?.wait_for_models(say_wait())).await
    }

    async fn connect_by(&self, builder: ClientBuilder) -> Result<Client, Failure> {
        let client = builder.on_retry(say_why()).connect(&self.address).await?;
        for address in client.left_out() {
            crate::output::note(format_args!(
                "{address} is left out: it belongs to another cluster than the other addresses"
            ));
        }
        hints::remember(&client);
        Ok(client)
    }
}

impl Target {
    /// Another command for the same collection, to be pasted into the same shell.
    pub fn command(&self, verb: &str, flags: &str) -> String {
        let Connection { address, database, credentials, .. } = &self.connection;
        let mut line =
            format!("vicinal {verb} -c {} {flags}", output::shell_word(&self.collection));
        if let Some(database) = database {
            line += &format!(" --database {}", output::shell_word(database));
        }
        if address != std::env::var("VICINAL_ADDRESS").as_deref().unwrap_or(DEFAULT_ADDRESS) {
            line += &format!(" --address {}", output::shell_word(address));
        }
        line + &credentials.flags()
    }

    /// Connects to the server and names the collection.
    pub async fn connect(&self) -> Result<Collection, Failure> {
        Ok(self.connection.connect().await?.collection(&self.collection))
    }
}

/// Says that a load waits for its model: at first with the reason, and then about once a minute.
fn say_wait() -> impl Fn(&Error, Duration) -> Duration {
    let said = std::sync::Mutex::new(None);
    move |error, asked| {
        let (now, seconds) =
            (vicinal_types::Clock::now(&vicinal_types::SystemClock), asked.as_secs().max(1));
        let mut said = said.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        match *said {
            None => output::note(format_args!(
                "waiting {seconds} s, and then as often as needed: {error}"
            )),
            Some(at) if now > at + Duration::from_secs(30) => {
                output::note(format_args!("waiting {seconds} s for the model"));
            }
            Some(_) => return asked,
        }
        *said = Some(now);
        asked
    }
}

/// Says once why the command waits for the cluster.
fn say_why() -> impl Fn(&Error, Duration) {
    let once = Once::new();
    move |error, took| {
        if error.code() == Code::Unavailable && took >= SLOW_REFUSAL {
            once.call_once(|| output::note(format_args!("waiting: {error}")));
        }
    }
}

/// Runs a client command to its end.
pub fn block_on<T>(command: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let mut result = None;
    run(pin!(async { command.await.map(|value| result = Some(value)) }))?;
    Ok(result.expect("the command came to its end"))
}

/// Not generic over the result, so that it is compiled only once.
fn run(command: Pin<&mut dyn Future<Output = Result<(), Failure>>>) -> Result<(), Failure> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .map_err(|error| Failure::new(format!("cannot start threads: {error}")))?;
    runtime.block_on(hints::advised(command))
}

/// Ids from the command line, in the type that the collection has.
pub fn parse_ids(texts: &[String], spec: &proto::CollectionSpec) -> Result<Ids, Failure> {
    if spec.id_type() == proto::IdType::String {
        return Ok(Ids::Str(texts.to_vec()));
    }
    let parse = |text: &String| {
        text.parse().map_err(|_| {
            let name = &spec.name;
            Failure::new(format!("id `{text}` is not an int64, as collection `{name}` has them"))
        })
    };
    texts.iter().map(parse).collect::<Result<_, _>>().map(Ids::Int)
}
