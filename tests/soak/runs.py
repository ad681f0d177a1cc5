"""What the programs `run` and `rehearse` share: their work folder, and the pause for a look into the machines."""
import argparse
import contextlib
import shutil
import signal
import tempfile
from collections.abc import Callable
from pathlib import Path

from clusters import Cluster


def run_in_folder(job: Callable[[argparse.Namespace, Path], bool], options: argparse.Namespace) -> int:
    """Returns the exit code. A temporary folder stays only if the job has failed."""
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    work = (options.work or Path(tempfile.mkdtemp(prefix="faering-soak-"))).resolve()
    print(f"The journal and the logs are in {work}.", flush=True)
    if not job(options, work):
        return 1
    if not options.work:
        shutil.rmtree(work)
    return 0


def hold(cluster: Cluster) -> None:
    for name in cluster.names:
        print(f"{name}: nsenter --all --target {cluster.first_process(name)}", flush=True)
    with contextlib.suppress(KeyboardInterrupt):
        signal.pause()
