//! Finding collections and their rows, for several kinds of RPC.

use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::view::View;
use std::sync::Arc;
use vicinal_api::v1;
use vicinal_service::Name;

/// Finds a collection by its name or, without one, by its id.
pub(super) async fn by_name_or_id(
    cx: &Context,
    Name { database: db_name, name }: Name<'_>,
    id: i64,
) -> Outcome<Arc<View>> {
    if !name.is_empty() || id == 0 {
        return cx.described(db_name, name).await;
    }
    cx.native.try_to_catch_up().await?;
    let databases = cx.native.databases();
    let mut all = databases.iter().flat_map(|database| cx.native.collections(&database.name));
    let Some(found) = all.find(|collection| i64::from(collection.id.0) == id) else {
        let reason = format!("can't find collection: collection not found[collection={id}]");
        return Err(Failure::new(Code::CollectionMissing, reason));
    };
    cx.local_view(&found.database, &found.spec.name)
}

/// Turns the failure to find a collection into None.
pub(super) fn if_there(found: Outcome<Arc<View>>) -> Outcome<Option<Arc<View>>> {
    match found {
        Err(failure) if failure.code() == Code::CollectionMissing => Ok(None),
        found => found.map(Some),
    }
}

/// Counts the rows that the caller may see, and that meet the condition.
pub(super) async fn count(
    cx: &Context,
    view: &View,
    condition: Option<v1::Expression>,
) -> Outcome<u64> {
    let request = v1::CountRequest {
        database: view.database().to_owned(),
        collection: view.name().to_owned(),
        filter: condition.map(filter),
        options: None,
    };
    Ok(cx.native.count(request).await?.rows)
}

/// Deletes the rows that meet the condition, or all.
pub(super) async fn delete(
    cx: &Context,
    view: &View,
    condition: Option<v1::Expression>,
) -> Outcome<()> {
    let always = v1::FilterValue { kind: Some(v1::filter_value::Kind::BoolValue(true)) };
    let all = v1::Expression { kind: Some(v1::expression::Kind::Value(always)), operands: vec![] };
    let request = v1::DeleteRequest {
        database: view.database().to_owned(),
        collection: view.name().to_owned(),
        filter: Some(filter(condition.unwrap_or(all))),
        ..Default::default()
    };
    cx.native.delete(request).await?;
    Ok(())
}

pub(super) async fn description(
    cx: &Context,
    view: &View,
) -> Outcome<v1::DescribeCollectionResponse> {
    let request = v1::DescribeCollectionRequest {
        database: view.database().to_owned(),
        collection: view.name().to_owned(),
        local: false,
    };
    Ok(cx.native.describe_collection(request).await?)
}

fn filter(condition: v1::Expression) -> v1::Filter {
    v1::Filter { form: Some(v1::filter::Form::Tree(condition)), ..Default::default() }
}
