//! Rows as an Excel workbook with one sheet, by ECMA-376.
//!
//! Texts stand in their cells and not in a shared table, so only one row is ever in memory.
//! The console writes the same workbook in `files/workbook.js`.

use crate::error::shown;
use std::io::{self, Write};
use zip::write::{SimpleFileOptions, StreamWriter};
use zip::{CompressionMethod, ZipWriter};

/// Excel's rows, less the one with the names.
const ROWS_MAX: u64 = (1 << 20) - 1;

/// Excel's columns.
const COLUMNS_MAX: usize = 1 << 14;

/// Excel's letters in a cell. It counts units of UTF-16.
const CELL_LETTERS_MAX: usize = 32_767;

/// The rows as XML. From 4 GiB on an archive needs ZIP64, which not every spreadsheet reads.
const SHEET_BYTES_MAX: usize = 4_000_000_000;

/// A spreadsheet keeps 15 digits of a number.
const EXACT_INTEGER_MAX: u64 = 999_999_999_999_999;

const PROLOGUE: &str = r#"<?xml version="1.0" encoding="UTF-8" standalone="yes"?>"#;

const CONTENT_TYPES: &str = r#"<Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types">
<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>
<Override PartName="/xl/workbook.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.sheet.main+xml"/>
<Override PartName="/xl/styles.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.styles+xml"/>
<Override PartName="/xl/worksheets/sheet1.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.worksheet+xml"/>
</Types>"#;

const PACKAGE_LINKS: &str = r#"<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">
<Relationship Id="rId1" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/officeDocument" Target="xl/workbook.xml"/>
</Relationships>"#;

const WORKBOOK_LINKS: &str = r#"<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">
<Relationship Id="rId1" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/worksheet" Target="worksheets/sheet1.xml"/>
<Relationship Id="rId2" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/styles" Target="styles.xml"/>
</Relationships>"#;

const WORKBOOK: &str = r#"<workbook xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main" xmlns:r="http://schemas.openxmlformats.org/officeDocument/2006/relationships">
<sheets><sheet name="Rows" sheetId="1" r:id="rId1"/></sheets>
</workbook>"#;

/// Style 1 keeps a text a text when it is edited. Style 2 shows all digits of an integer.
const STYLES: &str = r#"<styleSheet xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main">
<fonts count="1"><font><sz val="11"/><name val="Calibri"/></font></fonts>
<fills count="2"><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills>
<borders count="1"><border/></borders>
<cellStyleXfs count="1"><xf numFmtId="0" fontId="0" fillId="0" borderId="0"/></cellStyleXfs>
<cellXfs count="3">
<xf numFmtId="0" fontId="0" fillId="0" borderId="0" xfId="0"/>
<xf numFmtId="49" fontId="0" fillId="0" borderId="0" xfId="0" applyNumberFormat="1"/>
<xf numFmtId="1" fontId="0" fillId="0" borderId="0" xfId="0" applyNumberFormat="1"/>
</cellXfs>
<cellStyles count="1"><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles>
</styleSheet>"#;

/// The columns are wide enough for any integer.
const SHEET_START: &str = r#"<worksheet xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main">
<sheetFormatPr defaultColWidth="22" defaultRowHeight="15"/><sheetData>"#;

/// The value of a cell. None is a formula.
#[derive(Clone, Debug, PartialEq)]
pub enum SheetCell {
    /// No value.
    Empty,
    /// True or false.
    Bool(bool),
    /// A whole number. One of more than 15 digits becomes a text.
    Int(i64),
    /// Any other number.
    Float(f64),
    /// A text, whatever it looks like.
    Text(String),
}

/// A workbook that is being written. After an error it can only be dropped.
pub struct XlsxWriter<W: Write> {
    archive: ZipWriter<StreamWriter<Fused<W>>>,
    names: Vec<String>,
    /// Counts the row with the names, too.
    row_count: u64,
    sheet_bytes: usize,
}

/// An output that takes no more bytes once it has reported an error. An archive that is dropped
/// writes its end, and would print the same error again.
struct Fused<W> {
    out: W,
    has_failed: bool,
}

