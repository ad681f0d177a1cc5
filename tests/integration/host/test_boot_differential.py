"""Two boots with faering-boot give the machine that two boots with Debian 13's cloud-init gave.

This compares with recorded answers. tests/full/test_cloud_init.py compares with cloud-init itself, and records them.
"""
import json
import os
from pathlib import Path

import pytest
from cloud_init_verdicts import SILENT, explain, judge
from machines import BOOT
from sanitizers import findings
from two_boots import boot_twice
from user_datas import ANSWERS, case_of, recorded_names, sum_of

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="needs root: makes namespaces")


@pytest.mark.parametrize("name", [pytest.param(name, marks=pytest.mark.variant if name.isdigit() and int(name) > 2 else []) for name in recorded_names()])
def test_machine_is_the_one_that_cloud_init_has_made(name: str):
    answers = {answer["name"]: answer for answer in map(json.loads, ANSWERS.read_text().splitlines())}
    case = case_of(name)
    assert answers.get(name, {}).get("sum") == sum_of(case), "the input has changed: record the answers again"
    ours = boot_twice(case, Path("/"), BOOT)
    assert not findings(ours.output), findings(ours.output)
    verdict, reasons = judge(case, ours, answers[name]["changes"])
    if verdict == SILENT:
        pytest.fail(explain(name, case, ours, reasons), pytrace=False)
