"""Runs a command as a child subreaper (Linux), so that the CPU time of its orphans, such as a browser's renderers, counts as its own."""

import ctypes
import os
import signal
import sys
import time

PR_SET_CHILD_SUBREAPER = 36
# Orphans may still be exiting when the command has ended.
GRACE_SECONDS = 0.5

ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
# Python ignores these two signals, and the command would inherit that.
command = os.posix_spawnp(sys.argv[1], sys.argv[1:], os.environ, setsigdef=[signal.SIGPIPE, signal.SIGXFSZ])
signal.signal(signal.SIGTERM, lambda *_: os.kill(command, signal.SIGTERM))
# The terminal sends it to the command too.
signal.signal(signal.SIGINT, signal.SIG_IGN)

pid, status = os.wait()
while pid != command:
    pid, status = os.wait()
signal.signal(signal.SIGTERM, signal.SIG_DFL)

deadline = time.monotonic() + GRACE_SECONDS
try:
    while time.monotonic() < deadline:
        if os.waitpid(-1, os.WNOHANG)[0] == 0:
            time.sleep(0.01)
except ChildProcessError:
    pass
code = os.waitstatus_to_exitcode(status)
sys.exit(code if code >= 0 else 128 - code)
