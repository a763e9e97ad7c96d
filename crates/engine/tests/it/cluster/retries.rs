//! The ids of changes while nodes of earlier releases take part.

use super::rig::Cluster;
use vicinal_engine::{Applicant, Contact};
use vicinal_types::RequestId;

#[test]
fn issue_90_a_change_has_its_plain_id_while_a_node_knows_no_other() {
    let cluster = Cluster::of(1);
    let engine = cluster.any();
    engine.hold_level(14).expect("nothing needs more");
    let id = |number: u8| RequestId([number; 16]);
    let chosen = |plain: u8| engine.id_of_change(id(plain), |_| id(plain + 100));
    let admit = |level: u8| {
        let applicant = Applicant::new([level; 16], Contact::default());
        engine.admit(Applicant { level: level.into(), ..applicant }).expect("a number");
    };
    engine.create_database("plain", None, Some(id(1))).expect("a database");
    engine.create_database("bound", None, Some(id(102))).expect("a database");
    admit(15);
    assert_eq!([1, 2, 3].map(chosen), [1, 102, 103].map(id));
    admit(14);
    assert_eq!([1, 2, 3].map(chosen), [1, 102, 3].map(id));
}
