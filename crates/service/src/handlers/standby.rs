//! The role of a standby, and who may change a server that has it.

mod copying;
mod tables;

use super::Service;
use crate::convert;
use std::sync::Arc;
use std::time::Duration;
use vicinal_access::{Object, Right};
use vicinal_api::v1;
use vicinal_engine::{Collection, ErasedDrop, Following, Standby, StandbyStep};
use vicinal_gate::Call;
use vicinal_types::{Cancel, Error, Result};

/// How long a new role waits for the changes that are at work. It outlasts an election.
const SETTLING_MAX: Duration = Duration::from_secs(10);

/// The id and the addresses of a primary.
const SOURCE_BYTES_MAX: usize = 16 << 10;

impl Service {
    /// See [`Call::admit_change`].
    pub(super) fn admit_change(&self, call: &Call, database: &str) -> Result<()> {
        call.admit_change(&self.local.engine, database)
    }

    /// For what anybody may do on a standby, but a former sync may not.
    pub(super) fn check_sync(&self, call: &Call, database: &str) -> Result<()> {
        let Some(token) = call.record().sync else { return Ok(()) };
        self.local.engine.admit_change(database, Some(token)).map(drop)
    }

    /// Operators may drop what a standby has only kept.
    pub(super) fn admit_drop(&self, call: &Call, database: &str, name: &str) -> Result<()> {
        let engine = &self.local.engine;
        if engine.collection(database, name).is_ok_and(|collection| engine.is_spare(&collection)) {
            return self.check_sync(call, database);
        }
        self.admit_change(call, database)
    }

    /// A standby has its own users, keys and roles, unless it follows those of its primary.
    pub(super) fn admit_access_change(&self, call: &Call) -> Result<()> {
        let following = self.local.engine.roles().remove("").and_then(|role| role.following);
        let is_followed = following.is_some_and(|following| following.has_access);
        if is_followed && call.rpc().manages() { self.admit_change(call, "") } else { Ok(()) }
    }

    /// A server that has taken over does not know the drops that the other site made before, and no sync erases them.
    pub(super) fn warn_of_other_site(&self, database: &str) -> Option<String> {
        let mut roles = self.local.engine.roles();
        let role = roles.remove(database).or_else(|| roles.remove(""))?;
        (!role.is_standby() && role.following.is_some()).then(|| {
            "this server has taken over from another site, which may keep earlier drops of this name; erase them there too".to_owned()
        })
    }

    pub(crate) async fn describe_standby(
        &self,
        call: &Call,
        _: v1::DescribeStandbyRequest,
    ) -> Result<v1::DescribeStandbyResponse> {
        self.router.try_to_catch_up(call).await?;
        let engine = &self.local.engine;
        let mut roles = engine.roles();
        roles.retain(|database, _| database.is_empty() || call.may_within(database));
        let erased_out = |drop: ErasedDrop| v1::ErasedCollection {
            collection_id: drop.id.0,
            name_check: drop.name_check.into(),
        };
        let last_erasures = engine.erasures_before_drops().into_iter().map(|(id, micros)| {
            v1::LastErasure { collection_id: id.0, time_us: convert::micros_out(micros) }
        });
        let lineages = engine.lineages().into_iter().filter_map(|(id, mark)| {
            let of = engine.numbered(id)?;
            let may_read = call.may(Object::Collection(&of.database, &of.spec.name));
            may_read.then_some(v1::Lineage { collection_id: id.0, mark })
        });
        let is_admin = call.has(Right::Admin, Object::Everything);
        self.local.fits(v1::DescribeStandbyResponse {
            roles: roles.into_iter().map(|(name, role)| self.role_out(call, name, role)).collect(),
            is_supported: engine.has_roles(),
            erased_collections: engine.erased_drops().into_iter().map(erased_out).collect(),
            last_erasures: last_erasures.collect(),
            lineages: lineages.collect(),
            access_version: if is_admin { engine.access_version() } else { 0 },
        })
    }

    pub(crate) async fn promote(
        &self,
        call: &Call,
        request: v1::PromoteRequest,
    ) -> Result<v1::PromoteResponse> {
        call.add_details(request.force.then_some("forced"));
        let token = (request.token > 0).then_some(request.token);
        let step = StandbyStep::Promote { token, is_forced: request.force };
        self.change_role(call, &request.database, step).await?;
        let warnings = self.settle(call).await.unwrap_or_else(|error| vec![error.to_string()]);
        Ok(v1::PromoteResponse { role: self.role_of(call, request.database), warnings })
    }

