//! The two clusters, and what they have.

use super::sight::Sight;
use std::collections::BTreeMap;
use vicinal_client::proto::StandbyRole;
use vicinal_client::{Client, ClientBuilder, Collection, Error, Export, Result};
use vicinal_import::mirror::Writer;
use xxhash_rust::xxh3::xxh3_64;

pub(super) struct Sites {
    pub(super) primary: Site,
    pub(super) standby: Site,
    /// Set if the other databases are left alone.
    pub(super) database: Option<String>,
    /// Set if this process owns the standby's role, or is about to.
    pub(super) token: Option<u64>,
}

pub(super) struct Site {
    pub(super) client: Client,
    /// The id of its cluster.
    pub(super) id: String,
    builder: ClientBuilder,
}

/// The full name of a collection or an alias.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    pub(super) database: String,
    pub(super) name: String,
}

/// A collection of the primary, and where its copy is. A new copy has another name until it has all rows.
#[derive(Clone)]
pub(super) struct Route {
    /// The number of the original.
    pub(super) id: u32,
    pub(super) original: Place,
    pub(super) copy: Place,
}

#[derive(Default)]
pub(super) struct Catalogue {
    /// With the versions of their notes.
    pub(super) databases: BTreeMap<String, u64>,
    /// With their numbers, which a rename keeps and which no later collection gets.
    pub(super) collections: BTreeMap<Place, u32>,
    pub(super) aliases: BTreeMap<Place, Place>,
}

impl Site {
    pub(super) async fn connect(builder: &ClientBuilder, address: &str) -> Result<Self> {
        let client = builder.clone().connect(address).await?;
        Ok(Self { id: client.cluster_id().await?, client, builder: builder.clone() })
    }

    pub(super) fn database(&self, name: &str) -> Client {
        self.client.clone().with_database(name)
    }

    pub(super) fn collection(&self, place: &Place) -> Collection {
        self.database(&place.database).collection(&place.name)
    }

    pub(super) async fn writer(&self, place: &Place) -> Result<Writer> {
        Writer::of_standby(&self.client, self.collection(place)).await
    }

    /// An export gets its own connection, since one that is not read would stall other calls.
    pub(super) async fn export(&self, place: &Place) -> Result<Export> {
        let own = Self::connect(&self.builder, self.client.address()).await?;
        self.expect(&own.id)?;
        own.collection(place).export().await
    }

    /// Whether a name still belongs to this collection.
    pub(super) async fn has(&self, place: &Place, id: u32) -> Result<bool> {
        let described = self.collection(place).describe().await?;
        self.expect(&self.client.cluster_id().await?)?;
        Ok(described.collection_id == id)
    }

    pub(super) async fn catalogue(&self, only: Option<&str>) -> Result<Catalogue> {
        let mut all = Catalogue::default();
        all.databases.extend(
            self.client.databases().await?.into_iter().map(|of| (of.name, of.notes_version)),
        );
        all.databases.retain(|name, _| only.is_none_or(|only| only == name));
        for database in all.databases.keys() {
            let place = |name| Place { database: database.clone(), name };
            let client = self.database(database);
            for collection in client.list().await? {
                all.collections.insert(place(collection.name), collection.collection_id);
            }
            for alias in client.aliases().await? {
                all.aliases.insert(place(alias.alias), place(alias.collection));
            }
        }
        self.expect(&self.client.cluster_id().await?).map(|()| all)
    }

    pub(super) fn expect(&self, id: &str) -> Result<()> {
        let reason = "it now leads to another cluster, so nothing more is copied";
        let other = || Error::Invalid(format!("{}: {reason}", self.client.address()));
        (id == self.id).then_some(()).ok_or_else(other)
    }
}

impl Sites {
    pub(super) fn new(primary: Site, mut standby: Site, database: Option<String>) -> Self {
        standby.client = standby.client.with_sync_token(0);
        Self { primary, standby, database, token: None }
    }

