//! Remembered passwords and the throttle, together.

use std::sync::Arc;
use std::time::Duration;
use vicinal_access::{PasswordHash, PasswordMemo, Passwords, Refusal, SignIn};
use vicinal_types::TestClock;

#[test]
fn a_throttled_address_learns_nothing_and_signed_in_connections_go_on() {
    let clock = Arc::new(TestClock::default());
    let passwords = Passwords::new(clock.clone()).unwrap();
    let hash = Some(PasswordHash::new(&"right password".to_owned().into()).unwrap());
    let attempt = |text: &str| SignIn {
        address: [127, 0, 0, 1].into(),
        hash: hash.clone(),
        password: text.to_owned().into(),
    };
    let (right, wrong) = (attempt("right password"), attempt("wrong password"));
    let (old, new) = (PasswordMemo::default(), PasswordMemo::default());
    assert_eq!(passwords.check(&right, &old), Ok(()));
    let unknown = SignIn { hash: None, ..attempt("right password") };
    for failing in [&wrong, &unknown].repeat(5) {
        assert_eq!(passwords.check(failing, &new), Err(Refusal::Password));
    }
    let throttled = Err(Refusal::Throttled(Duration::from_secs(1)));
    assert_eq!(passwords.check(&right, &new), throttled);
    assert_eq!(passwords.check_quickly(&right, &new), Some(throttled));
    assert_eq!(passwords.check_quickly(&right, &old), Some(Ok(())));
    assert_eq!(passwords.check_quickly(&wrong, &old), Some(throttled));
    assert_eq!(
        passwords.check_quickly(&right, &old),
        Some(throttled),
        "one guess empties the memo"
    );
    clock.advance(Duration::from_secs(1));
    assert_eq!(passwords.check(&right, &new), Ok(()));
    clock.advance(Duration::from_secs(300));
    assert_eq!(passwords.check_quickly(&right, &new), None);
}
