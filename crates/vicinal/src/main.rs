//! `vicinal`, the one binary: the server, the commands that talk to one, and the
//! benchmarks.
//!
//! Results go to standard output, and everything else to standard error. An error is one line that
//! says what to do. The exit code is 1 for a failure, 2 for wrong usage, and 3 if `bench gpu` found
//! no device.

mod cli;
mod commands;

use std::process::ExitCode;
use vicinal_documents::{CONVERT_COMMAND, convert_as_child};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

fn main() -> ExitCode {
    vicinal_types::declare_release(env!("CARGO_PKG_VERSION"));
    let mut arguments = std::env::args_os().skip(1);
    // An import calls this for each file that it converts. People never do.
    let outcome = if arguments.next().is_some_and(|first| first == CONVERT_COMMAND) {
        convert_as_child(arguments).map_err(Failure::new)
    } else {
        cli::Cli::from_arguments().run()
    };
    match outcome {
        Ok(()) | Err(Failure::OutputClosed) => ExitCode::SUCCESS,
        Err(failure) => {
            output::note(format_args!("error: {failure}"));
            match failure {
                Failure::NoDevice(_) => ExitCode::from(3),
                Failure::Message(_) | Failure::OutputClosed => ExitCode::FAILURE,
            }
        }
    }
}