impl<W: Write> XlsxWriter<W> {
    /// Begins a sheet for `row_count` rows. The first column is that of the ids.
    ///
    /// # Errors
    /// More rows or columns than a sheet holds, or a failed write.
    pub fn new(out: W, names: Vec<String>, row_count: u64) -> io::Result<Self> {
        check_row_count(row_count)?;
        if names.len() > COLUMNS_MAX {
            return Err(io::Error::other(format!(
                "a sheet holds {COLUMNS_MAX} columns, not {}; give --leave-out, or choose another format",
                names.len()
            )));
        }
        let heading = Vec::from_iter(names.iter().cloned().map(SheetCell::Text));
        let archive = ZipWriter::new_stream(Fused { out, has_failed: false });
        let mut writer = Self { archive, names, row_count: 0, sheet_bytes: 0 };
        writer.begin_part("[Content_Types].xml")?.write_all(CONTENT_TYPES.as_bytes())?;
        writer.begin_part("_rels/.rels")?.write_all(PACKAGE_LINKS.as_bytes())?;
        writer.begin_part("xl/_rels/workbook.xml.rels")?.write_all(WORKBOOK_LINKS.as_bytes())?;
        writer.begin_part("xl/styles.xml")?.write_all(STYLES.as_bytes())?;
        writer.begin_part("xl/worksheets/sheet1.xml")?.write_all(SHEET_START.as_bytes())?;
        writer.write(&heading)?;
        Ok(writer)
    }

