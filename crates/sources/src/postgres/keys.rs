//! From a primary key to the id and the tenant of a row, and back.

use super::columns::{Column, Wire};
use super::encoding::escaped;

/// The name of the field that has the ids, if no single column does.
pub const JOINED_ID: &str = "(primary key)";

/// The types whose values are ids as they are.
const ID_TYPES: [&str; 8] = ["int2", "int4", "int8", "text", "varchar", "bpchar", "citext", "uuid"];

/// What names a row, as text.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key {
    /// Its id.
    pub id: String,
    /// Its tenant, if that is a part of the primary key.
    pub tenant: Option<String>,
}

/// Where the shard key stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tenancy {
    /// There is none.
    None,
    /// In the primary key, beside the id.
    InKey,
    /// The id alone names a row, which may move to another tenant.
    Outside,
}

/// A primary key.
#[derive(Clone)]
pub struct Keys {
    /// Where the shard key stands.
    pub tenancy: Tenancy,
    /// In the order of its index.
    pub(super) parts: Vec<Part>,
}

#[derive(Clone)]
pub(super) struct Part {
    pub(super) number: i16,
    pub(super) name: String,
    pub(super) quoted: String,
    /// The type that a text is cast to.
    pub(super) cast: String,
    base: String,
    is_tenant: bool,
}

impl Keys {
    /// `tenant` is the column of the shard key.
    pub(super) fn new(primary: &[&Column], tenant: Option<&Column>) -> Self {
        let parts = Vec::from_iter(primary.iter().map(|column| Part {
            number: column.number,
            name: column.name.clone(),
            quoted: column.quoted.clone(),
            cast: match column.wire == Wire::Int {
                true => "int8".to_owned(),
                false => {
                    column.spelled.clone() + if column.base.ends_with("[]") { "[]" } else { "" }
                }
            },
            base: column.base.clone(),
            is_tenant: primary.len() > 1 && tenant.is_some_and(|tenant| tenant.name == column.name),
        }));
        let tenancy = match tenant {
            None => Tenancy::None,
            Some(_) if parts.iter().any(|part| part.is_tenant) => Tenancy::InKey,
            Some(_) => Tenancy::Outside,
        };
        Self { tenancy, parts }
    }

    /// Whether the ids are integers.
    pub fn has_integer_ids(&self) -> bool {
        self.plain_id().is_some_and(|part| part.cast == "int8")
    }

    /// Whether no column has the ids as they are.
    pub fn is_joined(&self) -> bool {
        self.plain_id().is_none()
    }

    /// Whether a column is one of its parts.
    pub fn has(&self, column: &Column) -> bool {
        self.parts.iter().any(|part| part.number == column.number)
    }

    pub(super) fn plain_id(&self) -> Option<&Part> {
        self.only_id().filter(|part| ID_TYPES.contains(&&*part.base))
    }

    fn only_id(&self) -> Option<&Part> {
        self.id_parts().next().filter(|_| self.id_parts().count() == 1)
    }

    fn id_parts(&self) -> impl Iterator<Item = &Part> {
        self.parts.iter().filter(|part| !part.is_tenant)
    }

    /// The expression whose value is the id that [`key`](Self::key) makes.
    pub(super) fn id_expression(&self) -> String {
        let quoted = |part: &Part| {
            format!(
                r#"replace(replace({} COLLATE "C", E'\\', E'\\\\'), '/', E'\\/')"#,
                part.printed()
            )
        };
        let joined = || Vec::from_iter(self.id_parts().map(quoted)).join(" || '/' || ");
        self.only_id().map_or_else(joined, Part::printed)
    }

    /// The key of the row with these parts, as Postgres prints them.
    pub(super) fn key<T: AsRef<str>>(&self, values: impl IntoIterator<Item = T>) -> Key {
        let is_single = self.only_id().is_some();
        let mut key = Key { id: String::new(), tenant: None };
        let mut separator = "";
        for (part, value) in self.parts.iter().zip(values) {
            let value = value.as_ref();
            let blank = if escaped(value).is_some() { "20" } else { " " };
            let value = if part.base == "bpchar" { value.trim_end_matches(blank) } else { value };
            if part.is_tenant {
                key.tenant = Some(value.to_owned());
            } else if is_single {
                key.id += value;
            } else {
                key.id += std::mem::replace(&mut separator, "/");
                key.id += &value.replace('\\', r"\\").replace('/', r"\/");
            }
        }
        key
    }

