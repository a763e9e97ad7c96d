//! Files of labels beside vectors. Nothing in a list of words shows whether the first is a header
//! or whether quotes are text, but the number of vectors does.

use super::Source;
use super::columns::Columns;
use super::sequence::Sequence;
use crate::error::Result;
use crate::input::{Input, paths};
use crate::options::{Quote, ReadOptions, Side};
use std::path::PathBuf;

/// Opens the file of `--columns`. A first label may be a quote that nothing closes.
pub(super) fn open(
    path: &PathBuf,
    columns: &mut Columns,
    options: &ReadOptions,
    notes: &mut Vec<String>,
) -> Result<Sequence> {
    let mut find = || paths::open(std::slice::from_ref(path), options.format, notes);
    let files = find()?;
    let may_repeat = options.quote.is_none() && matches!(&files[..], [only] if !only.is_pipe());
    let stated = ReadOptions { format: None, ..options.clone() };
    Sequence::open(files, Side::Beside, columns, &stated).or_else(|error| {
        if !may_repeat {
            return Err(error);
        }
        let unquoted = ReadOptions { quote: Some(Quote::None), ..stated };
        Sequence::open(find()?, Side::Beside, columns, &unquoted).or(Err(error))
    })
}

impl Source {
    /// Reads a doubtful file of labels in another way, if only that gives each vector its label.
    pub(super) fn fit_labels(&mut self) -> Result<()> {
        let Some([labels]) = self.beside.as_ref().map(|beside| &beside.files[..]) else {
            return Ok(());
        };
        let (name, options) = (labels.input.name.clone(), self.options.clone());
        let headers = [options.has_header, Some(false)];
        let headers = &headers[..1 + usize::from(labels.has_doubtful_header())];
        let quotes = [options.quote, Some(Quote::None)];
        let is_doubtful = labels.has_doubtful_header() || labels.has_doubtful_quotes();
        let quotes = &quotes[..1 + usize::from(options.quote.is_none())];
        if !is_doubtful || self.has_pipe() {
            return Ok(());
        }
        let wanted = match self.main.header.rows {
            Some(rows) => rows,
            None => self.main.count(&mut self.columns, &options)?.0,
        };
        let readings = quotes.iter().flat_map(|quote| headers.iter().map(|it| (*quote, *it)));
        for (quote, has_header) in readings {
            let options = ReadOptions { format: None, quote, has_header, ..options.clone() };
            let mut columns = Columns::new(options.renames.clone());
            let files = vec![Input::open(&name)?];
            let Ok(mut labels) = Sequence::open(files, Side::Beside, &mut columns, &options) else {
                continue;
            };
            if labels.count(&mut columns, &options).ok() != Some((wanted, 0)) {
                continue;
            }
            if has_header != self.options.has_header {
                labels.header.notes.push(format!(
                    "{} has a line for each vector, so its first line is no header; --header makes it one",
                    name.display()
                ));
            }
            // The next pass places the columns anew.
            (self.beside, self.columns) = (Some(labels), Columns::new(options.renames));
            break;
        }
        Ok(())
    }
}
