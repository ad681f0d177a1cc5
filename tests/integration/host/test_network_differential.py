"""Network configurations give units that mean the same as those of Debian 13's cloud-init and netplan.

This compares with their recorded answers. tests/full/test_network.py asks the programs themselves, shows what differs, runs
systemd-networkd on the units, and records the answers again if FAERING_RECORD=1 is set.
"""
from pathlib import Path

from machines import BOOT
from network_configs import ANSWERS, RECORDED, cases, short_sum
from network_units import convert, meaning


def test_units_mean_what_those_of_cloud_init_and_netplan_meant(tmp_path: Path):
    answers = {name: sums for name, *sums in map(str.split, ANSWERS.read_text().splitlines()[1:])}
    for case in cases(RECORDED):
        text, answer = answers.pop(case.name)
        assert short_sum([case.text]) == text, f"{case.name} has changed: record the answers again"
        units, said = convert(BOOT, case, tmp_path / case.name)
        assert short_sum(meaning(units)) == answer, "\n".join([case.name, case.text, said, *meaning(units)])
        assert len(said.splitlines()) == len(case.reported) and all(key in said for key in case.reported), case.text + said
    assert not answers
