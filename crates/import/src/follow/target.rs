//! The collection of a sync: its columns, and its rows by the keys of the table.

use super::shape::shape;
use std::borrow::Cow;
use std::collections::BTreeSet;
use vicinal_client::proto::{self, DescribeCollectionResponse as Described};
use vicinal_client::{
    Client, Code, Collection, CollectionSpec, Filter, FilterValue, Ids, Result, RowId, Rows,
    ScalarType, Scroll, TenantKey,
};
use vicinal_sources::postgres::{Key, Tenancy};
use vicinal_terminal::scaling;
use vicinal_types::Embedding;
use vicinal_types::limits::ID_BYTES_MAX;

/// The rows of one page of the collection.
const PAGE_ROWS: u32 = 4_096;

/// The collection as it was when it was opened.
#[derive(Clone)]
pub(super) struct Target {
    pub(super) collection: Collection,
    pub(super) described: Described,
    /// None if the server does not tell, as under a row rule.
    pub(super) sync: Option<proto::DescribeTableSyncResponse>,
    pub(super) tenancy: Tenancy,
    pub(super) embedded: Vec<Embedded>,
}

/// A column with a model.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Embedded {
    pub(super) column: String,
    pub(super) model: String,
    pub(super) sources: Vec<String>,
    pub(super) is_nullable: bool,
}

impl Target {
    pub(super) async fn open(client: &Client, name: &str) -> Result<Self> {
        Self::of(client, name, client.collection(name).describe().await?).await
    }

    async fn of(client: &Client, name: &str, described: Described) -> Result<Self> {
        let collection = client.collection(name);
        let sync = match client.table_sync(name).await {
            Err(error) if [Code::Unimplemented, Code::PermissionDenied].contains(&error.code()) => {
                None
            }
            sync => Some(sync?),
        };
        let vectors = described.spec.iter().flat_map(|spec| &spec.vectors);
        let embedded = vectors.filter_map(|vector| {
            let embed =
                described.embeddings.iter().find(|of| of.column == vector.name)?.embed.as_ref()?;
            Some(Embedded {
                column: vector.name.clone(),
                model: embed.model.clone(),
                sources: std::iter::once(&embed.from).chain(&embed.also_from).cloned().collect(),
                is_nullable: vector.nullable,
            })
        });
        Ok(Self {
            collection,
            embedded: embedded.collect(),
            described,
            sync,
            tenancy: Tenancy::None,
        })
    }

    /// Whether its columns, models or row rules are others by now.
    pub(super) async fn has_changed(&self, client: &Client) -> Result<bool> {
        let now = Self::of(client, self.collection.name(), self.collection.describe_local().await?)
            .await?;
        Ok(shape(&now.described) != shape(&self.described)
            || now.embedded != self.embedded
            || now.ruled() != self.ruled()
            || now.lenient() != self.lenient())
    }

    pub(super) fn column_names(&self) -> Vec<String> {
        CollectionSpec::of_description(&self.described)
            .column_names()
            .into_iter()
            .map(str::to_owned)
            .collect()
    }

    pub(super) fn scalar(&self, name: &str) -> Option<&proto::ScalarColumn> {
        self.described.spec.as_ref()?.columns.iter().find(|column| column.name == name)
    }

    pub(super) fn scalar_type(&self, name: &str) -> Option<ScalarType> {
        self.scalar(name).and_then(vicinal_client::scalar_type)
    }

    pub(super) fn shard_key(&self) -> Option<&str> {
        scaling::shard_key(self.described.scaling.as_ref()?)
    }

    pub(super) fn has_string_ids(&self) -> bool {
        self.described.spec.as_ref().is_some_and(|spec| spec.id_type() == proto::IdType::String)
    }

    /// The columns that are known to decide who sees a row.
    pub(super) fn ruled(&self) -> BTreeSet<&str> {
        let ruled = self.sync.iter().flat_map(|sync| &sync.ruled_columns);
        ruled.map(String::as_str).chain(self.shard_key()).collect()
    }

    /// Whether a column may decide who sees a row.
    pub(super) fn is_guarded(&self, name: &str) -> bool {
        self.sync.is_none() || self.ruled().contains(name)
    }

