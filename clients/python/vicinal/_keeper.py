"""A process that runs a local server and cleans up after it, even if its owner is killed.

Arguments: the owner's process id, the folder to remove, and the server's command.
The kernel's parent-death signal would not do, since it fires when the starting thread ends.
"""

import os
import select
import shutil
import signal
import subprocess
import sys

_POLL_S = 0.2
_STOP_S = 60


def main() -> int:
    owner, folder, *command = sys.argv[1:]
    # macOS lacks `sigtimedwait`, so the signals are read from a pipe.
    signals, writer = os.pipe()
    os.set_blocking(writer, False)
    signal.set_wakeup_fd(writer)
    for number in (signal.SIGTERM, signal.SIGCHLD):
        signal.signal(number, lambda _number, _frame: None)
    try:
        server = subprocess.Popen(command)
        while server.poll() is None and os.getppid() == int(owner):
            has_signal = select.select([signals], [], [], _POLL_S)[0]
            if has_signal and os.read(signals, 1)[0] == signal.SIGTERM:
                break
        server.terminate()
        try:
            return server.wait(_STOP_S)
        except subprocess.TimeoutExpired:
            server.kill()
            return server.wait()
    finally:
        shutil.rmtree(folder)


if __name__ == "__main__":
    sys.exit(main())
