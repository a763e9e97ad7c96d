//! The key that ends the live screen.

use rustix::termios::{self, LocalModes, OptionalActions, SpecialCodeIndex, Termios};
use std::io::stdin;
use std::time::Duration;

/// The time between two looks at the keyboard. A read that blocks could not be ended by a signal.
const PAUSE: Duration = Duration::from_millis(50);

/// Gives the terminal its modes back when it is dropped.
struct Modes(Termios);

impl Drop for Modes {
    fn drop(&mut self) {
        set(&self.0);
    }
}

/// Waits for `q`, without Enter. If standard input is no terminal, it waits forever.
pub(super) async fn quit() {
    let mut before = None;
    loop {
        if before.is_none() && is_ours() {
            before = termios::tcgetattr(stdin()).ok().map(Modes);
        }
        if before.as_ref().is_some_and(|modes| is_pressed(modes.0.clone())) {
            return;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// The modes are set each time, since a shell puts its own in place after Ctrl-Z.
fn is_pressed(mut modes: Termios) -> bool {
    modes.local_modes.remove(LocalModes::ICANON | LocalModes::ECHO);
    modes.special_codes[SpecialCodeIndex::VMIN] = 0;
    modes.special_codes[SpecialCodeIndex::VTIME] = 0;
    let mut keys = [0_u8; 64];
    set(&modes)
        && rustix::io::read(stdin(), &mut keys).is_ok()
        && keys.iter().any(|key| key.eq_ignore_ascii_case(&b'q'))
}

fn set(modes: &Termios) -> bool {
    is_ours() && termios::tcsetattr(stdin(), OptionalActions::Now, modes).is_ok()
}

/// A job in the background is stopped if it touches the terminal.
fn is_ours() -> bool {
    termios::tcgetpgrp(stdin()).is_ok_and(|group| group == rustix::process::getpgrp())
}
