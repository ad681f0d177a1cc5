import contextlib
import os
import re
import signal
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from types import FrameType

import pytest

# A shell starts what it puts into the background deaf to Ctrl-C, and so would be all programs that the tests interrupt.
signal.signal(signal.SIGINT, signal.default_int_handler)

sys.path.insert(0, str(Path(__file__).resolve().parent))

# A failed assertion shows its values in the shared modules, too.
pytest.register_assert_rewrite(*({file.stem for file in Path(__file__).parent.glob("*.py")} - set(sys.modules)))

import sanitizers

HANGS_SECONDS = 600  # four times what the longest takes beside the others
# These take minutes, so they start first.
LONG = re.compile(r"test_(hosts_postgres|hosts_recovery|machines_offsite|deploy_gate|deploy_keys|hosts_pinned_images|copies_standby|copies_faults|deploy|"
                  r"hosts_deploy_roles|hosts_outlook|hosts_not_knowing|hosts_status_units|hosts_notify|hosts_notify_services|hosts_applications_keys|"
                  r"hosts_applications_keys_faults|host_image|entrance|demo|hosts_shop|hosts_cluster|hosts_status|machines_dashboard|upgrade_0_3|"
                  r"hosts_docs_guides|hosts_illness)\.py")
# These run daemons that must sync within a time limit. Their files are in memory, because a sync on a disk also waits for what the builds
# and the other tests write there. The others, among them test_store.py and those of containers and images, use a real disk.
IN_MEMORY = re.compile(r"test_(auth|cluster_key|copies_faults|demo|discovery|docs_local|etcdctl|faults|fleet|guard|hostile|hosts|"
                       r"kill|machines|members|proxy|key_prefix|v2)")
LOG_TAIL = 1500


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--full", action="store_true", help="also run the tests that are marked `variant` or `full`")
    parser.addoption("--variants", action="store_true", help="also run the tests that are marked `variant`")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "full: repeats another test with more seeds, larger sizes or an older release")
    config.addinivalue_line("markers", "variant: one more case of a feature, which guards neither data, access, exit codes nor the status in a new way")
    config.addinivalue_line("markers", "busy: this file keeps a core busy even while it waits, so fewer others run beside it")
    config.addinivalue_line("markers", "in_order: the tests of this file build on each other, so none can be repeated alone")


def groups_of_engines() -> set[str]:
    from hosts import group_folders

    return {folder for top in group_folders() for folder, _, _ in os.walk(top / "faering-containers")}


def pytest_sessionstart(session: pytest.Session) -> None:
    """All engines share one control group, and those that tests kill leave theirs in it. So these go when all workers have ended."""
    if hasattr(session.config, "workerinput"):
        return
    before = groups_of_engines()

    def remove_new() -> None:
        for folder in sorted(groups_of_engines() - before, reverse=True):
            with contextlib.suppress(OSError):  # somebody else uses it
                os.rmdir(folder)

    session.config.add_cleanup(remove_new)


def group_of(item: pytest.Item) -> str:
    """Tests of one file run in one process, in their order. A module's fixture with parameters makes one such group for each."""
    parameters = item.callspec.indices if hasattr(item, "callspec") else {}
    fixtures = item._fixtureinfo.name2fixturedefs
    return "-".join([item.path.stem, *(str(index) for name, index in parameters.items() if fixtures[name][-1].scope == "module")])


@pytest.hookimpl(tryfirst=True)  # before xdist reads the groups
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    left_out = set() if config.getoption("--full", False) else {"full"} if config.getoption("--variants", False) else {"full", "variant"}
    wanted = {item: not any(mark.name in left_out for mark in item.iter_markers()) for item in items}
    config.hook.pytest_deselected(items=[item for item in items if not wanted[item]])
    items[:] = [item for item in items if wanted[item]]
    items.sort(key=lambda item: not LONG.match(item.path.name))
    for item in items:
        if not item.get_closest_marker("xdist_group"):
            item.add_marker(pytest.mark.xdist_group(group_of(item)))


class Folders:
    """Takes the place of pytest's tmp_path_factory, whose folders stay when the tests have ended."""

    def __init__(self, top: Path):
        self.top = top

    def mktemp(self, name: str) -> Path:
        return Path(tempfile.mkdtemp(prefix=f"{name}-", dir=self.top))


@pytest.fixture(scope="module")
def tmp_path_factory(request: pytest.FixtureRequest) -> Iterator[Folders]:
    with tempfile.TemporaryDirectory(prefix="faering-test-", dir="/dev/shm" if IN_MEMORY.match(request.path.name) else None) as top:
        yield Folders(Path(top))


@pytest.fixture
def tmp_path(tmp_path_factory: Folders) -> Iterator[Path]:
    with tempfile.TemporaryDirectory(dir=tmp_path_factory.top) as folder:
        yield Path(folder)


@pytest.fixture(scope="module", autouse=True)
def sanitizer_reports() -> Iterator[Path | None]:
    """The folder to which the programs of a build with sanitizers report."""
    if not sanitizers.SANITIZED:
        yield None
        return
    with tempfile.TemporaryDirectory(prefix="faering-test-") as folder, pytest.MonkeyPatch.context() as patch:
        Path(folder).chmod(0o777)
        for name, value in sanitizers.environment(f"{folder}/report").items():
            patch.setenv(name, value)
        yield Path(folder)
        fail_on_reports(Path(folder))


@pytest.fixture(autouse=True)
def sanitizers_find_nothing(sanitizer_reports: Path | None) -> Iterator[None]:
    yield
    if sanitizer_reports:
        fail_on_reports(sanitizer_reports)


def fail_on_reports(folder: Path) -> None:
    found = ""
    for report in folder.iterdir():
        found = found or sanitizers.findings(report.read_text(errors="replace"))
        report.unlink()
    if found:
        pytest.fail(found, pytrace=False)


def hangs(_number: int, _frame: FrameType | None) -> None:
    pytest.fail(f"hangs: more than {HANGS_SECONDS} s")


@pytest.fixture(autouse=True)
def ends_in_time() -> Iterator[None]:
    """A test that hangs fails where it does, and the others go on."""
    signal.signal(signal.SIGALRM, hangs)
    signal.alarm(HANGS_SECONDS)
    yield
    signal.alarm(0)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Iterator[None]:
    """The report of a failure has the ends of the daemons' logs, and the journals of hosts that a fixture keeps."""
    from hosts import Hosts

    report = (yield).get_result()
    if not report.failed:
        return
    folder = (getattr(item, "funcargs", None) or {}).get("tmp_path")
    logs = sorted([*folder.glob("*.log"), *folder.glob("*/*.log")]) if folder else []
    report.sections += [(str(log.relative_to(folder)), log.read_text(errors="replace")[-LOG_TAIL:]) for log in logs]
    report.sections += [("journals", hosts.journals()) for hosts in Hosts.running]