    /// The same with a new token.
    pub(super) fn with_role(mut self) -> Self {
        let token = xxh3_64(&self.standby.client.request_id().0).max(1);
        self.standby.client = self.standby.client.with_sync_token(token);
        Self { token: Some(token), ..self }
    }

    /// The name of the role.
    pub(super) fn scope(&self) -> String {
        self.database.clone().unwrap_or_default()
    }

    /// The roles of one of the sites that bear on the databases which are copied.
    pub(super) async fn roles_of(&self, site: &Site) -> Result<Vec<StandbyRole>> {
        let mut roles = site.client.standby().await?.roles;
        if let Some(only) = &self.database {
            let has_own = roles.iter().any(|role| role.database == *only);
            roles.retain(|role| role.database == if has_own { only.as_str() } else { "" });
        }
        Ok(roles)
    }

    /// Those of the primary and of the standby.
    pub(super) async fn catalogues(&self) -> Result<[Catalogue; 2]> {
        let only = self.database.as_deref();
        let primary = self.primary.catalogue(only).await?;
        if primary.databases.is_empty() {
            let reason =
                "the primary shows no database; check --database and the rights of its key";
            return Err(Error::Invalid(reason.to_owned()));
        }
        let sight = Sight::of(&self.primary.client).await?;
        let is_ruled = |place: &&Place| !sight.has_all(&place.database, &place.name);
        if let Some(place) = primary.collections.keys().find(is_ruled) {
            return Err(Error::Invalid(format!(
                "a row rule hides rows of {place} from the primary's key, so a copy would lack them; give --from-key-file a key without one"
            )));
        }
        if self.token.is_some() {
            self.check_sight(&sight)?;
        }
        Ok([primary, self.standby.catalogue(only).await?])
    }

    /// A primary that has handed over to a third site gets no more writes, so its copies would only look current.
    pub(super) async fn check_successor(&self) -> Result<()> {
        let has_left = |role: &StandbyRole| {
            role.is_handed_over
                && role.promoted_us == 0
                && role.source_id.is_empty()
                && role.successor_id != self.standby.id
        };
        if !self.roles_of(&self.primary).await?.iter().any(has_left) {
            return Ok(());
        }
        let reason = "a switch-over has moved the primary's work to a third site; let the old primary follow that, or promote and demote this standby, and name the new primary in --from";
        Err(Error::Invalid(reason.to_owned()))
    }

    /// A role says whether the copy is whole, which only a key that sees every collection can know.
    pub(super) fn check_sight(&self, sight: &Sight) -> Result<()> {
        if sight.has_all(self.database.as_deref().unwrap_or("*"), "*") {
            return Ok(());
        }
        let scope = self.database.as_ref().map_or("*".to_owned(), |name| format!("{name}/*"));
        Err(Error::Invalid(format!(
            "the primary's key may not read all of `{scope}`, so the standby could lack collections; grant that, name one --database, or copy only some collections with --state in place of --standby"
        )))
    }
}

impl Place {
    /// The name under which the standby keeps what the primary has dropped. It fits 128 bytes.
    pub(super) fn kept(&self, number: u64) -> Self {
        Self { database: self.database.clone(), name: format!("{:.100}.kept-{number}", self.name) }
    }

    /// Whether a name is one of these, or that of an unfinished copy.
    pub(super) fn is_kept_as(&self, name: &str) -> bool {
        let rest = name.strip_prefix(&format!("{:.100}.", self.name)).unwrap_or_default();
        rest.starts_with("kept-") || rest.starts_with("partial-")
    }

    /// The name under which a new copy is filled. It fits too.
    pub(super) fn partial(&self, number: u32) -> Self {
        let name = format!("{:.100}.partial-{number}", self.name);
        Self { database: self.database.clone(), name }
    }
}

impl std::fmt::Display for Place {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.database, self.name)
    }
}
