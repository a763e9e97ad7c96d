//! Milvus' rules for names.

use crate::failure::{Code, Failure, Outcome};

/// Bytes of any name.
const NAME_BYTES_MAX: usize = 255;

/// Milvus' codes for the wrong name of a database and of a field.
const DATABASE_NAME: Code = Code::Other(802);
const FIELD_NAME: Code = Code::Other(1701);

/// Words of filters, which no field may be called.
const KEYWORDS: &str = "like and or not in exists text_match phrase_match random_sample
    json_contains json_contains_all json_contains_any array_contains array_contains_all
    array_contains_any array_length true false True False";

enum Flaw {
    Empty,
    Long,
    First,
    Letter,
}

/// Whether it matches `[A-Za-z_][A-Za-z0-9_]*`, and is short enough.
pub(crate) fn is_plain(name: &str) -> bool {
    flaw(name).is_none()
}

pub(crate) fn check_collection(name: &str) -> Outcome<()> {
    check_of_collection("name", name)
}

pub(crate) fn check_alias(name: &str) -> Outcome<()> {
    check_of_collection("alias", name)
}

pub(crate) fn check_database(name: &str) -> Outcome<()> {
    let what = match flaw(name) {
        None => return Ok(()),
        Some(Flaw::Empty) => "database name couldn't be empty".to_owned(),
        Some(flaw) => sentence(&flaw, "database name"),
    };
    Err(Failure::new(DATABASE_NAME, format!("{what}: invalid database name[database={name}]")))
}

pub(crate) fn check_field(name: &str) -> Outcome<()> {
    let is_keyword = |word: &str| word == name || word.to_ascii_uppercase() == name;
    let what = match flaw(name) {
        None if KEYWORDS.split_whitespace().any(is_keyword) => {
            format!("{name} is keyword in milvus")
        }
        None => return Ok(()),
        Some(Flaw::Empty) => "field name should not be empty".to_owned(),
        Some(Flaw::Letter) => {
            "Field name can only contain numbers, letters, and underscores".into()
        }
        Some(flaw) => sentence(&flaw, "field name").replacen("the", "The", 1),
    };
    let reason = format!("Invalid field name: {name}. {what}.: field name invalid[field={name}]");
    Err(Failure::new(FIELD_NAME, reason))
}

/// A partition's name may also start with a digit, and hold `-`.
pub(crate) fn check_partition(name: &str) -> Outcome<()> {
    let name = name.trim();
    let what = if name.is_empty() {
        "Partition name should not be empty".to_owned()
    } else if name.len() > NAME_BYTES_MAX {
        sentence(&Flaw::Long, "partition name").replacen("the", "The", 1)
    } else if !name.starts_with(is_letter) {
        sentence(&Flaw::First, "partition name").replacen("the", "The", 1)
    } else if !name.chars().all(|letter| is_letter(letter) || letter == '-') {
        sentence(&Flaw::Letter, "Partition name")
    } else {
        return Ok(());
    };
    Err(Failure::invalid(format!("Invalid partition name: {name}. {what}.")))
}

/// An empty name stands for the default. That of an index on a JSON path ends with the path.
pub(crate) fn check_index(name: &str) -> Outcome<()> {
    let plain: String = name.chars().filter(|letter| !matches!(letter, '[' | ']')).collect();
    let what = match flaw(&plain) {
        None | Some(Flaw::Empty) => return Ok(()),
        Some(Flaw::Letter) => {
            "Index name can only contain numbers, letters, and underscores".into()
        }
        Some(flaw) => sentence(&flaw, "index name").replacen("the", "The", 1),
    };
    Err(Failure::invalid(format!("Invalid index name: {name}. {what}.")))
}

fn check_of_collection(kind: &str, name: &str) -> Outcome<()> {
    Err(Failure::invalid(match flaw(name) {
        None => return Ok(()),
        Some(Flaw::Empty) => format!("collection {kind} should not be empty"),
        Some(flaw) => {
            let what = sentence(&flaw, &format!("collection {kind}"));
            format!("Invalid collection {kind}: {name}. {what}")
        }
    }))
}

fn is_letter(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}

fn flaw(name: &str) -> Option<Flaw> {
    match name.chars().next() {
        None => Some(Flaw::Empty),
        Some(_) if name.len() > NAME_BYTES_MAX => Some(Flaw::Long),
        Some(first) if !is_letter(first) || first.is_ascii_digit() => Some(Flaw::First),
        Some(_) => (!name.chars().all(is_letter)).then_some(Flaw::Letter),
    }
}

fn sentence(flaw: &Flaw, thing: &str) -> String {
    match flaw {
        Flaw::Empty => format!("{thing} should not be empty"),
        Flaw::Long => {
            format!("the length of a {thing} must be less than {NAME_BYTES_MAX} characters")
        }
        Flaw::First => format!("the first character of a {thing} must be an underscore or letter"),
        Flaw::Letter => format!("{thing} can only contain numbers, letters and underscores"),
    }
}
