//! What the grants of a key let it see.

use vicinal_client::{Client, Result, proto};

pub(super) struct Sight {
    /// An open server may name none.
    grants: Vec<proto::Grant>,
}

impl Sight {
    pub(super) async fn of(client: &Client) -> Result<Self> {
        let roles = client.who_am_i().await?.roles;
        Ok(Self { grants: roles.into_iter().flat_map(|role| role.grants).collect() })
    }

    /// Whether it sees all rows of a collection. Either name may be `*`.
    pub(super) fn has_all(&self, database: &str, collection: &str) -> bool {
        let scopes = ["*".to_owned(), format!("{database}/*"), format!("{database}/{collection}")];
        self.grants.is_empty()
            || self.grants.iter().any(|grant| grant.rows.is_none() && scopes.contains(&grant.scope))
    }
}
