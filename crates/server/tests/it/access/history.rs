//! Who may reach a drop, and what the audit log says of erasures and restores.

use super::{Guarded, audit, on};
use crate::json::Web;
use serde_json::{Value, json};
use std::sync::Arc;
use vicinal_client::proto::Right;
use vicinal_types::SystemClock;

/// Makes the collection `crm` with a row of the tenant `acme`.
async fn fill(admin: &Web, database: &str) {
    let declaration = json!({
        "vectors": [{ "name": "v", "dimension": 1, "metric": "l2" }],
        "columns": [{ "name": "org", "type": "string" }],
        "shard_key": "org",
    });
    admin.declare(&format!("crm?database={database}"), declaration).await;
    let rows = json!({ "rows": [{ "id": 1, "org": "acme", "v": [1] }] });
    admin.ok(&format!("crm/insert?database={database}"), rows).await;
}

/// Drops `trial/crm` with its database, and then another of the same names.
pub(super) async fn drop_two_trials(admin: &Web) {
    for is_first in [true, false] {
        fill(admin, "trial").await;
        admin.send("DELETE /v1/collections/crm?database=trial", "").await.ok();
        if is_first {
            admin.rpc("Collections/DropDatabase", json!({ "database": "trial" })).await.ok();
        }
    }
}

/// The ids of the drops in `trial`, the latest first.
pub(super) async fn drops(caller: &Web) -> Vec<Value> {
    let history = caller.rpc("History/DescribeHistory", json!({ "database": "trial" })).await.ok();
    history["drops"].as_array().into_iter().flatten().map(|drop| drop["id"].clone()).collect()
}

#[tokio::test]
async fn the_drops_of_a_dropped_database_belong_to_the_admins_of_everything() {
    let it = Guarded::start(Arc::new(SystemClock), |_| ()).await;
    let admin = it.web("boss", on(Right::Admin, "*")).await;
    drop_two_trials(&admin).await;
    let customer = it.web("customer", on(Right::Admin, "trial/*")).await;
    let [own, orphan] = <[Value; 2]>::try_from(drops(&admin).await).unwrap();
    assert_eq!(drops(&customer).await, [own]);
    let undrop = json!({ "database": "trial", "collection": "crm", "dropId": orphan });
    customer.rpc("History/CloneCollection", undrop.clone()).await.fails(404, "no such drop");

    let latest = json!({ "database": "trial", "collection": "crm", "dropped": true });
    let erased = customer.rpc("History/Erase", latest.clone()).await.ok();
    assert!(
        erased["drops"] == "1" && erased["warnings"].to_string().contains("earlier database"),
        "{erased}"
    );
    customer.rpc("History/Erase", latest.clone()).await.fails(403, "`admin` on `*`");
    customer.rpc("History/CloneCollection", latest).await.fails(404, "no such drop");
    assert_eq!(admin.rpc("History/CloneCollection", undrop).await.ok()["rows"], "1");
}

#[tokio::test]
async fn the_audit_log_names_all_that_history_and_snapshots_act_on() {
    let it = Guarded::start(Arc::new(SystemClock), |_| ()).await;
    let admin = it.web("boss", on(Right::Admin, "*")).await;
    fill(&admin, "default").await;
    let created =
        admin.rpc("Snapshots/CreateSnapshot", json!({ "collections": ["crm"] })).await.last();
    let id = created["snapshot"]["id"].as_str().unwrap();
    let key = json!({ "stringValue": "acme" });
    for (rpc, request) in [
        ("History/Undo", json!({ "collection": "crm", "sinceUs": "1000000000000000", "key": key })),
        ("History/Erase", json!({ "collection": "crm", "key": key })),
        ("History/CloneCollection", json!({ "collection": "crm", "into": "b" })),
        (
            "Snapshots/RestoreTenant",
            json!({ "snapshot": id, "collection": "crm", "intoCollection": "b", "key": "acme" }),
        ),
        ("Snapshots/RestoreSnapshot", json!({ "snapshot": id, "intoDatabase": "copy" })),
        ("Snapshots/DeleteSnapshot", json!({ "snapshot": id })),
    ] {
        admin.rpc(rpc, request).await.last();
    }
    let lines = audit::lines(&it.server.directory.path().join("data/audit"));
    let lines =
        lines[lines.len() - 7..].iter().map(|line| line.replace(id, "ID").replace('\\', ""));
    assert_eq!(
        Vec::from_iter(lines),
        [
            "key:boss Snapshots.CreateSnapshot OK default/* snapshot ID, default/crm",
            "key:boss History.Undo OK default/crm tenant acme, since_us 1000000000000000 1",
            "key:boss History.Erase OK default/crm tenant acme",
            "key:boss History.CloneCollection OK default/crm into default/b 0",
            "key:boss Snapshots.RestoreTenant OK snapshot ID, default/crm into default/b, tenant acme 1",
            "key:boss Snapshots.RestoreSnapshot OK snapshot ID, default/crm into copy/crm",
            "key:boss Snapshots.DeleteSnapshot OK snapshot ID, default/crm",
        ]
    );
}

#[tokio::test]
async fn the_audit_log_names_what_a_reader_meant_to_erase_90() {
    let it = Guarded::start(Arc::new(SystemClock), |_| ()).await;
    let key = it.key("plain", &[on(Right::Read, "*")]).await;
    it.with_key(&key).await.collection("docs").erase().await.unwrap_err();
    let request = json!({ "database": "trial", "collection": "crm" });
    it.server.web().key(&key).rpc("History/Erase", request).await.fails(403, "manage");
    // A change is answered only when all earlier lines are written.
    it.admin.drop_key("plain").await.unwrap();
    let lines = audit::lines(&it.server.directory.path().join("data/audit"));
    for object in ["default/docs", "trial/crm"] {
        let line = format!("key:plain History.Erase PERMISSION_DENIED {object}");
        assert!(lines.contains(&line), "{lines:?}");
    }
}