    /// Appends a row.
    ///
    /// # Errors
    /// A text that no cell holds, a full sheet, or a failed write.
    ///
    /// # Panics
    /// Unless there is a cell for each column.
    pub fn write(&mut self, cells: &[SheetCell]) -> io::Result<()> {
        assert_eq!(cells.len(), self.names.len(), "a cell for each column");
        check_row_count(self.row_count)?;
        self.check_lengths(cells)?;
        self.row_count += 1;
        let mut xml = Vec::new();
        write!(xml, r#"<row r="{}">"#, self.row_count)?;
        for (column, cell) in cells.iter().enumerate() {
            write_cell(&mut xml, &format!("{}{}", column_letters(column), self.row_count), cell)?;
        }
        xml.extend_from_slice(b"</row>");
        self.sheet_bytes += xml.len();
        if self.sheet_bytes > SHEET_BYTES_MAX {
            return Err(io::Error::other(format!(
                "a sheet holds {SHEET_BYTES_MAX} bytes, and the rows have more; give --filter or --leave-out, or choose another format"
            )));
        }
        self.archive.write_all(&xml)
    }

    /// Ends the sheet and the archive.
    ///
    /// # Errors
    /// A failed write.
    pub fn finish(mut self) -> io::Result<()> {
        self.archive.write_all(b"</sheetData></worksheet>")?;
        // This part comes last, so that what a failed export leaves in a pipe is no workbook.
        self.begin_part("xl/workbook.xml")?.write_all(WORKBOOK.as_bytes())?;
        let mut fused = self.archive.finish()?.into_inner();
        assert!(!fused.has_failed, "a failed write ends the workbook");
        fused.flush()
    }

    fn begin_part(&mut self, name: &str) -> io::Result<&mut dyn Write> {
        let options = SimpleFileOptions::default()
            .compression_method(CompressionMethod::Deflated)
            .compression_level(Some(2));
        self.archive.start_file(name, options)?;
        self.archive.write_all(PROLOGUE.as_bytes())?;
        Ok(&mut self.archive)
    }

    fn check_lengths(&self, cells: &[SheetCell]) -> io::Result<()> {
        for (name, cell) in self.names.iter().zip(cells) {
            let SheetCell::Text(text) = cell else { continue };
            let letter_count = text.encode_utf16().count();
            if letter_count > CELL_LETTERS_MAX {
                return Err(io::Error::other(format!(
                    "column `{name}` of row {} has {letter_count} letters, and a cell holds {CELL_LETTERS_MAX}; give --leave-out {name}, or choose another format",
                    shown(&cells[0].to_text())
                )));
            }
        }
        Ok(())
    }
}

impl SheetCell {
    fn to_text(&self) -> String {
        match self {
            Self::Empty => String::new(),
            Self::Bool(value) => value.to_string(),
            Self::Int(value) => value.to_string(),
            Self::Float(value) => value.to_string(),
            Self::Text(text) => text.clone(),
        }
    }
}

impl<W: Write> Write for Fused<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if !self.has_failed {
            self.out.write_all(bytes).inspect_err(|_| self.has_failed = true)?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

fn check_row_count(row_count: u64) -> io::Result<()> {
    if row_count > ROWS_MAX {
        return Err(io::Error::other(format!(
            "a sheet holds {ROWS_MAX} rows, not {row_count}; select fewer with --filter, or choose another format"
        )));
    }
    Ok(())
}

/// `A` for column 0, and `AA` for column 26.
fn column_letters(column: usize) -> String {
    let mut letters = if column < 26 { String::new() } else { column_letters(column / 26 - 1) };
    letters.extend(('A'..='Z').nth(column % 26));
    letters
}

fn write_cell(xml: &mut Vec<u8>, place: &str, cell: &SheetCell) -> io::Result<()> {
    match cell {
        SheetCell::Empty => Ok(()),
        SheetCell::Bool(value) => {
            write!(xml, r#"<c r="{place}" t="b"><v>{}</v></c>"#, u8::from(*value))
        }
        SheetCell::Int(value) if value.unsigned_abs() <= EXACT_INTEGER_MAX => {
            write!(xml, r#"<c r="{place}" s="2"><v>{value}</v></c>"#)
        }
        SheetCell::Float(value) if value.is_finite() => {
            write!(xml, r#"<c r="{place}"><v>{value:e}</v></c>"#)
        }
        SheetCell::Int(_) | SheetCell::Float(_) | SheetCell::Text(_) => write!(
            xml,
            r#"<c r="{place}" s="1" t="inlineStr"><is><t xml:space="preserve">{}</t></is></c>"#,
            escaped(&cell.to_text())
        ),
    }
}

/// A text as XML. A letter that XML forbids is spelled like `_x001B_`.
fn escaped(text: &str) -> String {
    let mut xml = String::with_capacity(text.len());
    for (at, letter) in text.char_indices() {
        match letter {
            '&' => xml.push_str("&amp;"),
            '<' => xml.push_str("&lt;"),
            '>' => xml.push_str("&gt;"),
            '\r' => xml.push_str("&#13;"),
            '_' if begins_like_escape(&text[at..]) => xml.push_str("_x005F_"),
            _ if is_forbidden(letter) => xml.push_str(&format!("_x{:04X}_", u32::from(letter))),
            _ => xml.push(letter),
        }
    }
    xml
}

fn is_forbidden(letter: char) -> bool {
    matches!(letter, '\0'..='\x08' | '\x0b' | '\x0c' | '\x0e'..='\x1f' | '\u{fffe}' | '\u{ffff}')
}

/// LibreOffice also takes fewer than four digits. The last `_` may be the first of a real escape.
fn begins_like_escape(text: &str) -> bool {
    let Some(rest) = text.strip_prefix("_x") else { return false };
    let digit_count = rest.bytes().take(4).take_while(u8::is_ascii_hexdigit).count();
    digit_count > 0 && rest[digit_count..].starts_with(|next| next == '_' || is_forbidden(next))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn writer(column_count: usize, row_count: u64) -> io::Result<XlsxWriter<io::Sink>> {
        XlsxWriter::new(io::sink(), vec!["a".to_owned(); column_count], row_count)
    }

    #[track_caller]
    fn refused<T>(outcome: io::Result<T>, words: &str) {
        let said = outcome.map(drop).unwrap_err().to_string();
        assert!(said.contains(words), "{said}");
    }

    #[test]
    fn each_limit_is_reached_and_then_refused() {
        writer(COLUMNS_MAX, ROWS_MAX).unwrap().finish().unwrap();
        refused(writer(COLUMNS_MAX + 1, 0), "16384 columns, not 16385");
        refused(writer(1, ROWS_MAX + 1), "1048575 rows, not 1048576");

        let row = |text: String| [SheetCell::Int(7), SheetCell::Text(text)];
        let mut sheet = writer(2, 0).unwrap();
        sheet.write(&row("ä".repeat(CELL_LETTERS_MAX))).unwrap();
        refused(sheet.write(&row("😀".repeat(16_384))), "row `7` has 32768 letters");

        let mut sheet = XlsxWriter { row_count: ROWS_MAX, ..writer(1, 0).unwrap() };
        sheet.write(&[SheetCell::Empty]).unwrap();
        refused(sheet.write(&[SheetCell::Empty]), "1048575 rows");

        let mut sheet = XlsxWriter { sheet_bytes: SHEET_BYTES_MAX, ..writer(1, 0).unwrap() };
        refused(sheet.write(&[SheetCell::Empty]), "4000000000 bytes");
    }

    #[test]
    fn a_full_disk_is_reported_wherever_it_strikes() {
        let write = |out: &mut dyn Write| XlsxWriter::new(out, vec!["id".to_owned()], 0)?.finish();
        let mut whole = Vec::new();
        write(&mut whole).unwrap();
        for room in (0..whole.len()).rev().step_by(37) {
            let error = write(&mut &mut whole[..room]).unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::WriteZero, "{room}: {error}");
        }
    }

    #[test]
    fn texts_are_escaped_once() {
        assert_eq!(escaped("<a>&\r\n\0\u{ffff}"), "&lt;a&gt;&amp;&#13;\n_x0000__xFFFF_");
        assert_eq!(escaped("_x0041_x9_ a_x1.png"), "_x005F_x0041_x005F_x9_ a_x1.png");
        assert_eq!(escaped("_x0041\x01"), "_x005F_x0041_x0001_");
    }

    #[test]
    fn columns_have_the_letters_of_a_spreadsheet() {
        let letters = [0, 25, 26, 701, 702, COLUMNS_MAX - 1].map(column_letters);
        assert_eq!(letters, ["A", "Z", "AA", "ZZ", "AAA", "XFD"]);
    }
}
