//! `Query`: rows in the order of their keys, or their number.

use super::options::{self, Freshness, Window, refusal};
use super::outputs::{self, Outputs};
use super::rows::{IDS, Rows, changed};
use crate::context::Context;
use crate::failure::{Failure, Outcome};
use crate::filter::Condition;
use crate::pairs;
use crate::proto::milvus::{QueryRequest, QueryResults};
use crate::proto::schema::scalar_field::Data;
use crate::proto::schema::{DataType, FieldData, LongArray};
use crate::view::View;
use prost::Message as _;
use vicinal_api::v1;
use vicinal_types::Schema;
use vicinal_types::limits::{FETCH_ROWS_MAX, ID_BYTES_MAX};

const COUNT: &str = "count(*)";

/// Keys that are fetched by a `Get`. Its answer must fit one message, and a `Scroll` has pages.
const GET_KEYS_MAX: usize = 256;

/// Reads rows of one collection.
pub(super) struct Reader<'a> {
    pub(super) cx: &'a Context,
    pub(super) view: &'a View,
    pub(super) options: v1::ReadOptions,
}

struct Plan {
    condition: Condition,
    window: Option<Window>,
    outputs: Outputs,
    is_count: bool,
}

pub(crate) async fn query(cx: &Context, request: QueryRequest) -> Outcome<QueryResults> {
    let parse = |view: &View| Plan::new(view, &request);
    let (view, plan) = cx.parse_by_view(&request.db_name, &request.collection_name, parse).await?;
    let freshness = Freshness {
        level: (!request.use_default_consistency).then(|| request.consistency_level()),
        guarantee_timestamp: request.guarantee_timestamp,
        is_iterator: pairs::is_set(&request.query_params, "iterator"),
    };
    let reader = Reader { cx, view: &view, options: freshness.options(cx, &view) };
    let Plan { condition, window, outputs, is_count } = plan;
    let (output_fields, fields_data) = if is_count {
        (vec![COUNT.to_owned()], vec![reader.count(condition).await?])
    } else {
        let mut rows = reader.in_order(condition, &outputs.columns, window).await?;
        (outputs.names(&view), outputs.data(&view, &mut rows)?)
    };
    Ok(QueryResults {
        status: None,
        fields_data,
        output_fields,
        collection_name: request.collection_name,
        session_ts: cx.timestamp(),
        primary_field_name: view.key().name.clone(),
    })
}

impl Plan {
    fn new(view: &View, request: &QueryRequest) -> Outcome<Self> {
        let (params, names) = (&request.query_params, &request.output_fields[..]);
        options::check_namespace(request.namespace.as_deref())?;
        options::check_params(view, params)?;
        let is_count = matches!(names, [name] if name.trim().eq_ignore_ascii_case(COUNT));
        if !is_count && names.iter().any(|name| is_aggregate(name))
            || pairs::get(params, "group_by_fields").is_some()
        {
            return Err(Failure::unimplemented(
                "groups or aggregates in queries, except count(*) alone",
            ));
        }
        let window = Window::of(params)?;
        let mut outputs = Outputs::new(view, if is_count { &[] } else { names }, params)?;
        outputs.add(view, &view.key().name)?;
        let condition =
            options::condition(view, &request.expr, &request.expr_template_values, &outputs.zone)?;
        if is_count && window.is_some() {
            return Err(Failure::invalid("count entities with pagination is not allowed"));
        }
        if !is_count && window.is_none() && condition.is_blank() {
            return Err(Failure::invalid("empty expression should be used with limit"));
        }
        let condition = condition.within(view.read_partitions(&request.partition_names)?);
        Ok(Self { condition, window, outputs, is_count })
    }
}

