//! Bounds the time and the memory that checking one filter may take.
//!
//! A short text can ask for much: a parameter is copied at each use, and a class of characters is
//! expanded for each case.

use crate::parameters::Parameters;
use crate::value::Value;
use vicinal_types::limits;

/// Bytes of constants and operands, beyond one use of each parameter. It is 16 of the longest lists.
const CONSTANT_BYTES_MAX: usize = 32 << 20;

/// Bytes of all patterns as they are written. A parameter allows no more than the filter's text.
const PATTERN_BYTES_MAX: usize = limits::FILTER_BYTES_MAX;

/// Bytes of all compiled patterns. Compiling one of these mebibytes takes up to 8 ms.
const COMPILED_BYTES_MAX: usize = 8 << 20;

/// Characters that the classes of all patterns are expanded to. Each takes up to 10 ns.
const CHARACTERS_MAX: usize = 5_000_000;

/// The first patterns of a filter get the full cache for their searches, and later ones a quarter.
const LARGE_CACHES_MAX: usize = 8;

/// The caches of a pattern grow while it is used. They are counted as so many times its own size.
const CACHE_FACTOR: usize = 16;

/// What a check may still use. An error is the message for the user.
pub(crate) struct Allowance {
    constant_bytes: usize,
    pattern_bytes: usize,
    compiled_bytes: usize,
    characters: usize,
    large_caches: usize,
    /// About the memory of what the check has built.
    pub(crate) built_bytes: usize,
}

impl Allowance {
    /// For a filter of a request, with these parameters.
    pub(crate) fn of_request(parameters: &Parameters) -> Self {
        Self {
            constant_bytes: CONSTANT_BYTES_MAX + parameters.values().map(bytes_of).sum::<usize>(),
            pattern_bytes: PATTERN_BYTES_MAX,
            compiled_bytes: COMPILED_BYTES_MAX,
            characters: CHARACTERS_MAX,
            large_caches: LARGE_CACHES_MAX,
            built_bytes: 0,
        }
    }

    /// For a filter of the log, which must be applied whatever it costs.
    pub(crate) fn of_log() -> Self {
        Self {
            constant_bytes: usize::MAX,
            pattern_bytes: usize::MAX,
            compiled_bytes: usize::MAX,
            characters: usize::MAX,
            large_caches: LARGE_CACHES_MAX,
            built_bytes: 0,
        }
    }

    pub(crate) fn take_constant(&mut self, bytes: usize) -> Result<(), String> {
        self.built_bytes += bytes;
        take(&mut self.constant_bytes, bytes).ok_or_else(|| format!(
            "the filter takes more than {CONSTANT_BYTES_MAX} bytes with a copy of each value at each use; use a large parameter less often"
        ))
    }

    pub(crate) fn take_pattern(&mut self, bytes: usize) -> Result<(), String> {
        take(&mut self.pattern_bytes, bytes).ok_or_else(|| {
            format!("the patterns have more than {PATTERN_BYTES_MAX} bytes together; shorten them")
        })
    }

    pub(crate) fn take_compiled(&mut self, bytes: usize) -> Result<(), String> {
        self.built_bytes += bytes + (CACHE_FACTOR * bytes).min(limits::FILTER_PATTERN_BYTES_MAX);
        take(&mut self.compiled_bytes, bytes).ok_or_else(|| format!(
            "the patterns take more than {COMPILED_BYTES_MAX} bytes together when compiled; shorten them"
        ))
    }

    pub(crate) fn take_characters(&mut self, count: usize) -> Result<(), String> {
        take(&mut self.characters, count).ok_or_else(|| format!(
            "the classes of the patterns expand to more than {CHARACTERS_MAX} characters; use fewer or smaller ones, above all under (?i)"
        ))
    }

    /// The bytes that the next pattern may cache for each thread.
    pub(crate) fn take_cache(&mut self) -> usize {
        let is_large = take(&mut self.large_caches, 1).is_some();
        limits::FILTER_PATTERN_BYTES_MAX / if is_large { 1 } else { 4 }
    }
}

/// The memory of a value.
pub(crate) fn bytes_of(value: &Value) -> usize {
    size_of::<Value>()
        + match value {
            Value::Text(text) => text.len(),
            Value::List(values) => values.iter().map(bytes_of).sum(),
            Value::Bool(_)
            | Value::Int(_)
            | Value::Float(_)
            | Value::Timestamp(_)
            | Value::Interval(_) => 0,
        }
}

fn take(left: &mut usize, amount: usize) -> Option<()> {
    left.checked_sub(amount).map(|rest| *left = rest)
}
