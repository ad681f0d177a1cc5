"""The pytest plugin of ./check. It prints one line of JSON for each test as soon as it has ended. suites.py reads them."""
import contextlib
import json
import os
import re
from collections.abc import Callable, Generator, Sequence
from typing import Any

import pytest

from .cpu import counting
from .suites import EVENT


class Meter:
    """Adds to each report the processor time since the one before. So a file is charged for its fixtures, and for all that they keep running."""

    def __init__(self, cpu: Callable[[], float]) -> None:
        self.cpu = cpu
        self.charged = 0.0

    def pytest_collection_finish(self) -> None:
        self.charged = self.cpu()

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, Any, None]:
        report = (yield).get_result()
        report.cpu = self.cpu() - self.charged
        self.charged += report.cpu


class Events:
    def __init__(self) -> None:
        self.total = self.ended = 0
        self.reports: dict[str, list[Any]] = {}

    def send(self, test: str, outcome: str, text: str = "", repeat: str = "", *, reports: Sequence[Any] = ()) -> None:
        event = {"test": test, "outcome": outcome, "text": text, "repeat": repeat or test, "progress": f"{self.ended}/{self.total}",
                 "cpu": sum(getattr(one, "cpu", 0) for one in reports), "wall": sum(one.duration for one in reports)}
        print(EVENT + json.dumps(event), flush=True)

    def pytest_collection_finish(self, session: Any) -> None:
        self.total = len(session.items)

    def pytest_xdist_node_collection_finished(self, ids: list[str]) -> None:
        self.total = len(ids)

    def pytest_collectreport(self, report: Any) -> None:
        if report.failed:
            self.send(report.nodeid, "failed", report.longreprtext)

    def pytest_runtest_logreport(self, report: Any) -> None:
        """Setup, call and teardown are reported one by one. Of a worker that has crashed there is one report, of none of them."""
        self.reports.setdefault(report.nodeid, []).append(report)
        if report.when in ("setup", "call"):
            return
        reports = self.reports.pop(report.nodeid)
        self.ended += 1
        test = re.sub(r"@[^]]*$", "", report.nodeid)  # xdist adds the group
        if failed := [one for one in reports if one.failed]:
            texts = [one.longreprtext for one in failed] + [f"-- {title}\n{text}" for title, text in failed[-1].sections]
            self.send(test, "failed", "\n".join(texts), test.partition("::")[0] if "in_order" in report.keywords else test, reports=reports)
        elif skipped := [one for one in reports if one.skipped]:
            self.send(test, "skipped", skipped[0].longrepr[2].removeprefix("Skipped: "), reports=reports)
        else:
            self.send(test, "passed", reports=reports)


def pytest_configure(config: Any) -> None:
    stack = contextlib.ExitStack()
    config.add_cleanup(stack.close)
    config.pluginmanager.register(Meter(stack.enter_context(counting())))
    if "PYTEST_XDIST_WORKER" not in os.environ:  # workers send their reports to the first process
        config.pluginmanager.register(Events())
