//! Keys in the database's own encoding, which may have no form in UTF-8.
//!
//! Postgres fails a whole statement or stream at a byte that it cannot convert. So such keys are read as
//! bytes, and converted here. A text that has no UTF-8 form is held as a NUL and its bytes in hex. No
//! text of Postgres has a NUL.

use super::connection::{Answer, Postgres};
use tokio_postgres::types::Type;

/// With this setting, Postgres converts nothing that it sends.
pub(super) const UNCONVERTED: &str = "client_encoding = 'SQL_ASCII'";

const CONVERT: &str = "
    SELECT convert(bytes, getdatabaseencoding(), 'UTF8') FROM unnest($1) WITH ORDINALITY AS given (bytes, at) ORDER BY at";

/// Whether it is of the class of errors about values.
pub(super) fn is_of_a_value(error: &tokio_postgres::Error) -> bool {
    error.code().is_some_and(|state| state.code().starts_with("22"))
}

/// The expression for the bytes that the database has for a text.
pub(super) fn bytes_of(text: &str) -> String {
    format!("convert_to({text}, getdatabaseencoding())")
}

/// The expression for a text whose bytes are given in hex. The subquery keeps the collation of the
/// encoding's name from deciding a comparison.
pub(super) fn text_of(hex: &str) -> String {
    format!(
        r#"(SELECT convert_from(decode({hex}, 'hex'), getdatabaseencoding()) COLLATE "default")"#
    )
}

/// The hex of a text that has no UTF-8 form.
pub(super) fn escaped(text: &str) -> Option<&str> {
    let is_hex = |hex: &&str| {
        hex.len().is_multiple_of(2) && hex.bytes().all(|digit| digit.is_ascii_hexdigit())
    };
    text.strip_prefix('\0').filter(|hex| !hex.is_empty()).filter(is_hex)
}

/// The texts that the database means by some bytes.
pub(super) fn texts(session: &Postgres, all: &[Vec<u8>]) -> Answer<Vec<String>> {
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap_or_else(|_| escape(bytes));
    // Each encoding of a server contains ASCII.
    if all.iter().all(|bytes| bytes.is_ascii()) {
        return Ok(all.iter().map(|bytes| text(bytes)).collect());
    }
    let converted = session.transaction(async |client| {
        client.query_typed(CONVERT, &[(&all, Type::BYTEA_ARRAY)]).await
    });
    match (converted, all) {
        (Ok(rows), _) => Ok(rows.iter().map(|row| text(row.get(0))).collect()),
        (Err(error), _) if !is_of_a_value(&error) => Err(error),
        (Err(_), [bytes]) => Ok(vec![escape(bytes)]),
        (Err(_), _) => {
            let (first, second) = all.split_at(all.len() / 2);
            Ok([texts(session, first)?, texts(session, second)?].concat())
        }
    }
}

fn escape(bytes: &[u8]) -> String {
    bytes.iter().fold("\0".to_owned(), |text, byte| text + &format!("{byte:02x}"))
}
