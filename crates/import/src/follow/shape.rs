//! The hash of both sides by which a state without a position says that its rows are equal.

use vicinal_client::proto::DescribeCollectionResponse as Described;
use vicinal_client::{CollectionSpec, ScalarType};
use vicinal_types::frozen::{list, optional, quoted};

pub(super) fn spell_names(mut columns: Vec<&str>, renames: &[(String, String)]) -> String {
    columns.sort_unstable();
    let renames = renames.iter().map(|(from, to)| format!("({}, {})", quoted(from), quoted(to)));
    format!("{} {}", list(columns.into_iter().map(quoted)), list(renames))
}

/// The state file has a hash of this, so its spelling stays as it is.
pub(super) fn shape(described: &Described) -> String {
    let spec = CollectionSpec::of_description(described);
    let names = list(spec.column_names().into_iter().map(quoted));
    let columns = described.spec.iter().flat_map(|spec| &spec.columns);
    let types = columns.map(|column| optional(vicinal_client::scalar_type(column).map(spell_type)));
    format!("{} {names} {}", described.collection_id, list(types))
}

fn spell_type(scalar: ScalarType) -> String {
    let name = match scalar {
        ScalarType::Bool => "Bool",
        ScalarType::Int8 => "Int8",
        ScalarType::Int16 => "Int16",
        ScalarType::Int32 => "Int32",
        ScalarType::Int64 => "Int64",
        ScalarType::Float32 => "Float32",
        ScalarType::Float64 => "Float64",
        ScalarType::String => "String",
        ScalarType::Timestamp => "Timestamp",
        ScalarType::Json => "Json",
        ScalarType::Array(item) => return format!("Array({})", spell_type(item.scalar())),
    };
    name.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_client::proto;

    #[test]
    fn the_shape_of_a_collection_keeps_its_spelling() {
        let column = |number: i32| proto::ScalarColumn {
            name: format!("c{number}"),
            r#type: number,
            is_array: number == 4,
            ..Default::default()
        };
        let spec =
            proto::CollectionSpec { columns: (1..=10).map(column).collect(), ..Default::default() };
        let described = Described { collection_id: 7, spec: Some(spec), ..Default::default() };
        let expected = [
            r#"7 ["c1", "c2", "c3", "c4", "c5", "c6", "c7", "c8", "c9", "c10"]"#,
            "[Some(Bool), Some(Int64), Some(Float64), Some(Array(String)), Some(Timestamp),",
            "Some(Json), Some(Int8), Some(Int16), Some(Int32), Some(Float32)]",
        ];
        assert_eq!(shape(&described), expected.join(" "));
    }

    #[test]
    fn the_names_of_a_shape_keep_their_spelling() {
        let renames = [("Größe".to_owned(), "size".to_owned())];
        assert_eq!(
            spell_names(vec!["v", "size"], &renames),
            r#"["size", "v"] [("Größe", "size")]"#
        );
    }
}
