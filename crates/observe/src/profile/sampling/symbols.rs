//! The names of functions, from the symbol tables of the program and its libraries.
//!
//! The crate `backtrace` would read debug information, and keep it in memory for good. Packages have
//! none, and `pprof` merges samples by function, so lines would be wrong anyway. This reads the
//! table once from front to back, and keeps nothing. It knows ELF of 64 bits, little-endian.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _, Seek as _, SeekFrom};
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

/// The running program, also if its file was replaced.
const PROGRAM: &str = "/proc/self/exe";

const MAGIC: &[u8] = b"\x7fELF\x02\x01";
const SEGMENT_BYTES: usize = 56;
const SECTION_BYTES: usize = 64;
const SYMBOL_BYTES: usize = 24;
const LOADED_SEGMENT: u64 = 1;
const ALL_SYMBOLS: u64 = 2;
const EXPORTED_SYMBOLS: u64 = 11;
const FUNCTION: u8 = 2;

/// Code of a file in memory.
struct Mapping<'a> {
    addresses: Range<u64>,
    file_offset: u64,
    path: &'a Path,
}

/// Names every address. One without a symbol gets the name of its file, as in `[libc.so.6]`.
pub(super) fn names(addresses: &BTreeSet<u64>) -> io::Result<BTreeMap<u64, String>> {
    let mut names: BTreeMap<_, _> = addresses.iter().map(|at| (*at, "[unknown]".into())).collect();
    let (maps, program) = (std::fs::read("/proc/self/maps")?, std::fs::read_link(PROGRAM)?);
    for mapping in String::from_utf8_lossy(&maps).lines().filter_map(code_mapping) {
        if addresses.range(mapping.addresses.clone()).next().is_none() {
            continue;
        }
        let file = mapping.path.file_name().unwrap_or_default().to_string_lossy();
        for (_, name) in names.range_mut(mapping.addresses.clone()) {
            *name = format!("[{}]", file.trim_matches(['[', ']']));
        }
        if mapping.path == program {
            look_up(&File::open(PROGRAM)?, &mapping, &mut names)?;
        } else if mapping.path.is_absolute()
            && let Err(error) =
                File::open(mapping.path).and_then(|file| look_up(&file, &mapping, &mut names))
        {
            tracing::debug!(%error, %file, "a profile lacks the names of a library's functions");
        }
    }
    Ok(names)
}

/// Reads a line like `7f00-7f80 r-xp 00026000 fe:00 1234   /usr/lib/libc.so.6`. Users' files are
/// never mapped as code.
fn code_mapping(line: &str) -> Option<Mapping<'_>> {
    let hex = |text| u64::from_str_radix(text, 16).ok();
    let mut fields = line.splitn(6, ' ');
    let (start, end) = fields.next()?.split_once('-')?;
    let (rights, offset, path) = (fields.next()?, fields.next()?, fields.nth(2)?.trim_start());
    let (addresses, path) = (hex(start)?..hex(end)?, Path::new(path));
    let is_code = rights.contains('x') && !path.as_os_str().is_empty();
    is_code.then_some(Mapping { addresses, file_offset: hex(offset)?, path })
}

