"""Two boots with faering-boot give the machine that two boots with Debian 13's cloud-init give. -s prints the counts.

FAERING_SEEDS=1-500       selects other generated inputs
FAERING_USER_DATA=FOLDER  compares the files in that folder, too; their scripts run, without a network
FAERING_RECORD=1          records the answers for tests/integration/host/test_boot_differential.py
"""
import json
import os
from collections import Counter
from pathlib import Path

import pytest
from cloud_init_verdicts import ON_PURPOSE, SILENT, explain, judge
from machines import BOOT
from roots import debian_root
from two_boots import Case, boot_twice
from user_datas import ANSWERS, RECORDED_SEEDS, case_of, generate, read_case, recorded_names, sum_of

PACKAGES = "cloud-init dbus iproute2 locales netplan.io openssh-server passwd procps sudo systemd systemd-resolved systemd-sysv tzdata udev".split()


@pytest.fixture(name="system", scope="module")
def make_system() -> Path:
    return debian_root("trixie", PACKAGES).path


def compare(system: Path, cases: dict[str, Case]) -> None:
    faults = []
    verdicts: Counter[str] = Counter()
    purposes: Counter[str] = Counter()
    for name, case in cases.items():
        ours = boot_twice(case, system, BOOT)
        verdict, reasons = judge(case, ours, boot_twice(case, system, None).changes)
        verdicts[verdict] += 1
        purposes.update(reasons if verdict == ON_PURPOSE else [])
        if verdict == SILENT:
            faults.append(explain(name, case, ours, reasons))
    print(f"\n{len(cases)} inputs: {dict(verdicts)}\non purpose: {dict(purposes)}")
    if faults:
        pytest.fail("\n\n".join(faults), pytrace=False)


def test_recorded_answers_are_those_of_cloud_init(system: Path):
    cases = {name: case_of(name) for name in recorded_names()}
    answers = [{"name": name, "sum": sum_of(case), "changes": boot_twice(case, system, None).changes} for name, case in cases.items()]
    if os.environ.get("FAERING_RECORD"):
        ANSWERS.write_text("".join(json.dumps(answer) + "\n" for answer in answers))
    assert answers == [json.loads(line) for line in ANSWERS.read_text().splitlines()]


def test_generated_user_data(system: Path):
    first, last = map(int, os.environ.get("FAERING_SEEDS", f"{RECORDED_SEEDS + 1}-150").split("-"))
    compare(system, {f"seed {seed}": generate(seed) for seed in range(first, last + 1)})


if "FAERING_USER_DATA" in os.environ:
    def test_outside_user_data(system: Path):
        compare(system, {path.name: read_case(path) for path in sorted(Path(os.environ["FAERING_USER_DATA"]).iterdir())})
