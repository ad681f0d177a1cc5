"""A bare repository stands in for a forge. No CI system runs here: a test runs the steps of the manual's workflow in a fresh clone."""
import re
import shlex
import subprocess

import yaml
from setups import HOME, Terminal

FORGE = f"{HOME}/forge.git"
SECRETS = {"STAGING_KEY": f"{HOME}/staging-key", "PRODUCTION_KEY": f"{HOME}/production-key", "PREVIEW_KEY": f"{HOME}/preview-key"}


def make_forge(terminal: Terminal) -> None:
    terminal.ok(f"git config --global user.name Reader; git config --global user.email reader@example.org; git init -q --bare {FORGE}")


def run_step(terminal: Terminal, clone: str, step: dict) -> subprocess.CompletedProcess:
    ((variable, value),) = step["env"].items()
    secret = SECRETS[re.fullmatch(r"\$\{\{ secrets\.(\w+) }}", value)[1]]
    return terminal.run(f'env -C {clone} {variable}="$(cat {secret})" sh -ec {shlex.quote(step["run"])} </dev/null')


def run_job(terminal: Terminal, branch: str) -> subprocess.CompletedProcess:
    """The job has neither the reader's keys nor its known hosts, but for those in the repository."""
    clone = terminal.ok("mktemp -d").strip()
    terminal.ok(f"git clone -q --depth 1 -b {branch} file://{FORGE} {clone}")
    workflow = yaml.safe_load(terminal.ok(f"cat {clone}/.github/workflows/deploy.yaml"))
    assert branch in workflow[True]["push"]["branches"]  # YAML 1.1 reads "on" so
    (job,) = [job for job in workflow["jobs"].values() if job["if"] == f"github.ref_name == '{branch}'"]
    checkout, step = job["steps"]
    assert checkout["uses"].startswith("actions/checkout@")
    return run_step(terminal, clone, step)


def holds(condition: str, context: dict[str, str]) -> bool:
    """Of a workflow's `if` that joins comparisons with &&."""
    def value(word: str) -> str:
        return word.strip("'") if word.startswith("'") else context[word]
    return all((value(left) == value(right)) == (sign == "==") for left, sign, right in (part.split() for part in condition.split("&&")))


def run_pull_request(terminal: Terminal, branch: str, number: int, action: str, source: str = "team/shop") -> str | None:
    """What the workflow for previews prints; it must succeed. None: it skips the pull request, which is from the repository `source`."""
    context = {"github.repository": "team/shop", "github.event.pull_request.head.repo.full_name": source,
               "github.actor": "reader", "github.event.action": action}
    clone = terminal.ok("mktemp -d").strip()
    terminal.ok(f"git clone -q --depth 1 -b {branch} file://{FORGE} {clone}")
    workflow = yaml.safe_load(terminal.ok(f"cat {clone}/.github/workflows/preview.yaml").replace("${{ github.event.number }}", str(number)))
    assert action in workflow[True]["pull_request"]["types"]
    (job,) = workflow["jobs"].values()
    if not holds(job["if"], context):
        return None
    (step,) = [step for step in job["steps"][1:] if holds(step["if"], context)]
    done = run_step(terminal, clone, step)
    assert done.returncode == 0, done.stdout
    return done.stdout


def run_workflow(terminal: Terminal, branch: str, code: int = 0) -> str:
    done = run_job(terminal, branch)
    assert done.returncode == code, f"the job has ended with {done.returncode}:\n{done.stdout}"
    return done.stdout
