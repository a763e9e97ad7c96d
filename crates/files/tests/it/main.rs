//! Files as other programs and people write them give the right rows, or a reason and a way out.

mod binary;
mod bytes;
mod console;
mod csv;
mod documents;
mod folders;
mod four;
mod json;
mod limits;
mod multi;
mod numbers;
mod outcome;
mod streams;
mod texts;
mod typing;
mod words;
