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
    // An import calls the first for each file that it converts, and a server the second for each model.
    let outcome = match arguments.next().as_ref().and_then(|first| first.to_str()) {
        Some(CONVERT_COMMAND) => convert_as_child(arguments).map_err(Failure::new),
        #[cfg(feature = "inference")]
        Some(vicinal_inference::RUN_COMMAND) => {
            vicinal_inference::run_as_child().map_err(Failure::new)
        }
        _ => cli::Cli::from_arguments().run(),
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