impl Reader<'_> {
    /// Gives rows their long keys, whose column was the first to be asked for.
    pub(super) async fn restore_keys(&self, rows: &mut Rows) -> Outcome<()> {
        let view = self.view;
        if view.key_column.is_some() {
            rows.restore_keys();
        } else if rows.has_stand_ins()
            && Box::pin(self.cx.described(view.database(), view.name())).await?.key_column.is_some()
        {
            return Err(changed());
        }
        Ok(())
    }

    /// The rows that meet a condition, with their keys and in the order of those.
    pub(super) async fn in_order(
        &self,
        condition: Condition,
        columns: &[String],
        window: Option<Window>,
    ) -> Outcome<Rows> {
        let keys = condition.keys(self.view).filter(|keys| self.can_get(keys));
        let mut rows = match (keys, &self.view.key_column) {
            (Some(keys), _) => self.get(sorted(keys), None, columns).await?.0,
            (None, None) => {
                let mut rows =
                    self.scroll(condition.into_filter(), Schema::ID_NAME, columns, window).await?;
                return self.restore_keys(&mut rows).await.map(|()| rows);
            }
            // Stand-ins have another order than their keys.
            (None, Some(column)) => {
                let start = window.map(|window| Window { offset: 0, limit: window.depth() });
                let [short, long] = condition.split_by_null(column);
                let mut rows = self.scroll(short, Schema::ID_NAME, columns, start).await?;
                rows.append(self.scroll(long, column, columns, start).await?)?;
                rows
            }
        };
        self.restore_keys(&mut rows).await?;
        if self.view.key_column.is_some() {
            let mut order = Vec::from_iter(0..rows.len());
            order.sort_by_cached_key(|row| rows.key(IDS, *row));
            rows = rows.pick(&order);
        }
        Ok(cut(rows, window))
    }

    /// The rows that pass a filter, in the order of a column. Without a window, all that fit an answer.
    async fn scroll(
        &self,
        filter: Option<v1::Filter>,
        order: &str,
        columns: &[String],
        window: Option<Window>,
    ) -> Outcome<Rows> {
        let (mut skipped, mut wanted) = window
            .map_or((0, usize::MAX), |window| (window.offset as usize, window.limit as usize));
        let (mut rows, mut cursor, mut bytes) = (Rows::default(), Vec::new(), 0);
        loop {
            // Rows before the window are read without their columns.
            let (limit, columns) = if skipped > 0 { (skipped, &[][..]) } else { (wanted, columns) };
            let request = v1::ScrollRequest {
                database: self.view.database().to_owned(),
                collection: self.view.name().to_owned(),
                limit: u32::try_from(limit.min(FETCH_ROWS_MAX)).expect("a page is small"),
                cursor,
                columns: columns.to_vec(),
                options: Some(self.options.clone()),
                filter: filter.clone(),
                order_by: Some(v1::OrderBy { column: order.to_owned(), ..Default::default() }),
                page_bytes: 0,
            };
            let answer = self.cx.native.scroll(request).await.map_err(refusal)?;
            bytes += answer.encoded_len();
            self.check_size(bytes)?;
            let page = Rows::of_batch(answer.rows, columns)?;
            if skipped > 0 {
                skipped -= page.len();
            } else {
                wanted -= page.len();
                rows.append(page)?;
            }
            if wanted == 0 || answer.next.is_empty() {
                return Ok(rows);
            }
            cursor = answer.next;
        }
    }

    /// Refuses an answer that is put together from so many bytes.
    pub(super) fn check_size(&self, bytes: usize) -> Outcome<()> {
        let max = self.cx.message_bytes();
        if bytes <= max {
            return Ok(());
        }
        Err(Failure::invalid(format!(
            "query results exceed the limit size of {max} bytes; ask for fewer rows or fields, or use an iterator"
        )))
    }

    async fn count(&self, condition: Condition) -> Outcome<FieldData> {
        let request = v1::CountRequest {
            database: self.view.database().to_owned(),
            collection: self.view.name().to_owned(),
            options: Some(self.options.clone()),
            filter: condition.into_filter(),
        };
        let count = self.cx.native.count(request).await.map_err(refusal)?.rows;
        Ok(FieldData {
            r#type: DataType::Int64.into(),
            field_name: COUNT.to_owned(),
            field: Some(outputs::scalar_field(Data::LongData(LongArray {
                data: vec![count.cast_signed()],
            }))),
            ..Default::default()
        })
    }

    /// A `Get` refuses keys that no row can have, and needs the tenant if there is a shard key.
    fn can_get(&self, keys: &v1::Ids) -> bool {
        let count = match &keys.kind {
            Some(v1::ids::Kind::Ints(keys)) => keys.values.len(),
            Some(v1::ids::Kind::Strings(keys))
                if keys.values.iter().all(|key| (1..=ID_BYTES_MAX).contains(&key.len())) =>
            {
                keys.values.len()
            }
            Some(v1::ids::Kind::Strings(_)) | None => 0,
        };
        (1..=GET_KEYS_MAX).contains(&count)
            && self.view.collection.spec.schema.shard_key().is_none()
    }

    /// The rows of these keys that are there, in their order, and their bytes. `key` names their tenant.
    pub(super) async fn get(
        &self,
        keys: v1::Ids,
        key: Option<v1::Value>,
        columns: &[String],
    ) -> Outcome<(Rows, usize)> {
        let request = v1::GetRequest {
            with_versions: false,
            database: self.view.database().to_owned(),
            collection: self.view.name().to_owned(),
            ids: Some(keys),
            columns: columns.to_vec(),
            options: Some(self.options.clone()),
            key,
        };
        let answer = self.cx.native.get(request).await.map_err(refusal)?;
        let bytes = answer.encoded_len();
        Ok((Rows::of_batch(answer.rows, columns)?, bytes))
    }
}

fn is_aggregate(name: &str) -> bool {
    let function = name.split_once('(').map_or("", |(function, _)| function.trim());
    ["count", "sum", "min", "max", "avg"].iter().any(|own| own.eq_ignore_ascii_case(function))
}

/// The keys in order, and each once.
fn sorted(mut keys: v1::Ids) -> v1::Ids {
    match &mut keys.kind {
        Some(v1::ids::Kind::Ints(keys)) => {
            keys.values.sort_unstable();
            keys.values.dedup();
        }
        Some(v1::ids::Kind::Strings(keys)) => {
            keys.values.sort_unstable();
            keys.values.dedup();
        }
        None => {}
    }
    keys
}

fn cut(mut rows: Rows, window: Option<Window>) -> Rows {
    let Some(window) = window else { return rows };
    rows.pick(&Vec::from_iter(window.offset as usize..rows.len().min(window.depth() as usize)))
}
