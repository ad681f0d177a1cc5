"""Runs a script of tests/soak as a test."""
import subprocess
import sys

from stores import ROOT


def passes(program, *arguments):
    done = subprocess.run([sys.executable, ROOT / "tests/soak" / program, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    print(done.stdout)
    assert done.returncode == 0, done.stdout
