"""Tests that take too long for every run. As root: FAERING_BUILD=$PWD/build python3 -m pytest tests/full

They import the modules of tests/integration, tests/soak and tools/hostimage."""
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests/integration"), str(ROOT / "tests/soak"), str(ROOT / "tools")]
pytest.register_assert_rewrite("service_endings", "soak_runs", "upgrades")  # so that a failed assertion shows its values


def pytest_configure(config: pytest.Config) -> None:
    for name in ("full", "variant"):
        config.addinivalue_line("markers", f"{name}: marks a test that is imported from tests/integration; all run here")
