//! Aliases. They are our own.

use super::{draft, lookup};
use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::proto::milvus::*;
use crate::view::View;
use crate::{names, stand_ins};
use std::sync::Arc;
use vicinal_api::v1;
use vicinal_types::ErrorKind;

/// It succeeds if the alias points there already.
pub(crate) async fn create(cx: &Context, request: CreateAliasRequest) -> Outcome<()> {
    let CreateAliasRequest { db_name, collection_name, alias } = request;
    let (view, current) = both(cx, &db_name, &collection_name, &alias).await?;
    match current {
        None => set(cx, &view, alias).await,
        Some(current) if current.id() == view.id() => Ok(()),
        Some(current) => {
            let (name, which) = (current.name(), which(view.database(), &alias));
            let reason = format!(
                "{alias} is alias to another collection: {name}: alias already exist{which}"
            );
            Err(Failure::new(Code::AliasExists, reason))
        }
    }
}

pub(crate) async fn alter(cx: &Context, request: AlterAliasRequest) -> Outcome<()> {
    let AlterAliasRequest { db_name, collection_name, alias } = request;
    match both(cx, &db_name, &collection_name, &alias).await? {
        (view, Some(_)) => set(cx, &view, alias).await,
        (view, None) => Err(missing(view.database(), &alias)),
    }
}

/// It succeeds if there is none.
pub(crate) async fn drop(cx: &Context, request: DropAliasRequest) -> Outcome<()> {
    cx.native.catch_up().await?;
    let database = cx.find_database(&request.db_name)?.name.clone();
    let request = v1::DropAliasRequest {
        database,
        alias: stand_ins::name(&request.alias).into_owned(),
        options: None,
    };
    match cx.native.drop_alias(request).await {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error.into()),
        Ok(_) | Err(_) => Ok(()),
    }
}

pub(crate) async fn describe(
    cx: &Context,
    request: DescribeAliasRequest,
) -> Outcome<DescribeAliasResponse> {
    let DescribeAliasRequest { db_name, alias } = request;
    let found = cx.described(&db_name, &alias).await;
    if found.is_err() {
        names::check_alias(&alias)?;
    }
    let view = lookup::if_there(found)?.filter(|view| !view.is_called(&alias));
    let view = view.ok_or_else(|| missing(cx.database(&db_name), &alias))?;
    let (db_name, collection) = (cx.database_of(&view)?, view.whole_name());
    Ok(DescribeAliasResponse { db_name, alias, collection, status: None })
}

/// Lists the aliases of a collection, or of the database.
pub(crate) async fn list(
    cx: &Context,
    request: ListAliasesRequest,
) -> Outcome<ListAliasesResponse> {
    let ListAliasesRequest { db_name, collection_name } = request;
    let database = cx.database(&db_name).to_owned();
    let aliases = if collection_name.is_empty() {
        cx.native.try_to_catch_up().await?;
        let database = cx.find_database(&db_name)?.name.clone();
        let all = cx.native.list_aliases(v1::ListAliasesRequest { database }).await?.aliases;
        let whole = |alias: String| -> Outcome<String> {
            if !stand_ins::is_one(&alias) {
                return Ok(alias);
            }
            let view = lookup::if_there(cx.local_view(&db_name, &alias))?;
            Ok(view
                .map(|view| stand_ins::whole_name(&view.notes.long_names, &alias))
                .unwrap_or(alias))
        };
        all.into_iter().map(|alias| whole(alias.alias)).collect::<Outcome<_>>()?
    } else {
        let view = cx.described(&db_name, &collection_name).await?;
        cx.aliases_of(&view)
    };
    Ok(ListAliasesResponse { db_name: database, collection_name, aliases, status: None })
}

/// The collection that an alias is to point to, and the one that it points to now.
async fn both(
    cx: &Context,
    db_name: &str,
    name: &str,
    alias: &str,
) -> Outcome<(Arc<View>, Option<Arc<View>>)> {
    names::check_alias(alias)?;
    let view = cx.fresh_view(db_name, name).await?;
    let current = lookup::if_there(cx.local_view(db_name, alias))?;
    if current.as_ref().is_some_and(|current| current.is_called(alias)) {
        let reason = format!("alias and collection name conflict{}", which(view.database(), alias));
        return Err(Failure::new(Code::AliasIsCollection, reason));
    }
    Ok((view, current))
}

async fn set(cx: &Context, view: &View, alias: String) -> Outcome<()> {
    let (database, collection) = (view.database().to_owned(), view.name().to_owned());
    let alias = draft::announce(cx, view, &alias).await?;
    cx.native.set_alias(v1::SetAliasRequest { database, alias, collection, options: None }).await?;
    Ok(())
}

fn missing(database: &str, alias: &str) -> Failure {
    Failure::new(Code::AliasMissing, format!("alias not found{}", which(database, alias)))
}

fn which(database: &str, alias: &str) -> String {
    format!("[database={database}][alias={alias}]")
}
