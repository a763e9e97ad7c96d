//! The question before a step that is hard to take back.

use std::io::IsTerminal as _;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// Whether somebody sees a question, and can answer it.
pub(crate) fn is_attended() -> bool {
    std::io::stdin().is_terminal() && std::io::stderr().is_terminal()
}

/// Asks the user at the terminal for confirmation.
pub(crate) fn confirmed(action: &str, name: &str) -> Result<bool, Failure> {
    let input = std::io::stdin();
    if !input.is_terminal() {
        return Err(Failure::new(format!(
            "there is no terminal on which to confirm; add --yes to {action}"
        )));
    }
    output::note(format_args!("{action}? Type `{name}`:"));
    let mut answer = String::new();
    let read = input.read_line(&mut answer);
    read.map_err(|error| Failure::new(format!("cannot read the answer: {error}")))?;
    Ok(answer.trim() == name)
}