    /// The parts of a key. None if no row can have it: a collection may have rows from elsewhere.
    pub(super) fn values(&self, key: &Key) -> Option<Vec<String>> {
        let of_id = if self.only_id().is_some() { vec![key.id.clone()] } else { split(&key.id) };
        let mut of_id = of_id.into_iter();
        let value = |part: &Part| {
            let value = if part.is_tenant { key.tenant.clone() } else { of_id.next() };
            value.filter(|value| part.may_hold(value))
        };
        let values = self.parts.iter().map(value).collect::<Option<_>>()?;
        of_id.next().is_none().then_some(values)
    }

    /// One expression for each part and its number from 1, with commas between them.
    pub(super) fn list(&self, spell: impl Fn(&Part, usize) -> String) -> String {
        Vec::from_iter(self.parts.iter().zip(1..).map(|(part, number)| spell(part, number)))
            .join(", ")
    }
}

impl Part {
    /// The expression for its text. A cast would spell booleans and addresses otherwise than the log.
    pub(super) fn printed(&self) -> String {
        match ID_TYPES.contains(&&*self.base) {
            true => format!("{}::text", self.quoted),
            false => format!("concat({})", self.quoted),
        }
    }

    fn may_hold(&self, value: &str) -> bool {
        if self.base == "uuid" {
            let is_hex = value.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit());
            return is_hex && value.split('-').map(str::len).eq([8, 4, 4, 4, 12]);
        }
        let is_text = !value.contains('\0') || escaped(value).is_some();
        is_text && (self.cast != "int8" || value.parse::<i64>().is_ok())
    }
}

impl std::fmt::Display for Key {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let shown = |text: &str| text.replace('\0', r"\x");
        write!(f, "id {:.200}", shown(&self.id))?;
        self.tenant.iter().try_for_each(|tenant| write!(f, " of tenant {:.200}", shown(tenant)))
    }
}

fn split(id: &str) -> Vec<String> {
    let mut parts = Vec::new();
    let mut part = String::new();
    let mut letters = id.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '/' => parts.push(std::mem::take(&mut part)),
            '\\' => part.extend(letters.next()),
            _ => part.push(letter),
        }
    }
    parts.push(part);
    parts
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use vicinal_types::ScalarType;

    /// Each column is named after its type.
    pub(in crate::postgres) fn keys(types: &[&str], tenant: Option<usize>) -> Keys {
        let columns = Vec::from_iter(types.iter().map(|base| Column {
            base: (*base).to_owned(),
            wire: if *base == "int8" { Wire::Int } else { Wire::Text },
            ..Column::absent(base, ScalarType::String)
        }));
        Keys::new(&Vec::from_iter(&columns), tenant.map(|at| &columns[at]))
    }

    #[test]
    fn the_parts_of_a_key_come_back_from_its_id() {
        let all = keys(&["text", "int8", "varchar"], Some(1));
        let texts = ["", "/", "\\", "a/b", "\\/", "/\\", "ü "];
        for parts in texts.iter().flat_map(|first| texts.map(|last| [*first, "7", last])) {
            assert_eq!(all.values(&all.key(parts)).unwrap(), parts);
        }
        assert_eq!(all.key(["a/b", "7", "c"]).to_string(), r"id a\/b/c of tenant 7");
        assert_eq!(keys(&["bpchar"], None).key(["a/b  "]).id, "a/b");
    }

    #[test]
    fn a_foreign_id_has_no_parts() {
        let all = keys(&["int8", "text"], None);
        for id in ["1", "x/y", "1/2/3", "1/\0"] {
            assert_eq!(all.values(&Key { id: id.to_owned(), tenant: None }), None, "{id}");
        }
    }
}
