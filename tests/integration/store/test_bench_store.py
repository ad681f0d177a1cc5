"""tests/bench/store-vs-etcd notices a load whose writes cannot be read back."""
import runpy
from types import SimpleNamespace

import pytest
from stores import ROOT


def test_the_warm_up_does_not_pass_for_the_load() -> None:
    measure, written = runpy.run_path(str(ROOT / "tests/bench/store-vs-etcd"))["measure_load"], []

    def read_back(*_) -> None:
        if not any(path.startswith("/bench/") for path in written):
            raise RuntimeError("no key was written")

    measure.__globals__.update(load=lambda _port, path, *_: written.append(path), wrk=lambda *_: (0, 0, 0), store_index=lambda _: 0, read_back=read_back)
    cluster = SimpleNamespace(leader=lambda: 0, client_ports=[0], syncs=int, url=str)
    with pytest.raises(RuntimeError, match="no key was written"):
        measure(None, cluster, ("", 1, "put.lua", 1, "leader", "", 1))
