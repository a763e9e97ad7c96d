//! The entries of `columns`.

use crate::names::AnyCase;
use crate::schemas::AnyValue;
use schemars::JsonSchema;
use serde::Deserialize;
use vicinal_api::v1;
use vicinal_types::{ColumnIndex, ScalarType, ScalarValue};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "ScalarColumn", bound = "")]
pub(super) struct ScalarColumn<V> {
    pub(super) name: String,
    #[serde(rename = "type")]
    #[schemars(with = "String", extend("enum" = ScalarType::ALL.map(ScalarType::name)))]
    pub(super) kind: AnyCase<ScalarType>,
    #[serde(default)]
    nullable: bool,
    /// The value of rows that leave the column out.
    #[serde(default = "Option::<V>::default")]
    #[schemars(with = "AnyValue")]
    default: Option<V>,
    /// What filters ask in place of the column. Default: `auto`.
    #[serde(default)]
    #[schemars(with = "String", extend("enum" = ColumnIndex::ALL.map(ColumnIndex::name)))]
    index: Option<AnyCase<ColumnIndex>>,
    /// Whether its values go to the store with the vectors of a far collection.
    far: Option<bool>,
}

impl<V> ScalarColumn<V> {
    pub(super) fn message(
        self,
        default_of: impl Fn(V, ScalarType) -> Result<ScalarValue, String>,
    ) -> Result<v1::ScalarColumn, String> {
        let (AnyCase(kind), AnyCase(index)) = (self.kind, self.index.unwrap_or_default());
        index.check(kind).map_err(|error| format!("index: {error}"))?;
        let default = self.default.map(|value| default_of(value, kind)).transpose();
        Ok(v1::ScalarColumn {
            nullable: self.nullable,
            default_value: default.map_err(|reason| format!("default: {reason}"))?.map(Into::into),
            index: self.index.map_or(0, |_| v1::ColumnIndex::from(index).into()),
            far: self.far,
            ..v1::ScalarColumn::new(self.name, kind)
        })
    }
}