    /// Whether a column holds vectors, or texts for an index or a model.
    pub(super) fn is_searched(&self, name: &str) -> bool {
        let indexes = self.described.texts.iter().flat_map(|texts| &texts.indexes);
        let indexed = indexes.flat_map(|index| &index.columns).map(|column| &column.name);
        let mut texts = indexed.chain(self.embedded.iter().flat_map(|embedded| &embedded.sources));
        self.scalar(name).is_none() || texts.any(|text| text == name)
    }

    /// The columns in which a row may go without its value.
    pub(super) fn lenient(&self) -> Vec<String> {
        let Described { spec, sparse, multi, .. } = &self.described;
        let scalars =
            spec.iter().flat_map(|of| &of.columns).filter(|of| of.nullable).map(|of| &of.name);
        let vectors =
            spec.iter().flat_map(|of| &of.vectors).filter(|of| of.nullable).map(|of| &of.name);
        let sparse =
            sparse.iter().flat_map(|of| &of.columns).filter(|of| of.nullable).map(|of| &of.name);
        let multi =
            multi.iter().flat_map(|of| &of.columns).filter(|of| of.nullable).map(|of| &of.name);
        scalars
            .chain(vectors)
            .chain(sparse)
            .chain(multi)
            .filter(|name| !self.is_guarded(name))
            .cloned()
            .collect()
    }

    pub(super) fn key(&self, rows: &Rows, row: usize) -> Key {
        let id = match rows.ids().get(row) {
            RowId::Int(id) => id.to_string(),
            RowId::Str(id) => id,
        };
        let tenant = self.key_column().and_then(|name| rows.key_in(name, row));
        Key {
            id,
            tenant: tenant
                .map(|key| if let TenantKey::Str(key) = key { key } else { key.to_string() }),
        }
    }

    pub(super) fn keys(&self, rows: &Rows) -> Vec<Key> {
        (0..rows.len()).map(|row| self.key(rows, row)).collect()
    }

    /// The table may have had a key that no row of ours can have.
    pub(super) fn ids(&self, keys: &[Key]) -> Ids {
        let ids =
            keys.iter().map(|key| &key.id).filter(|id| (1..=ID_BYTES_MAX).contains(&id.len()));
        match self.has_string_ids() {
            true => Ids::Str(ids.cloned().collect()),
            false => Ids::Int(ids.flat_map(|id| id.parse()).collect()),
        }
    }

    /// It passes the rows of these keys, and those with the id of one and the tenant of another.
    pub(super) fn filter(&self, keys: &[Key]) -> Filter {
        let ids: FilterValue = match self.ids(keys) {
            Ids::Int(ids) => ids.into(),
            Ids::Str(ids) => ids.into(),
        };
        let Some(column) = self.key_column() else {
            return Filter::new("id in {ids}").parameter("ids", ids);
        };
        let tenants = keys.iter().filter_map(|key| key.tenant.as_deref());
        let tenants: FilterValue = match self.scalar_type(column) == Some(ScalarType::String) {
            true => Vec::from_iter(tenants).into(),
            false => Vec::from_iter(tenants.flat_map(str::parse::<i64>)).into(),
        };
        Filter::new(format!("id in {{ids}} and `{column}` in {{tenants}}"))
            .parameter("ids", ids)
            .parameter("tenants", tenants)
    }

    /// All rows with their tenants and these columns.
    pub(super) fn scroll(&self, columns: &[String]) -> Scroll {
        let names = columns.iter().map(String::as_str).chain(self.shard_key());
        self.collection.scroll().columns(BTreeSet::from_iter(names)).page_rows(PAGE_ROWS)
    }

    /// The shard key, if it is a part of a [`Key`].
    pub(super) fn key_column(&self) -> Option<&str> {
        self.shard_key().filter(|_| self.tenancy == Tenancy::InKey)
    }
}

impl Embedded {
    /// What the model gets for a row.
    pub(super) fn text<'a>(&self, rows: &'a Rows, row: usize) -> Option<Cow<'a, str>> {
        Embedding::text(self.sources.iter().filter_map(|name| rows.text(name, row)))
    }
}
