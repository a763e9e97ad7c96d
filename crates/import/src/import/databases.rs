//! An import from a running database. It ends by comparing the counts.

use super::load::{finish, load_undoably, seconds_since};
use super::options::{Mode, Options};
use super::writing::Loaded;
use crate::file_flags::FileArgs;
use crate::table_flags::PartArgs;
use std::sync::Arc;
use vicinal_client::{Client, ScalarType};
use vicinal_files::Source;
use vicinal_sources::postgres::{Pace, Postgres, Relation, Wanted};
use vicinal_sources::{
    Address, Database, Error, Move, Payload, Secrets, System, open_chroma, open_qdrant,
};
use vicinal_terminal::connection::Target;
use vicinal_terminal::credentials::SourceCredentials;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::session_text;
use vicinal_terminal::output;
use vicinal_types::{Clock as _, SystemClock};

pub(super) struct Job<'a> {
    pub(super) address: Address,
    pub(super) table: Option<&'a str>,
    pub(super) part: &'a PartArgs,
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
        let address = &self.address;
        let mut options = self.options.clone();
        let payload = |name: &str| {
            let is_whole = options.choices.types.contains(&(name.to_owned(), ScalarType::Json));
            if is_whole { Payload::Whole } else { Payload::Columns }
        };
        let database = match address.system {
            System::Milvus => return self.copy_milvus(client).await,
            System::Qdrant => open_qdrant(address, payload("payload")),
            System::Chroma => open_chroma(address, payload("metadata")),
            System::Postgres => self.open_table(self.pace(client).await, &mut options),
        };
        let database = database.map_err(Failure::new)?;
        let source = Source::of_database(&database.name, database.open, self.files.options()?)?;
        let loaded = load_undoably(client, self.target, source, &options).await?;
        Ok((loaded, (database.count)().map_err(Failure::new)?))
    }

    /// A model or `--rate` would keep the table locked for long.
    async fn pace(&self, client: &Client) -> Pace {
        let described = client.collection(&self.target.collection).describe().await;
        let has_model = self.options.choices.embed.is_some()
            || described.is_ok_and(|of| !of.embeddings.is_empty());
        Pace {
            is_slow: has_model || self.options.rate.is_some(),
            rows_max: self.files.limit.unwrap_or(u64::MAX),
            is_last_pass: Arc::clone(&self.options.is_last_pass),
        }
    }

    fn open_table(&self, pace: Pace, options: &mut Options) -> Result<Database, Error> {
        let session = Postgres::connect(&self.address)?;
        session.notes().iter().for_each(output::note);
        let wanted = Wanted {
            table: self.table.unwrap_or_default(),
            condition: self.part.row_condition.as_deref(),
        };
        let mut relation = Relation::open(session, wanted)?;
        let tenant = options.choices.shard_key.as_ref().and_then(|name| relation.place(name));
        // Without a key, the ids are found as in a file.
        let _keys = relation.keys(tenant);
        self.part.check(&relation, &self.files.column)?;
        options.choices.leave_out.extend(self.part.narrow(&mut relation, &self.files.column));
        relation.prepare()?;
        relation.snapshot(pace)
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