    pub(crate) async fn demote(
        &self,
        call: &Call,
        request: v1::DemoteRequest,
    ) -> Result<v1::DemoteResponse> {
        // 0 is the token of a sync without a role.
        let token = request.token.max(1);
        let successor_id = Some(request.successor_id).filter(|id| !id.is_empty());
        if successor_id.as_ref().is_some_and(|id| id.len() > SOURCE_BYTES_MAX) {
            return Err(Error::invalid("`successor_id` is not the id of a cluster"));
        }
        call.add_details(request.hands_over.then_some("handed over"));
        let step = match request.hands_over {
            true => StandbyStep::HandOver { token },
            false => StandbyStep::Demote { token, successor_id },
        };
        self.change_role(call, &request.database, step).await?;
        let warnings = self.settle(call).await.unwrap_or_else(|error| vec![error.to_string()]);
        Ok(v1::DemoteResponse { role: self.role_of(call, request.database), warnings })
    }

    pub(crate) async fn follow(
        &self,
        call: &Call,
        request: v1::FollowRequest,
    ) -> Result<v1::FollowResponse> {
        let v1::FollowRequest {
            database,
            token,
            source_id,
            source,
            has_access,
            is_switching,
            waits,
            ..
        } = request;
        call.require(covered(&database))?;
        // Whoever could turn it off would outlast the drop of their own key.
        self.catch_up(call, None).await?;
        let before = self.local.engine.roles().remove(&database).and_then(|role| role.following);
        if has_access || before.is_some_and(|following| following.has_access) {
            call.require_right(Right::Admin, Object::Everything)?;
        }
        if token == 0 || source_id.is_empty() || source_id.len() + source.len() > SOURCE_BYTES_MAX {
            return Err(Error::invalid(format!(
                "set `token`, and a `source_id` and `source` of at most {SOURCE_BYTES_MAX} bytes"
            )));
        }
        call.add_detail(format_args!("of {source}"));
        let kind = if is_switching { "the switch-over in process" } else { "process" };
        let owner =
            format!("{kind} {} at {}", request.process_id, call.record().remote.address.ip());
        let following = Following { source_id, source, owner, has_access, is_switching };
        let progress = convert::standby_progress_in(request.progress)?;
        let step = StandbyStep::Follow { token, following, waits, progress };
        self.change_role(call, &database, step).await?;
        // A node that is away must not stop the standby.
        for silent in self.settle(call).await? {
            tracing::warn!("a write of the standby's last owner may still be on its way: {silent}");
        }
        let reports = self.local.engine.roles().get(&database).map_or(0, |role| role.reports);
        Ok(v1::FollowResponse { role: self.role_of(call, database), reports })
    }

    pub(crate) async fn report_progress(
        &self,
        call: &Call,
        request: v1::ReportProgressRequest,
    ) -> Result<v1::ReportProgressResponse> {
        let v1::ReportProgressRequest { database, token, progress, is_last, reports } = request;
        let progress = convert::standby_progress_in(progress)?;
        let step = StandbyStep::Report { token, progress, is_last, reports };
        self.change_role(call, &database, step).await?;
        Ok(v1::ReportProgressResponse {})
    }

    async fn change_role(&self, call: &Call, database: &str, step: StandbyStep) -> Result<()> {
        call.require(covered(database))?;
        let database = database.to_owned();
        self.change(call, None, move |engine, _| engine.change_role(&database, step)).await
    }

    /// Waits for the changes of those who may no longer write. Returns the nodes that cannot tell.
    async fn settle(&self, call: &Call) -> Result<Vec<String>> {
        let clock = &self.local.clock;
        let until = Cancel::new(clock.clone(), Some(clock.now() + SETTLING_MAX));
        let cancel = call.cancel(clock, 0, None);
        self.local.blocking(call, &cancel, move |engine, _| engine.settle_roles(&until)).await
    }

    fn role_of(&self, call: &Call, database: String) -> Option<v1::StandbyRole> {
        let role = self.local.engine.roles().remove(&database)?;
        Some(self.role_out(call, database, role))
    }

    fn role_out(&self, call: &Call, database: String, role: Standby) -> v1::StandbyRole {
        let engine = &self.local.engine;
        let name = |of: Arc<Collection>| format!("{}/{}", of.database, of.spec.name);
        let kept = engine.unfollowed(&database, &role).into_iter().map(name).collect();
        let owing = role.progress.copies.iter().filter(|copy| copy.owes_erasure);
        let unerased = owing.filter_map(|copy| engine.numbered(copy.id)).map(name).collect();
        let whole = convert::standby_out(database, role, self.local.clock.unix_micros());
        if call.has(Right::Manage, covered(&whole.database)) {
            return v1::StandbyRole { kept, unerased, ..whole };
        }
        v1::StandbyRole {
            source: String::new(),
            owner: String::new(),
            partial: Vec::new(),
            progress: None,
            ..whole
        }
    }
}

/// What the role of this name covers.
fn covered(database: &str) -> Object<'_> {
    if database.is_empty() { Object::Everything } else { Object::Database(database) }
}
