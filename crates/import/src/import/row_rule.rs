//! Imports by a caller who sees only some rows of the collection.

use super::options::Numbering;
use vicinal_access::{Object, Scope};
use vicinal_client::{Client, Code, Error, proto};
use vicinal_terminal::connection::Target;
use vicinal_terminal::failure::Failure;

/// Drawn numbers lie from here to twice as much. That is far above counted ids, and leaves room
/// below 2^53, where JSON's numbers stop being exact.
const DRAWN_MIN: i64 = 1 << 51;

/// Chooses the numbers for `--append`. The ids behind a tenant's greatest are usually another's.
pub(super) async fn appending(client: &Client, target: &Target) -> Result<Numbering, Failure> {
    let me = match client.who_am_i().await {
        // Such a server has no row rules.
        Err(error) if error.code() == Code::Unimplemented => return Ok(Numbering::Append),
        me => me?,
    };
    let grants: Vec<_> = me.roles.into_iter().flat_map(|role| role.grants).collect();
    if grants.iter().all(|grant| grant.rows.is_none()) {
        return Ok(Numbering::Append);
    }
    // Rights follow the collection, not its alias.
    let name = match client.collection(&target.collection).describe().await {
        Err(error) if error.code() == Code::NotFound => return Ok(Numbering::Append),
        described => described?.spec.unwrap_or_default().name,
    };
    let object = Object::Collection(target.connection.database(), &name);
    let shows_all = |grant: &proto::Grant| {
        grant.rows.is_none() && grant.scope.parse().is_ok_and(|scope: Scope| scope.covers(object))
    };
    if grants.iter().any(shows_all) {
        return Ok(Numbering::Append);
    }
    let random = *client.request_id().0.first_chunk().expect("an id has 16 bytes");
    Ok(Numbering::Drawn(DRAWN_MIN + i64::from_le_bytes(random).rem_euclid(DRAWN_MIN)))
}

/// Adds the way out to the refusal of an update that sets a column of the row rule.
pub(super) fn update_failure(error: Error) -> Failure {
    let text = error.to_string();
    let column =
        text.strip_prefix("your row rule reads column `").and_then(|of| of.split_once('`'));
    match column {
        Some((name, _)) => Failure::new(format!("{text}, or give --leave-out {name}")),
        None => error.into(),
    }
}
