//! Tells documents from rows, and lists them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use vicinal_client::Code;
use vicinal_documents::{Folder, Kind, Reason, Rules};
use vicinal_files::{ReadOptions, Source, is_table};
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

use super::collection::has_document_columns;
use super::flags::DocumentArgs;
use crate::file_flags::FileArgs;
use crate::import::options::{OnBadRow, Options};
use crate::import::preparation::lay_out;

/// So many rows show whether a text file has vectors.
const SAMPLE_ROWS: u64 = 1_000;

/// The documents that go by one folder's name.
pub(in crate::import) struct Input {
    pub(super) folder: Folder,
    /// None if single files were named. The folder's other files then keep their rows.
    pub(super) path: Option<PathBuf>,
}

impl DocumentArgs {
    /// The folders and files, if the arguments are those of documents.
    pub(in crate::import) fn inputs(
        &self,
        args: &FileArgs,
        target: &Target,
    ) -> Result<Option<Vec<Input>>, Failure> {
        let choices = args.choices();
        let is_of_rows = !choices.text.columns.is_empty()
            || choices.embed.is_some()
            || choices.id.is_some()
            || !choices.vectors.is_empty();
        let has_format = args.format.is_some();
        let is_document = |path: &PathBuf| {
            path.is_dir() || !has_format && Kind::of(path).is_some_and(|kind| kind != Kind::Plain)
        };
        if !self.is_any_given() && (is_of_rows || !args.files.iter().all(is_document)) {
            return Ok(None);
        }
        let inputs = match self.list(&args.files) {
            Ok(inputs) => inputs,
            Err(failure) if self.is_any_given() || args.open().is_err() => return Err(failure),
            Err(_) => return Ok(None),
        };
        if !self.is_any_given() && !are_documents(&inputs, args, target)? {
            return Ok(None);
        }
        if self.prefix.is_some() && inputs.len() > 1 {
            return Err(Failure::new("--prefix names one folder; import each by itself"));
        }
        if BTreeSet::from_iter(inputs.iter().map(|input| &input.folder.name)).len() < inputs.len() {
            return Err(Failure::new(
                "two folders have the same name; import the folder that has both, or each with a --prefix of its own",
            ));
        }
        Ok(Some(inputs))
    }

    pub(super) fn rules<'a>(&'a self, tracked: &'a BTreeSet<String>, converts: bool) -> Rules<'a> {
        Rules {
            prefix: self.prefix.as_deref(),
            excluded: &self.exclude,
            obeys_gitignore: !self.no_ignore,
            converts,
            tracked,
        }
    }

    /// As for a new collection.
    fn list(&self, paths: &[PathBuf]) -> Result<Vec<Input>, Failure> {
        let mut inputs = Vec::<Input>::new();
        for path in paths {
            if path.metadata().map_err(|error| Failure::file(path, error))?.is_dir() {
                let folder = Folder::list(path, self.rules(&BTreeSet::new(), true));
                inputs.push(Input {
                    folder: folder.map_err(Failure::new)?,
                    path: Some(path.clone()),
                });
                continue;
            }
            let folder = Folder::of_file(path, self.prefix.as_deref()).map_err(Failure::new)?;
            let is_beside = |input: &&mut Input| {
                input.path.is_none() && input.folder.documents[0].path.parent() == path.parent()
            };
            match inputs.iter_mut().find(is_beside) {
                Some(input) => input.folder.documents.extend(folder.documents),
                None => inputs.push(Input { folder, path: None }),
            }
        }
        for Input { folder, .. } in inputs.iter_mut().filter(|input| input.path.is_none()) {
            folder.documents.sort_by(|a, b| a.name.cmp(&b.name));
            folder.documents.dedup_by(|a, b| a.name == b.name);
        }
        Ok(inputs)
    }
}

/// Files that can be imported as rows are rows, unless there is Markdown and no table.
fn are_documents(inputs: &[Input], args: &FileArgs, target: &Target) -> Result<bool, Failure> {
    let documents = || inputs.iter().flat_map(|input| &input.folder.documents);
    let left_out = |reason| {
        inputs.iter().filter_map(move |input| input.folder.left_out.get(&reason)).flatten()
    };
    // Git often ignores files of rows, and they are imported all the same.
    let others = left_out(Reason::OtherKind).chain(left_out(Reason::Ignored));
    let table_count = others.filter(|path| Kind::of(path).is_none() && is_table(path)).count();
    let ignored_count = left_out(Reason::Ignored).count();
    if documents().count() <= table_count && (table_count > 0 || ignored_count == 0) {
        if documents().any(|document| document.kind != Kind::Plain) {
            output::note(
                "the folder has files of rows, which are imported; --documents would take its documents",
            );
        }
        return Ok(false);
    }
    if table_count + ignored_count == 0 && documents().any(|it| it.kind == Kind::Markdown) {
        return Ok(true);
    }
    let has_any =
        documents().next().is_some() || left_out(Reason::Ignored).any(|it| Kind::of(it).is_some());
    // Only documents take a language without a column.
    let sample = args.options().map(|all| ReadOptions { rows_max: Some(SAMPLE_ROWS), ..all });
    let source = sample.ok().and_then(|sample| Source::open(&args.files, sample).ok());
    if has_any && source.is_none() {
        return Ok(true);
    }
    block_on(async {
        match target.connect().await?.describe().await {
            Err(error) if error.code() == Code::NotFound => {}
            described => return Ok(has_document_columns(&described?)),
        }
        let Some(mut source) = source.filter(|_| has_any) else { return Ok(false) };
        let on_bad_row = OnBadRow::Skip { report: None };
        let options = Options { choices: args.choices(), on_bad_row, ..Options::default() };
        Ok(source.survey().is_err() || lay_out(&mut source, None, &options).await.is_err())
    })
}

/// Adds the way out to the failure of an import of rows, if the files may be prose.
pub(in crate::import) fn with_advice(failure: Failure, paths: &[PathBuf]) -> Failure {
    let is_plain = |path: &Path| Kind::of(path) == Some(Kind::Plain);
    let is_of_shape = |cause: &str| ["no vectors", "no rows"].iter().any(|it| cause.contains(it));
    match failure {
        Failure::Message(cause) if is_of_shape(&cause) && paths.iter().all(|it| is_plain(it)) => {
            Failure::new(format!("{cause}; --documents takes a file as prose"))
        }
        Failure::Message(_) | Failure::NoDevice(_) | Failure::OutputClosed => failure,
    }
}
