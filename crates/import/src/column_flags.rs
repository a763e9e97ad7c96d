//! The flags that say how the columns of files and tables are taken.

use vicinal_client::{ElementType, Metric, ScalarType};
use vicinal_files::{Choices, EmbedChoice, ReadOptions, TextChoice, VectorChoice};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::{parse_element, parse_metric, parse_name};
use vicinal_text::Language;
use vicinal_types::limits::TEXT_WEIGHT_MAX;

/// The columns of files or of a table.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ColumnArgs {
    /// The metric of a new collection [default: the source's, or l2].
    #[arg(long, value_parser = parse_metric, value_name = "l2|ip|cosine|hamming|jaccard")]
    metric: Option<Metric>,

    /// The element type of a new collection [default: f16 or i8 if the file has them, else f32].
    /// For binary, each number of the file is a byte of eight bits.
    #[arg(long, value_parser = parse_element, value_name = "f32|f16|bf16|i8|u8|binary")]
    element: Option<ElementType>,

    /// Take the ids from this column. It also stays a column, unless --leave-out names it.
    #[arg(long, value_name = "COLUMN", help_heading = "Columns")]
    id: Option<String>,

    /// Make this column the shard key of a new collection: each of its values is a tenant with its
    /// own ids.
    #[arg(long, value_name = "COLUMN", help_heading = "Columns")]
    shard_key: Option<String>,

    /// Take vectors from this column, from OUTER.INNER inside an object, or from the columns
    /// FIRST..LAST with one number each. NAME is the column in the collection. May be repeated.
    #[arg(long, value_name = "COLUMN[=NAME]", value_parser = vector, help_heading = "Columns")]
    vector: Vec<VectorChoice>,

    /// Search by the words of this column: it goes into a text index named `text`. Its words count
    /// WEIGHT times. The file then needs no vectors. May be repeated.
    #[arg(long, value_name = "COLUMN[=WEIGHT]", value_delimiter = ',', value_parser = weighted, help_heading = "Columns")]
    text: Vec<(String, u32)>,

    /// The language of --text or of documents, such as english, so that `dogs` finds `dog` [default: none].
    #[arg(long, value_name = "NAME", help_heading = "Columns")]
    language: Option<Language>,

    /// Have the server make the vectors of a new collection, with this model of its configuration.
    /// The file then needs none, and the default metric is cosine.
    #[arg(long, value_name = "MODEL", help_heading = "Columns")]
    pub(crate) embed: Option<String>,

    /// The columns with the texts for --embed, with commas between them [default: that of --text, if it names one].
    #[arg(long, value_name = "COLUMN", requires = "embed", help_heading = "Columns")]
    embed_from: Option<String>,

    /// Take sparse vectors from this column, or from OUTER.INNER inside an object. NAME is the
    /// column in the collection. May be repeated.
    #[arg(long, value_name = "COLUMN[=NAME]", value_parser = vector, help_heading = "Columns")]
    sparse: Vec<VectorChoice>,

    /// Take several vectors a row from this column, or from OUTER.INNER inside an object. NAME is
    /// the column in the collection. May be repeated.
    #[arg(long, value_name = "COLUMN[=NAME]", value_parser = vector, help_heading = "Columns")]
    multi: Vec<VectorChoice>,

    /// Give a column another name. May be repeated.
    #[arg(long, value_name = "OLD=NEW", value_parser = pair, help_heading = "Columns")]
    rename: Vec<(String, String)>,

    /// Give a column this type, such as string, int64, float64, timestamp, json or array<string>.
    /// May be repeated.
    #[arg(long = "type", value_name = "COLUMN=TYPE", value_parser = typed, help_heading = "Columns")]
    types: Vec<(String, ScalarType)>,

    /// Do not import these columns.
    #[arg(long, value_delimiter = ',', value_parser = parse_name, value_name = "NAMES", help_heading = "Columns")]
    leave_out: Vec<String>,
}

