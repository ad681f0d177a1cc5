"""How data/examples/postgres reads POSTGRES_SETTINGS, without PostgreSQL."""
import contextlib
import importlib
import random
import sys

import pytest
from stores import ROOT


@pytest.fixture(name="tuning", scope="module")
def tuning_fixture():
    before = set(sys.modules)
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(ROOT / "data/examples/postgres/member")
        patch.setattr(sys, "dont_write_bytecode", True)
        yield importlib.import_module("tuning")
    for name in {"tuning", "settings", "store", "web"} - before:
        del sys.modules[name]


def test_settings_stand_in_one_line_or_as_in_postgresql_conf(tuning):
    assert tuning.parse("work_mem=16MB Max_Connections=200") == {"work_mem": "16MB", "max_connections": "200"}
    assert tuning.parse("# why\r\na.b = 'it''s # \"$user\", x'  # more\r\n\r\nc=''\n") == {"a.b": "it's # \"$user\", x", "c": ""}
    assert not tuning.parse(" \n")


@pytest.mark.parametrize("text, why", [
    ("work_mem", '"work_mem" does not begin with name=value'),
    ("work_mem=\nport=1", '"work_mem=" does not'),
    ("work_mem=16 MB", '"MB" does not'),
    ("a='b", "does not begin"),
    ('a="b"', "does not begin"),
    ("FSYNC=off", "fsync must be on"),
    ("synchronous_commit=remote_write", "on or remote_apply"),
    ("synchronous_standby_names=''", "own value of synchronous_standby_names"),
    ("include=/etc/other", "own value of include"),
])
def test_a_setting_that_is_unreadable_or_unsafe_is_refused(tuning, text, why):
    with pytest.raises(ValueError, match=why):
        tuning.parse(text)


def test_any_text_is_refused_or_reads_back_the_same(tuning):
    chance, accepted = random.Random(1), 0
    for _ in range(20000):
        text = "".join(chance.choices(["a", "a=", "b.c = ", "=", "'", "''", '"', " ", "\n", "#", "\\", "ü", "1"], k=chance.randint(1, 8)))
        with contextlib.suppress(ValueError):
            found = tuning.parse(text)
            accepted += bool(found)
            assert tuning.parse(" ".join("{}='{}'".format(name, value.replace("'", "''")) for name, value in found.items())) == found
    assert accepted > 100


def test_a_shared_setting_gets_its_earlier_value_back(tuning):
    first = {"ttl": 20, "postgresql": {"parameters": {"max_connections": 150, "work_mem": "5MB"}}}
    second = tuning.merged(first, {"max_connections": "200", "wal_level": "logical", "work_mem": "6MB"})
    assert second["postgresql"]["parameters"] == {"max_connections": "200", "wal_level": "logical", "work_mem": "5MB"}
    third = tuning.merged(second, {"max_connections": "300"})
    assert third["postgresql"]["parameters"] == {"max_connections": "300", "work_mem": "5MB"}
    assert tuning.merged(third, {"max_connections": "300"}) == third
    assert tuning.merged(third, {}) == tuning.merged(first, {}) == first
