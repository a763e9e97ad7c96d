//! The JSON of receipts, as released nodes send it.

use super::{Receipt, Reception};
use crate::released_texts::check;

#[test]
fn receipts_keep_their_json() {
    check::<Receipt>(&[r#"{"reception":"accepted","time":{"micros":1000,"is_confirmed":true}}"#]);
    check::<Reception>(&[
        r#""accepted""#,
        r#""later""#,
        r#"{"second":"a.test:2"}"#,
        r#"{"outdated":"its log ends at 11"}"#,
    ]);
}