impl ColumnArgs {
    pub(crate) fn options(&self) -> Result<ReadOptions, Failure> {
        if self.language.is_some() && self.text.is_empty() {
            return Err(Failure::new("--language needs --text <COLUMN[=WEIGHT]>"));
        } else if self.embed.is_some() && self.embed_from().is_none() {
            return Err(Failure::new("--embed needs --embed-from <COLUMN>"));
        }
        let typed = self.types.iter().map(|(name, _)| name);
        Ok(ReadOptions {
            renames: self.rename.clone(),
            whole: typed.chain(&self.leave_out).cloned().collect(),
            arrays: self.vector.iter().map(|vector| vector.from.clone()).collect(),
            sparse: self.sparse.iter().map(|vector| vector.from.clone()).collect(),
            multi: self.multi.iter().map(|vector| vector.from.clone()).collect(),
            ..ReadOptions::default()
        })
    }

    fn embed_from(&self) -> Option<Vec<String>> {
        let only = self.text.first().filter(|_| self.text.len() == 1);
        let named =
            self.embed_from.as_ref().map(|names| names.split(',').map(str::to_owned).collect());
        named.or(only.map(|(name, _)| vec![name.clone()]))
    }

    /// The name that the source has for a column which the user may have renamed.
    pub(crate) fn old_name<'a>(&'a self, name: &'a str) -> &'a str {
        self.rename.iter().find(|(_, new)| new == name).map_or(name, |(old, _)| old)
    }

    /// Takes out what is said of columns that the source no longer has.
    pub(crate) fn forget_absent(&mut self, has: impl Fn(&str) -> bool) {
        self.rename.retain(|(old, _)| has(old));
        let before = self.clone();
        let has = |name: &str| has(before.old_name(name));
        self.leave_out.retain(|name| has(name));
        self.types.retain(|(name, _)| has(name));
        for choices in [&mut self.vector, &mut self.sparse, &mut self.multi] {
            choices.retain(|choice| has(&choice.from) || choice.from.contains(".."));
        }
        self.shard_key.take_if(|name| !has(name));
        if !self.text.iter().all(|(name, _)| has(name)) {
            self.text.clear();
            self.language = None;
        }
        if !self.embed_from().is_some_and(|names| names.iter().all(|name| has(name))) {
            self.embed = None;
        }
    }

    pub(crate) fn choices(&self) -> Choices {
        Choices {
            id: self.id.clone(),
            shard_key: self.shard_key.clone(),
            vectors: self.vector.clone(),
            sparse: self.sparse.clone(),
            multi: self.multi.clone(),
            text: TextChoice {
                columns: self.text.clone(),
                language: self.language.map(|language| language.name().to_owned()),
            },
            embed: self
                .embed
                .clone()
                .zip(self.embed_from())
                .map(|(model, from)| EmbedChoice { model, from }),
            embedded: Vec::new(),
            leave_out: self.leave_out.iter().filter(|name| !name.is_empty()).cloned().collect(),
            types: self.types.clone(),
            metric: self.metric,
            element: self.element,
            packed: None,
        }
    }
}

fn pair(text: &str) -> Result<(String, String), String> {
    match text.rsplit_once('=').map(|(left, right)| (left.trim(), right.trim())) {
        Some((left, right)) if !right.is_empty() => Ok((left.to_owned(), right.to_owned())),
        Some(_) | None => Err("it needs a word on each side of a `=`".to_owned()),
    }
}

fn vector(text: &str) -> Result<VectorChoice, String> {
    if !text.contains('=') {
        return Ok(VectorChoice { from: text.to_owned(), name: None });
    }
    pair(text).map(|(from, name)| VectorChoice { from, name: Some(name) })
}

fn weighted(text: &str) -> Result<(String, u32), String> {
    let (name, weight) = text.rsplit_once('=').unwrap_or((text, "1"));
    let weight =
        weight.trim().parse::<u8>().ok().filter(|weight| (1..=TEXT_WEIGHT_MAX).contains(weight));
    let weight =
        weight.ok_or_else(|| format!("a weight is a whole number from 1 to {TEXT_WEIGHT_MAX}"))?;
    Ok((name.trim().to_owned(), weight.into()))
}

fn typed(text: &str) -> Result<(String, ScalarType), String> {
    let (name, scalar) = pair(text)?;
    let scalar = match scalar.to_ascii_lowercase().as_str() {
        "text" | "str" | "varchar" => ScalarType::String,
        "int" | "integer" | "bigint" => ScalarType::Int64,
        "float" | "double" => ScalarType::Float64,
        "boolean" => ScalarType::Bool,
        "date" | "datetime" => ScalarType::Timestamp,
        _ => scalar.try_into()?,
    };
    Ok((name, scalar))
}
