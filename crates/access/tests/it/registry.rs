//! Users, keys, roles and their stored form.

use std::sync::Arc;
use vicinal_access::{Grant, Key, Object, Principal, Registry, Right, RowRule, Scope, Topic, User};
use vicinal_types::{Error, Result};

/// Records as version 0.8.0 stores them. They never change.
const STORED: [&str; 3] = [
    r#"{"role":{"name":"tenant","grants":[{"right":"write","scope":"shop/*","rows":{"grammar":null,"text":"tenant = {claim_tenant}"}}]}}"#,
    r#"{"user":{"name":"ada","profile":{"roles":["admin"],"claims":{}},"password_hash":null,"certificate_names":["ada.test"]}}"#,
    r#"{"key":{"name":"acme","profile":{"roles":["tenant"],"claims":{"tenant":{"text":"a' or 'b"}}},"limits":{"cpu_share":0.5},"created_us":1,"expires_us":100,"id":"0123456789ab","sha256":[181,38,184,175,7,10,243,142,90,236,191,223,50,130,58,254,175,205,212,50,64,124,27,52,247,64,105,245,176,177,161,198],"previous":null}}"#,
];
const STORED_KEY: &str = "vk_0123456789ab_example";

fn stored() -> Registry {
    Registry::read(STORED).expect("the records of 0.8.0")
}

fn grant(right: Right, scope: &str, rows: Option<&str>) -> Grant {
    let rows = rows.map(|text| RowRule::parse(text).expect("a rule"));
    Grant { right, scope: scope.parse().expect("a scope"), rows, has_history: false }
}

#[track_caller]
fn says<T>(outcome: Result<T, impl Into<Error>>, expected: &str) {
    let error = outcome.err().expect(expected).into().to_string();
    assert!(error.contains(expected), "{error}");
}

