"""A process that runs a local server and cleans up after it, even if its owner is killed.

Arguments: the owner's process id, the folder to remove, and the server's command.
The kernel's parent-death signal would not do, since it fires when the starting thread ends.
"""

import os
import shutil
import signal
import subprocess
import sys

_POLL_S = 0.2
_STOP_S = 60


def main() -> int:
    owner, folder, *command = sys.argv[1:]
    signals = {signal.SIGTERM, signal.SIGCHLD}
    try:
        server = subprocess.Popen(command)
        signal.pthread_sigmask(signal.SIG_BLOCK, signals)
        while server.poll() is None and os.getppid() == int(owner):
            received = signal.sigtimedwait(signals, _POLL_S)
            if received and received.si_signo == signal.SIGTERM:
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
