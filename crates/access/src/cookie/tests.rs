//! Which cookies count.

use super::*;
use crate::key::Key;
use std::sync::Arc;

const HOUR_US: u64 = 3_600_000_000;

fn new_key() -> Key {
    Key::generate("app", 0).expect("a key").0
}

fn sign_in(key: &Key, signer: &CookieKey, now_us: u64) -> String {
    let caller = Caller::Key(Arc::new(key.clone()));
    cookie_of(&caller, signer, now_us).expect("a cookie").expose().to_owned()
}

fn counts(text: &str, key: &Key, secrets: &SessionSecrets, now_us: u64) -> bool {
    let caller = Caller::Key(Arc::new(key.clone()));
    let keys = Vec::from_iter(secrets.keys());
    Cookie::parse(text).is_some_and(|cookie| cookie.verify(caller, &keys, now_us).is_ok())
}

#[test]
fn cookie_ends_with_its_time_its_key_or_any_changed_byte() {
    let key = new_key();
    let mut secrets = SessionSecrets::default();
    let text = sign_in(&key, &secrets.renew(0).unwrap(), 5);
    let end_us = 5 + 12 * HOUR_US;
    assert!(counts(&text, &key, &secrets, end_us - 1) && !counts(&text, &key, &secrets, end_us));
    for at in 0..text.len() {
        let other = if &text[at..=at] == "7" { "8" } else { "7" };
        let changed = format!("{}{other}{}", &text[..at], &text[at + 1..]);
        assert!(!counts(&changed, &key, &secrets, 6), "{at}");
    }
    let mut rotated = key.clone();
    rotated.rotate(Some(u64::MAX)).expect("a new secret");
    let mut expired = key;
    expired.expires_us = Some(6);
    assert!(!counts(&text, &rotated, &secrets, 6) && !counts(&text, &expired, &secrets, 6));
}

#[test]
fn neither_the_stored_hash_nor_another_cluster_nor_a_later_end_makes_a_cookie() {
    let key = new_key();
    let mut secrets = SessionSecrets::default();
    let own = secrets.renew(0).unwrap();
    let foreign = SessionSecrets::default().renew(0).unwrap();
    assert!(!counts(&sign_in(&key, &CookieKey::StoredHash, 5), &key, &secrets, 6));
    assert!(!counts(&sign_in(&key, &foreign, 5), &key, &secrets, 6));
    assert!(counts(&sign_in(&key, &own, SLACK_US), &key, &secrets, 0));
    assert!(!counts(&sign_in(&key, &own, SLACK_US + 1), &key, &secrets, 0));
}

#[test]
fn a_secret_signs_for_a_day_and_its_cookies_outlive_its_renewal() {
    let key = new_key();
    let mut secrets = SessionSecrets::default();
    secrets.renew(0).unwrap();
    let last_us = 24 * HOUR_US - 1;
    let text = sign_in(&key, &secrets.signing_key(last_us).expect("within the day"), last_us);
    assert!(secrets.signing_key(last_us + 1).is_none());
    secrets.renew(last_us + 1).unwrap();
    let stored = SessionSecrets::decode(&secrets.encode()).unwrap();
    assert!(counts(&text, &key, &stored, 35 * HOUR_US));
}

#[test]
fn the_secret_of_an_old_disk_is_worthless_although_it_was_not_renewed() {
    let key = new_key();
    let mut secrets = SessionSecrets::default();
    secrets.renew(0).unwrap();
    let now_us = 36 * HOUR_US;
    let copied = secrets.encode().replace(r#""made_us":0"#, &format!(r#""made_us":{now_us}"#));
    let copied = SessionSecrets::decode(&copied).unwrap();
    let text = sign_in(&key, &copied.signing_key(now_us).expect("a key"), now_us);
    assert!(counts(&text, &key, &copied, now_us) && !counts(&text, &key, &secrets, now_us));
}
