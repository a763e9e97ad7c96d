//! An import from a running database. It ends by comparing the counts.

use super::load::{finish, load_undoably, seconds_since};
use super::options::{Mode, Options};
use super::writing::Loaded;
use crate::file_flags::FileArgs;
use vicinal_client::{Client, ScalarType};
use vicinal_files::Source;
use vicinal_sources::postgres::{Postgres, Relation};
use vicinal_sources::{Address, Move, Payload, Secrets, System, open_chroma, open_qdrant};
use vicinal_terminal::connection::Target;
use vicinal_terminal::credentials::SourceCredentials;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::session_text;
use vicinal_terminal::output;
use vicinal_types::{Clock as _, SystemClock};

pub(super) struct Job<'a> {
    pub(super) address: Address,
    pub(super) table: Option<&'a str>,
    pub(super) files: &'a FileArgs,
    pub(super) target: &'a Target,
    pub(super) options: Options,
}

pub(crate) fn address(url: &str, credentials: &SourceCredentials) -> Result<Address, Failure> {
    let [key, ca, identity] = credentials.texts()?;
    let address = Address::parse(url, Secrets { key, ca, identity }).map_err(Failure::new)?;
    if address.has_password {
        output::note(
            "other users of this machine can see a password in the URL; --from-key-file and VICINAL_FROM_KEY hide it",
        );
    }
    Ok(address)
}

impl Job<'_> {
    pub(super) async fn run(
        &self,
        print: impl Fn(&Loaded, Option<String>) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        if self.table.is_some() && self.address.system != System::Postgres {
            return Err(Failure::new("--table is for Postgres; the collection ends the URL"));
        }
        let client = self.target.connection.connect_for_load().await?;
        let (loaded, theirs) = self.copy(&client).await?;
        let ours = client.collection(&self.target.collection).count().await?;
        let session = client.session_positions().as_deref().map(session_text);
        print(&Loaded { counts: Some([theirs, ours]), ..loaded }, session)?;
        let wanted = theirs
            .min(self.files.limit.unwrap_or(u64::MAX))
            .saturating_sub(loaded.bad_rows + loaded.left_out);
        let counts = format!("the source has {theirs} rows, and the collection {ours}");
        if ours < wanted {
            return Err(Failure::new(format!(
                "{counts}; pause the writers of the source and run this again; if that adds none, the source has some ids twice"
            )));
        } else if ours > theirs {
            output::note(format_args!("{counts}; an import deletes none"));
        }
        Ok(())
    }

    /// Also returns the rows of the source.
    async fn copy(&self, client: &Client) -> Result<(Loaded, u64), Failure> {
        let Self { address, options, .. } = self;
        let payload = |name: &str| {
            let is_whole = options.choices.types.contains(&(name.to_owned(), ScalarType::Json));
            if is_whole { Payload::Whole } else { Payload::Columns }
        };
        let (table, tenant) =
            (self.table.unwrap_or_default(), options.choices.shard_key.as_deref());
        let database = match address.system {
            System::Milvus => return self.copy_milvus(client).await,
            System::Qdrant => open_qdrant(address, payload("payload")),
            System::Chroma => open_chroma(address, payload("metadata")),
            System::Postgres => Postgres::connect(address)
                .and_then(|session| Relation::open(session, table, tenant)?.snapshot()),
        };
        let database = database.map_err(Failure::new)?;
        let source = Source::of_database(&database.name, database.open, self.files.options()?)?;
        let loaded = load_undoably(client, self.target, source, options).await?;
        Ok((loaded, (database.count)().map_err(Failure::new)?))
    }

    async fn copy_milvus(&self, client: &Client) -> Result<(Loaded, u64), Failure> {
        let replaces = self.options.mode == Mode::Upsert { existing_only: false };
        let mode = if replaces { self.options.mode } else { Mode::Insert };
        let plain = Options { mode, wait_indexed: self.options.wait_indexed, ..Options::default() };
        // Their printed forms tell whether any flag is set, also one that is added later.
        if format!("{:?}", (plain, vicinal_files::ReadOptions::default()))
            != format!("{:?}", (&self.options, self.files.options()?))
        {
            return Err(Failure::new(
                "a collection of Milvus moves with its own schema, so only --upsert, --wait-indexed and --json apply; to change it, create it first with a client of Milvus",
            ));
        }
        let (started, Target { connection, collection }) = (SystemClock.now(), self.target);
        let moved =
            Move::prepare(&self.address, client.clone(), [connection.database(), collection])
                .map_err(Failure::new)?;
        let (bar, mut loaded) = (
            output::rows_bar(Some(moved.count().map_err(Failure::new)?), "importing"),
            Loaded::default(),
        );
        let outcome = moved.copy(replaces, &mut |[new, there]| {
            loaded.rows += new as u64;
            *if replaces { &mut loaded.replaced } else { &mut loaded.already_there } +=
                there as u64;
            bar.inc((new + there) as u64);
        });
        bar.finish_and_clear();
        loaded.seconds = seconds_since(started);
        let theirs = outcome.and_then(|()| moved.count()).map_err(Failure::new)?;
        Ok((finish(&client.collection(collection), loaded, &self.options, started).await?, theirs))
    }
}
