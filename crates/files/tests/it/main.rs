//! Files as other programs and people write them give the right rows, or a reason and a way out.

mod binary;
mod csv;
mod json;
mod outcome;
mod streams;
mod typing;
