//! Compiles every kernel without a device. It either targets the given compute capabilities, or
//! builds PTX ahead of time into a folder for machines without NVRTC.
//!
//! `cargo run -p vicinal-gpu --example compile -- 80 90 100`
//! `cargo run -p vicinal-gpu --example compile -- ahead FOLDER 80`

use std::process::ExitCode;
use std::sync::Arc;
use vicinal_gpu::{KernelFolder, Module, Target, compile};
use vicinal_storage::FileDisk;

#[expect(clippy::print_stdout, clippy::print_stderr, reason = "an example talks to its user")]
fn main() -> ExitCode {
    let mut arguments = std::env::args().skip(1).peekable();
    let folder = arguments.next_if(|first| first == "ahead").and_then(|_| arguments.next());
    let folder = folder.map(|path| KernelFolder::new(Arc::new(FileDisk), path));
    let mut failed = 0;
    for capability in arguments {
        let Ok(capability) = capability.parse() else {
            eprintln!("{capability} is no compute capability; 90 stands for 9.0");
            return ExitCode::FAILURE;
        };
        let target = match &folder {
            None => Target::Machine(capability),
            Some(_) => Target::Portable(capability),
        };
        for module in Module::all() {
            let compiled = match &folder {
                None => compile(module, target).map(|code| code.len()),
                Some(folder) => folder.build_ahead(module, capability),
            };
            match compiled {
                Ok(bytes) => println!("{target} {}: {bytes} bytes", module.name()),
                Err(error) => {
                    eprintln!("{error}");
                    failed += 1;
                }
            }
        }
    }
    if failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
