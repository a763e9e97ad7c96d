//! What a standby gets beside declarations and rows: the notes of Milvus' clients, and users, keys and roles.

use super::site::{Catalogue, Place, Site, Sites};
use std::collections::BTreeMap;
use vicinal_client::proto::{MirrorAccessRequest, MirrorAccessResponse};
use vicinal_client::{Code, Result};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// The versions on the primary that this run has copied.
#[derive(Default)]
pub(super) struct Beside {
    has_access: bool,
    access: Option<u64>,
    databases: BTreeMap<String, u64>,
}

impl Beside {
    pub(super) fn new(has_access: bool) -> Self {
        Self { has_access, ..Self::default() }
    }

    pub(super) async fn follow(
        &mut self,
        sites: &Sites,
        primary: &Catalogue,
    ) -> Result<(), Failure> {
        if self.has_access {
            let followed = self.follow_access(sites).await;
            followed.map_err(|error| Failure::new(format!("users, keys and roles: {error}")))?;
        }
        self.databases.retain(|name, _| primary.databases.contains_key(name));
        for (name, version) in &primary.databases {
            if self.databases.get(name).unwrap_or(&0) != version {
                let place = Place { database: name.clone(), name: String::new() };
                copy_notes(sites, &place, &place).await?;
                self.databases.insert(name.clone(), *version);
            }
        }
        Ok(())
    }

    async fn follow_access(&mut self, sites: &Sites) -> Result<()> {
        let version = sites.primary.client.standby().await?.access_version;
        if self.access == Some(version) {
            return Ok(());
        }
        let done = mirror_access(sites, false).await?;
        for name in done.removed {
            output::note(format_args!("{name}: removed, since the primary lacks it"));
        }
        note_left_out(&done.left_out);
        self.access = Some(version);
        Ok(())
    }
}

pub(super) async fn mirror_access(sites: &Sites, dry_run: bool) -> Result<MirrorAccessResponse> {
    let mut asked = MirrorAccessRequest::default();
    asked.records = sites.primary.client.export_access().await?;
    asked.dry_run = dry_run;
    sites.standby.client.mirror_access(asked).await
}

pub(super) fn note_left_out(names: &[String]) {
    for name in names {
        output::note(format_args!(
            "warning: the primary's {name} is not copied, since this sync signs in to the standby by that name"
        ));
    }
}

/// None from a release that cannot tell them. A place without a name is a database.
pub(super) async fn notes(site: &Site, place: &Place) -> Result<Option<Vec<u8>>> {
    match site.database(&place.database).notes(&place.name).await {
        Err(error) if error.code() == Code::Unimplemented => Ok(None),
        notes => notes.map(Some),
    }
}

pub(super) async fn copy_notes(sites: &Sites, original: &Place, copy: &Place) -> Result<()> {
    let Some(wanted) = notes(&sites.primary, original).await? else { return Ok(()) };
    let reason = match notes(&sites.standby, copy).await? {
        Some(has) if has == wanted => return Ok(()),
        None if wanted.is_empty() => return Ok(()),
        None => "the standby has an earlier release".to_owned(),
        Some(_) => match sites.standby.database(&copy.database).set_notes(&copy.name, wanted).await
        {
            // Without a role, a narrow key or a held level is no reason to stop the rows.
            Err(error)
                if sites.token.is_none()
                    && [Code::PermissionDenied, Code::InvalidArgument].contains(&error.code()) =>
            {
                error.to_string()
            }
            outcome => return outcome,
        },
    };
    output::note(format_args!(
        "warning: {original}: what Milvus' clients have declared is not copied: {reason}"
    ));
    Ok(())
}
