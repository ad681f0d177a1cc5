"""The short form of tests/bench/any-plug: one fault of each family, and two at once. The gaps are printed, and judged only there."""
import re
import subprocess

from hosts import needs_hosts
from stores import ROOT


@needs_hosts
def test_the_shop_heals_by_itself_and_keeps_each_confirmed_order():
    steps = ["power:primary", "cable:address", "deaf:leader", "fleet:primary", "postmaster:primary", "power:primary+power:address"]
    done = subprocess.run([ROOT / "tests/bench/any-plug", "--gap", "inf", "--script", *steps], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False)
    print(done.stdout)
    assert done.returncode == 0 and re.search(r"7 faults, [1-9]\d+ orders confirmed, 0 missing", done.stdout), done.stdout


@needs_hosts
def test_the_shop_comes_back_while_a_machine_stays_ill():
    steps = ["failed-disk:primary", "stalls:primary", "dead-tunnel:address"]
    done = subprocess.run([ROOT / "tests/bench/any-plug", "--gap", "inf", "--script", *steps], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False)
    print(done.stdout)
    assert done.returncode == 0 and re.search(r"3 faults, [1-9]\d+ orders confirmed, 0 missing", done.stdout), done.stdout