#[test]
fn stored_records_are_read_and_written_unchanged() {
    let mut registry = stored();
    registry.put_key(Key::clone(registry.key("acme").unwrap())).unwrap();
    registry.put_user(User::clone(registry.user("ada").unwrap())).unwrap();
    registry
        .grant("tenant", grant(Right::Write, "shop/*", Some("tenant = {claim_tenant}")))
        .unwrap();
    let edits = registry.take_edits();
    assert_eq!(
        ["role/tenant", "user/ada", "key/acme"].map(|name| edits[name].as_deref()),
        STORED.map(Some)
    );
    let later = STORED[1].replace(r#""name""#, r#""is_locked":true,"name""#);
    says(Registry::read([later.as_str()]), "start the version that wrote it");
}

#[test]
fn grants_add_up_and_a_missing_claim_grants_nothing() {
    let mut registry = stored();
    registry.grant("tenant", grant(Right::Read, "shop/docs", Some("is_public"))).unwrap();
    registry.grant("tenant", grant(Right::Read, "shop/prices", None)).unwrap();
    registry.grant("tenant", grant(Right::Read, "docs", Some("team != {claim_team}"))).unwrap();
    let principal =
        Principal::new(registry.caller_of_key(STORED_KEY, 0).unwrap(), Arc::new(registry));
    let rows = |right, database, name| {
        let rule = principal.rows(right, Object::Collection(database, name));
        rule.map(|rule| rule.map_or("all".to_owned(), |rule| rule.expression.to_string()))
    };
    assert_eq!(rows(Right::Read, "shop", "docs").unwrap(), "tenant = {claim_tenant} or is_public");
    assert_eq!(rows(Right::Write, "shop", "docs").unwrap(), "tenant = {claim_tenant}");
    assert_eq!(rows(Right::Read, "shop", "prices").unwrap(), "all");
    says(rows(Right::Manage, "shop", "docs"), "lacks the right `manage` on `shop/docs`");
    says(rows(Right::Read, "shop2", "docs"), "lacks the right");
    says(rows(Right::Read, "", "docs"), "needs the claim `team`");
}

#[test]
fn a_key_ends_by_rotation_expiry_and_drop() {
    let mut registry = stored();
    let mut key = Key::clone(registry.key("acme").unwrap());
    let new = key.rotate(Some(50)).unwrap();
    registry.put_key(key).unwrap();
    assert!(registry.caller_of_key(STORED_KEY, 49).is_ok());
    says(registry.caller_of_key(STORED_KEY, 50), "was rotated");
    let caller = registry.caller_of_key(new.expose(), 99).unwrap();
    says(registry.caller_of_key(new.expose(), 100), "has expired");
    for end in 0..new.expose().len() {
        says(registry.caller_of_key(&new.expose()[..end], 0), "mistyped");
    }
    registry.drop_key("acme").unwrap();
    says(registry.caller_of_key(new.expose(), 0), "is not known");
    assert!(registry.current(&caller).is_none());
    assert_eq!(format!("{new:?}"), "…");
}

#[test]
fn wrong_changes_are_refused_and_change_nothing() {
    let mut registry = stored();
    let ada = User::clone(registry.user("ada").unwrap());
    says(registry.add_user(ada.clone()), "exists");
    says(
        registry.add_user(User { name: "bob@example.com".into(), ..ada }),
        "belongs to user `ada`",
    );
    says(registry.add_user(User { name: "bob".into(), ..User::default() }), "needs a password");
    says(registry.drop_role("tenant"), "key `acme` has the role");
    says(registry.drop_role("admin"), "built in");
    says(registry.drop_key(STORED_KEY), "not the key itself");
    says(registry.grant("x", grant(Right::Manage, "*", Some("true"))), "read or write");
    says(registry.revoke("tenant", Right::Read, &Scope::Everything), "has no grant");
    says(RowRule::parse("a = {tenant}"), "{claim_tenant}");
    for scope in ["", "*/docs", "a/b/c", "doc*"] {
        says(scope.parse::<Scope>(), "a scope is");
    }
    for share in [f64::NAN, -1.0, 1.5] {
        let mut key = Key::clone(registry.key("acme").unwrap());
        key.limits.cpu_share = Some(share);
        says(registry.put_key(key), "cpu_share");
    }
    assert!(registry.take_edits().is_empty());
}

#[test]
fn a_claim_in_quotes_is_refused_unless_it_is_stored() {
    for rule in ["a = '{claim_a}'", "b or a like \"{claim_a}%\"", "a in ['x', '{claim_a}']"] {
        says(RowRule::parse(rule), "plain text");
    }
    Registry::read([STORED[0].replace("{claim_tenant}", "'{claim_tenant}'").as_str()]).unwrap();
}

#[test]
fn a_user_who_cannot_sign_in_is_no_admin() {
    let mut registry = stored();
    let ada = User::clone(registry.user("ada").unwrap());
    registry.put_user(User { certificate_names: Vec::new(), ..ada }).unwrap();
    says(registry.caller_of_certificate(&["ada.test".into()]), "names no user");
    assert!(!registry.has_admin(0));
}

#[test]
fn notes_are_stored_and_go_with_their_user_or_role() {
    let mut registry = stored();
    registry.add_role("empty").unwrap();
    says(registry.add_role("empty"), "role `empty` exists");
    let topics = [Topic::User("ada"), Topic::Role("empty"), Topic::Other("empty")];
    for topic in topics {
        registry.set_note(topic, Some("text".to_owned())).unwrap();
    }
    says(registry.set_note(topics[0], Some("a".repeat(70_000))), "the limit is 65536");
    let edits = registry.take_edits();
    let note = r#"{"note":{"topic":"user/ada","text":"text"}}"#;
    assert_eq!(edits["note/user/ada"].as_deref(), Some(note));

    let mut read =
        Registry::read(edits.values().flatten().map(String::as_str).chain(STORED)).unwrap();
    assert_eq!(topics.map(|topic| read.note(topic)), [Some("text"); 3]);
    read.drop_user("ada").unwrap();
    read.drop_role("empty").unwrap();
    assert_eq!(topics.map(|topic| read.note(topic)), [None, None, Some("text")]);
    assert_eq!(read.other_topics().collect::<Vec<_>>(), ["empty"]);
    assert_eq!(read.take_edits()["note/role/empty"], None);
}

/// The catalogue finds the mark by this spelling.
#[test]
fn a_stored_rule_says_whether_it_is_extended() {
    let stored = |text| {
        let rule = vicinal_access::RowRule::parse(text).expect("a rule");
        serde_json::to_string(&rule).expect("JSON")
    };
    assert_eq!(stored("a = 1"), r#"{"grammar":null,"text":"a = 1"}"#);
    assert_eq!(stored("a = [1]"), r#"{"grammar":null,"text":"a = [1]","is_extended":true}"#);
    let expected = r#"{"grammar":null,"text":"abs(a) = 1","has_second_extension":true}"#;
    assert_eq!(stored("abs(a) = 1"), expected);
}
