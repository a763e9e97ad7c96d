//! The flags that say what of a new collection is far.

use vicinal_client::{CollectionSpec, Tier, proto};
use vicinal_terminal::failure::Failure;

/// The tier of a new collection. An existing one must agree with what is given.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct TierArgs {
    /// Where a new collection keeps its vectors: `near`, on the disk, or `far`, in the server's
    /// store [default: that of an exported far collection, or the server's].
    #[arg(long, value_name = "TIER")]
    pub(crate) tier: Option<Tier>,

    /// With --tier far: keep each shard of a new collection on the local disk until its vectors reach this size.
    #[arg(long, value_name = "BYTES")]
    pub(crate) far_above_bytes: Option<u64>,

    /// Columns of a new collection that go to the store with its vectors. No filter can name them.
    #[arg(long, value_name = "COLUMN", value_delimiter = ',')]
    pub(crate) far_columns: Vec<String>,
}

impl TierArgs {
    /// Adds the flags to a declaration.
    pub(super) fn declare(&self, mut spec: CollectionSpec) -> Result<CollectionSpec, Failure> {
        if let Some(tier) = self.tier {
            spec = spec.tier(tier);
        }
        if let Some(bytes) = self.far_above_bytes {
            spec = spec.far_above_bytes(bytes);
        }
        Ok(self.far_columns.iter().try_fold(spec, |spec, column| spec.make_far(column))?)
    }

    /// Fails if an existing collection is not as the flags say.
    pub(super) fn check(&self, name: &str, has: &proto::Tiering) -> Result<(), Failure> {
        let tier = if has.tier() == proto::Tier::Far { Tier::Far } else { Tier::Near };
        let (bytes, change) = (has.far_above_bytes, "change it with `vicinal apply`");
        let is_near = |column: &&String| !has.far_columns.contains(column);
        let difference = if self.tier.is_some_and(|wanted| wanted != tier) {
            format!("with tier: {tier}; leave out --tier, or {change}")
        } else if self.far_above_bytes.is_some_and(|wanted| wanted != bytes) {
            format!("with far_above_bytes: {bytes}; leave out --far-above-bytes, or {change}")
        } else if let Some(column) = self.far_columns.iter().find(is_near) {
            format!(
                "without a far column `{column}`; leave out --far-columns, or import into a new collection"
            )
        } else {
            return Ok(());
        };
        Err(Failure::new(format!("collection `{name}` exists {difference}")))
    }
}
