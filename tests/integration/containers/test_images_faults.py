"""Every image is whole or absent after a kill of the engine, and after a full disk."""
import contextlib
import json
import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from engines import NO_NETWORK, PLAIN_PORT, Engine, serving_registry
from hosts import wait_until
from image_faults import archive, check_images, kill_at, prepare_request


@pytest.fixture(scope="module", name="engine")
def make_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    folder = tmp_path_factory.mktemp("faults")
    with Engine(folder, "--no-bridge", host=f"mkdir {folder}/state; mount -t tmpfs -o size=40m tmpfs {folder}/state") as engine:
        with serving_registry(engine, folder / "registry", PLAIN_PORT):
            yield engine


@pytest.mark.parametrize("action", ["pull", *(pytest.param(more, marks=pytest.mark.variant) for more in ("build", "push", "commit", "prune"))])
def test_a_kill_after_each_step_of(engine: Engine, action: str):
    step = 1
    while kill_at(engine, step, *prepare_request(engine, action)):
        engine.start()
        check_images(engine)
        engine.json("POST", "/containers/prune")
        engine.json("POST", "/images/prune")
        step += 1
        assert step < 40
    assert step > 1
    check_images(engine)


@pytest.mark.parametrize("mode", ["w", "w:gz"])
def test_a_layer_with_another_digest_than_its_image_says_is_refused(engine: Engine, mode: str):
    config = {"os": "linux", "rootfs": {"type": "layers", "diff_ids": ["sha256:" + "1" * 64]}}
    saved = archive({"manifest.json": b'[{"Config": "config", "Layers": ["layer"]}]', "config": json.dumps(config).encode(),
                     "layer": archive({"file": b"text"}, mode)})
    assert b"but the image says" in engine.request("POST", "/images/load", saved)[1]


@contextlib.contextmanager
def full_disk(engine: Engine) -> Iterator[None]:
    """Of a restarted engine: it has no rubbish left whose removal would make room."""
    filler = Path(f"/proc/{engine.holder.pid}/root{engine.state}/filler")
    for _ in range(2):  # the first start finds the rubbish, and the second stop waits for it
        engine.stop()
        engine.start()
    try:
        with pytest.raises(OSError):
            filler.write_bytes(bytes(40 << 20))
        yield
    finally:
        filler.unlink()


def test_an_image_can_be_removed_from_a_full_disk(engine: Engine):
    engine.json("POST", "/images/create?fromSrc=-&repo=large", archive({"file": os.urandom(100000)}))
    with full_disk(engine):
        engine.json("DELETE", "/images/large")
        engine.kill()
    engine.start()
    assert engine.request("GET", "/images/large/json")[0] == 404
    check_images(engine)


def test_a_name_that_could_not_be_removed_stays(engine: Engine):
    engine.json("POST", "/images/bb/tag?repo=second", status=201)
    with full_disk(engine):
        assert b"space left" in engine.request("DELETE", "/images/second")[1]
    assert engine.json("DELETE", "/images/second") == [{"Untagged": "second:latest"}]


@pytest.mark.parametrize("action", ["pull", *(pytest.param(more, marks=pytest.mark.variant) for more in ("build", "commit", "import"))])
def test_a_full_disk_during(engine: Engine, action: str):
    request, filler = prepare_request(engine, action), Path(f"/proc/{engine.holder.pid}/root{engine.state}/filler")
    failures = 0
    try:
        for kilobytes in 0, 8, 100, 400, 700, 1500, 10000:
            wait_until("no rubbish is left whose removal would make room",
                       lambda: not any(name.startswith("rubbish-") for name in os.listdir(filler.parent / "images/tmp")))
            with filler.open("wb", buffering=0) as file:
                with contextlib.suppress(OSError):
                    for _ in range(40):
                        file.write(bytes(1 << 20))
                file.truncate(file.tell() - kilobytes * 1024)
            status, answer = engine.request("POST", *request)
            check_images(engine)
            if status < 300 and b'"error"' not in answer:
                break
            assert b"space left" in answer or b"is full" in answer, answer
            failures += 1
        assert 0 < failures < 7
    finally:
        filler.unlink()


def test_a_power_cut_leaves_nothing_of_a_container_that_was_to_go(engine: Engine):
    kept, going = (Path(f"/proc/{engine.holder.pid}/root{engine.state}/containers") /
                   engine.create("true", host={**NO_NETWORK, "AutoRemove": remove}) for remove in (False, True))
    engine.kill()
    for folder in kept, going:
        (folder / "config.json").write_text("")
    engine.start()
    assert kept.exists() and not going.exists()
