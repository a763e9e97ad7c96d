//! Cuts a text into words.

mod spelled;

use crate::analyser::{Analyser, Split, Word};
use crate::letters::{Class, each_letter, is_flag};
use spelled::{APOSTROPHE, Out, RAISED, Role, Run};
use std::ops::Range;

/// The signs within the code of a product.
const JOINERS: [char; 6] = ['-', '.', '/', '_', ',', '‐'];

/// The state between two letters.
struct Cutter<'a> {
    out: Out<'a>,
    split: Split,
    /// A bit for each sign of ASCII that may stand within a word or a name.
    inner_signs: u128,
    /// The word, part or unspaced character that has not ended.
    open: Run,
    /// The name that the part belongs to, or the unspaced character before this one.
    outer: Run,
    /// That of `open`.
    position: u32,
    /// The class of the last character that is no mark.
    last: Class,
    /// A sign behind `open`. The next character decides whether the word goes on.
    pending: Option<char>,
    /// Where the last of several capitals begins, in `open` and in the text, and where the letter
    /// before it ends.
    capital: Option<[usize; 3]>,
}

impl Analyser {
    /// Calls `visit` for each word, and returns the number of positions. A whole name comes after
    /// its parts.
    pub fn each_word(self, text: &str, visit: &mut dyn FnMut(Word<'_>)) -> u32 {
        cut(self, text, visit)
    }
}

fn cut(analyser: Analyser, text: &str, visit: &mut dyn FnMut(Word<'_>)) -> u32 {
    let symbols = (!analyser.is_first()).then_some(&analyser.symbols);
    let joiners = JOINERS.into_iter().filter(|_| analyser.split == Split::Products);
    let later = symbols.into_iter().flat_map(|symbols| symbols.iter().chain(['\'', '`']));
    let signs = later.chain(joiners).chain(['_']).filter(char::is_ascii);
    let mut cutter = Cutter {
        out: Out::new(&analyser, visit),
        split: analyser.split,
        inner_signs: signs.fold(0, |bits, sign| bits | 1 << u32::from(sign)),
        open: Run::default(),
        outer: Run::default(),
        position: 0,
        last: Class::Gap,
        pending: None,
        capital: None,
    };
    let mut start = 0;
    while start < text.len() {
        start = cutter.take_plain(text, start);
        let gap = (start..text.len()).find(|at| cutter.is_plain_gap(text.as_bytes(), *at));
        let end = gap.map_or(text.len(), |at| at + 1);
        each_letter(&text[start..end], symbols, |letter, class, bytes| {
            cutter.take(letter, class, start + bytes.start..start + bytes.end);
        });
        cutter.end_all();
        start = end;
    }
    cutter.position
}

impl Cutter<'_> {
    /// Whether a byte ends all words: ASCII that is in no name, and that no mark can follow.
    #[inline]
    fn is_plain_gap(&self, text: &[u8], at: usize) -> bool {
        let byte = text[at];
        let is_gap =
            byte.is_ascii() && !byte.is_ascii_alphanumeric() && self.inner_signs >> byte & 1 == 0;
        is_gap && text.get(at + 1).is_none_or(u8::is_ascii)
    }

    /// Takes whole words of ASCII at once, from a place between words. Returns where it has stopped.
    fn take_plain(&mut self, text: &str, mut start: usize) -> usize {
        let bytes = text.as_bytes();
        while self.split == Split::Words && start < bytes.len() {
            let end =
                start + bytes[start..].iter().take_while(|it| it.is_ascii_alphanumeric()).count();
            if end < bytes.len() && !self.is_plain_gap(bytes, end) {
                break;
            }
            if start < end {
                self.out.give_plain(&text[start..end], self.position, start..end);
                self.position = self.position.saturating_add(1);
            }
            start = bytes.len().min(end + 1);
        }
        start
    }

    #[inline]
    fn take(&mut self, letter: char, class: Class, bytes: Range<usize>) {
        let is_in_word =
            !self.open.text.is_empty() && !matches!(self.last, Class::Unspaced | Class::Emoji);
        if let Some(sign) = self.pending.take() {
            if self.goes_on(sign, class) {
                return self.add(letter, class, &bytes);
            }
            self.end_all();
            return self.take(letter, class, bytes);
        }
        let is_joiner = self.split == Split::Products && JOINERS.contains(&letter);
        match class {
            Class::Mark if self.open.text.is_empty() => return,
            Class::Mark => {}
            Class::Apostrophe if is_in_word => return self.pending = Some(APOSTROPHE),
            Class::Gap | Class::Underscore if is_in_word && is_joiner => {
                return self.pending = Some(letter);
            }
            Class::Gap | Class::Apostrophe => return self.end_all(),
            Class::Underscore if self.split != Split::Code => return self.end_all(),
            Class::Unspaced if self.last == Class::Unspaced => self.end_character(),
            Class::Emoji if is_flag(letter) && self.open.text.parse().is_ok_and(is_flag) => {}
            Class::Unspaced | Class::Emoji => self.end_all(),
            _ if matches!(self.last, Class::Unspaced | Class::Emoji) => self.end_all(),
            Class::Raised if self.last == Class::Digit => self.end_all(),
            Class::Upper
            | Class::Lower
            | Class::Uncased
            | Class::Digit
            | Class::Raised
            | Class::Underscore => {
                self.part_before(class, bytes.start);
            }
        }
        self.add(letter, class, &bytes);
    }

    #[inline]
    fn add(&mut self, letter: char, class: Class, bytes: &Range<usize>) {
        if class != Class::Mark {
            self.last = class;
        }
        if class != Class::Underscore {
            self.open.push(letter, bytes, self.position);
        }
        if self.split != Split::Words && !matches!(self.last, Class::Unspaced | Class::Emoji) {
            self.outer.push(letter, bytes, self.position);
        }
    }

    /// Whether a word or a name goes on behind a sign, with a character of this class.
    fn goes_on(&mut self, sign: char, class: Class) -> bool {
        let is_letter = matches!(class, Class::Upper | Class::Lower | Class::Uncased);
        let is_number = self.last == Class::Digit && class == Class::Digit;
        self.capital = None;
        match sign {
            APOSTROPHE if is_letter => self.add_sign(sign),
            '.' | ',' if is_number => self.add_sign(sign),
            APOSTROPHE | ',' => return false,
            _ if is_letter || class == Class::Digit => self.end_word(),
            _ => return false,
        }
        true
    }

    fn add_sign(&mut self, sign: char) {
        self.open.text.push(sign);
        self.outer.text.extend((self.split != Split::Words).then_some(sign));
    }

    /// Ends a part of a name, if a character of this class shows that it has ended.
    fn part_before(&mut self, class: Class, start: usize) {
        let is_digit = |class| matches!(class, Class::Digit | Class::Raised);
        match (self.split, self.capital.take(), class) {
            (Split::Products, ..) if is_digit(class) != is_digit(self.last) => self.end_word(),
            (_, _, Class::Raised) if !self.open.text.is_empty() && self.last != class => {
                self.add_sign(RAISED)
            }
            (Split::Code, _, Class::Upper) if self.last == Class::Upper => {
                self.capital = Some([self.open.text.len(), start, self.open.bytes.end]);
            }
            (Split::Code, _, Class::Upper | Class::Underscore) => self.end_word(),
            // In `HTTPServer`, the last capital begins the next part.
            (Split::Code, Some([at, start, before]), Class::Lower) => {
                let text = self.open.text.split_off(at);
                let end = std::mem::replace(&mut self.open.bytes.end, before);
                self.end_word();
                self.open = Run { text, bytes: start..end, position: self.position };
            }
            _ => {}
        }
    }

    fn end_word(&mut self) {
        if !self.open.text.is_empty() {
            self.out.give(&self.open, Role::Main);
            self.open.text.clear();
            self.position = self.position.saturating_add(1);
        }
    }

    /// Ends an unspaced character that has a neighbour.
    fn end_character(&mut self) {
        if !self.outer.text.is_empty() {
            self.outer.text.push_str(&self.open.text);
            self.outer.bytes.end = self.open.bytes.end;
            self.out.give(&self.outer, Role::Main);
        }
        self.out.give(&self.open, Role::Character);
        std::mem::swap(&mut self.open, &mut self.outer);
        self.open.text.clear();
        self.position = self.position.saturating_add(1);
    }

    fn end_all(&mut self) {
        if self.last == Class::Unspaced && !self.outer.text.is_empty() {
            self.end_character();
        } else {
            let has_parts = self.outer.text.len() > self.open.text.len();
            self.end_word();
            // Underscores alone are no name.
            if has_parts && self.position > self.outer.position {
                self.out.give(&self.outer, Role::Name(self.position - self.outer.position));
            }
        }
        self.outer.text.clear();
        (self.last, self.pending, self.capital) = (Class::Gap, None, None);
    }
}
