//! Tests that scalar indexes agree with their column and refuse invalid bytes.

mod agreement;
mod choice;
mod columns;
mod hostile;
mod leading;
mod paths;
mod places;
