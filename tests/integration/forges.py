"""A bare repository stands in for a forge. No CI system runs here: a test runs the steps of the manual's workflow in a fresh clone."""
import re
import shlex
import subprocess

import yaml
from setups import HOME, Terminal

FORGE = f"{HOME}/forge.git"
SECRETS = {"STAGING_KEY": f"{HOME}/staging-key", "PRODUCTION_KEY": f"{HOME}/production-key"}


def make_forge(terminal: Terminal) -> None:
    terminal.ok(f"git config --global user.name Reader; git config --global user.email reader@example.org; git init -q --bare {FORGE}")


def run_job(terminal: Terminal, branch: str) -> subprocess.CompletedProcess:
    """The job has neither the reader's keys nor its known hosts, but for those in the repository."""
    clone = terminal.ok("mktemp -d").strip()
    terminal.ok(f"git clone -q --depth 1 -b {branch} file://{FORGE} {clone}")
    workflow = yaml.safe_load(terminal.ok(f"cat {clone}/.github/workflows/deploy.yaml"))
    assert branch in workflow[True]["push"]["branches"]  # YAML 1.1 reads "on" so
    (job,) = [job for job in workflow["jobs"].values() if job["if"] == f"github.ref_name == '{branch}'"]
    checkout, step = job["steps"]
    assert checkout["uses"].startswith("actions/checkout@")
    ((variable, value),) = step["env"].items()
    secret = SECRETS[re.fullmatch(r"\$\{\{ secrets\.(\w+) }}", value)[1]]
    return terminal.run(f'env -C {clone} {variable}="$(cat {secret})" sh -ec {shlex.quote(step["run"])} </dev/null')


def run_workflow(terminal: Terminal, branch: str, code: int = 0) -> str:
    done = run_job(terminal, branch)
    assert done.returncode == code, f"the job has ended with {done.returncode}:\n{done.stdout}"
    return done.stdout