/// Replaces the names of the addresses that lie in a function of this file.
fn look_up(
    file: &File,
    mapping: &Mapping<'_>,
    names: &mut BTreeMap<u64, String>,
) -> io::Result<()> {
    let invalid = |what| io::Error::new(io::ErrorKind::InvalidData, what);
    let header = read(file, 0, 64)?;
    if !header.starts_with(MAGIC) {
        return Err(invalid("the file is not ELF of 64 bits, little-endian"));
    }
    let count = |at: usize| usize::from(u16::from_le_bytes([header[at], header[at + 1]]));
    let segments = read(file, number(&header[32..40]), count(56) * SEGMENT_BYTES)?;
    let sections = read(file, number(&header[40..48]), count(60) * SECTION_BYTES)?;
    let shift = shift(&segments, mapping).ok_or_else(|| invalid("no segment has the code"))?;
    let sections = || sections.as_chunks::<SECTION_BYTES>().0.iter();
    let of_kind = |kind| sections().find(|section| number(&section[4..8]) == kind);
    let table = of_kind(ALL_SYMBOLS).or_else(|| of_kind(EXPORTED_SYMBOLS));
    let table = table.ok_or_else(|| invalid("the file has no symbols"))?;
    let texts = (0..).zip(sections()).find(|(at, _)| *at == number(&table[40..44]));
    let (_, texts) = texts.ok_or_else(|| invalid("the symbols have no names"))?;

    let (mut reader, mut symbol, mut found) = (BufReader::new(file), [0; SYMBOL_BYTES], Vec::new());
    reader.seek(SeekFrom::Start(number(&table[24..32])))?;
    for _ in 0..number(&table[32..40]) / SYMBOL_BYTES as u64 {
        reader.read_exact(&mut symbol)?;
        let start = number(&symbol[8..16]).wrapping_add(shift);
        let code = start..start.saturating_add(number(&symbol[16..24]));
        if symbol[4] & 0xf == FUNCTION
            && mapping.addresses.contains(&start)
            && names.range(code.clone()).next().is_some()
        {
            found.push((number(&symbol[..4]), code));
        }
    }
    for (text_offset, code) in found {
        let mut mangled = Vec::new();
        reader.seek(SeekFrom::Start(number(&texts[24..32]) + text_offset))?;
        reader.read_until(0, &mut mangled)?;
        mangled.pop();
        let symbol =
            pprof::Symbol { name: Some(mangled), addr: None, lineno: None, filename: None };
        let function = symbol.name();
        names.range_mut(code).for_each(|(_, name)| name.clone_from(&function));
    }
    Ok(())
}

/// What must be added to the addresses in the file's tables to get those in memory.
fn shift(segments: &[u8], mapping: &Mapping<'_>) -> Option<u64> {
    let mapped_end = mapping.file_offset + (mapping.addresses.end - mapping.addresses.start);
    segments.as_chunks::<SEGMENT_BYTES>().0.iter().find_map(|segment| {
        let is_code = number(&segment[..4]) == LOADED_SEGMENT && segment[4] & 1 == 1;
        let (offset, address) = (number(&segment[8..16]), number(&segment[16..24]));
        let is_mapped =
            offset < mapped_end && mapping.file_offset < offset + number(&segment[32..40]);
        let file_start = mapping.addresses.start.wrapping_sub(mapping.file_offset);
        (is_code && is_mapped).then(|| file_start.wrapping_add(offset).wrapping_sub(address))
    })
}

fn read(file: &File, offset: u64, length: usize) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; length];
    file.read_exact_at(&mut bytes, offset)?;
    Ok(bytes)
}

fn number(little_endian: &[u8]) -> u64 {
    little_endian.iter().rev().fold(0, |sum, byte| sum << 8 | u64::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_function_has_its_name_and_other_memory_has_none() {
        let code = code_mapping as fn(&str) -> Option<Mapping<'_>> as usize as u64;
        let found = names(&[8, code, code + 1].into()).expect("the program has symbols");
        let name = "vicinal_observe::profile::sampling::symbols::code_mapping";
        assert_eq!(found.into_values().collect::<Vec<_>>(), ["[unknown]", name, name]);
    }

    #[test]
    fn only_code_is_looked_at() {
        let path = |line| code_mapping(line).map(|mapping| mapping.path);
        assert_eq!(path("10-20 r-xp 00001000 fe:00 7    /a b/c"), Some(Path::new("/a b/c")));
        assert_eq!(path("10-20 r--s 00000000 fe:00 7    /data/rows"), None);
        assert_eq!(path("10-20 rwxp 00000000 00:00 0 "), None);
    }
}
