"""Members are killed under load, again and again: what was acknowledged stays, and all members agree in the end."""
import asyncio
import random

import pytest
from histories import Load, check, wait_for
from stores import Cluster

WORKERS = 128
IN_FLIGHT_MIN = 64
OPTIONS = ["--heartbeat-interval", "20", "--election-timeout", "200", "--snapshot-count", "1000"]


def describe_members(cluster: Cluster) -> str:
    return "".join(f"\n{store.name} (exit code {store.process.poll()}):\n" + "\n".join(store.log.read_text().splitlines()[-10:]) for store in cluster.stores)


async def kill_under_load(cluster: Cluster, kills: int, wanted: int, seed: int) -> Load:
    chance = random.Random(seed)
    load = Load(cluster.stores)
    workers = [asyncio.create_task(load.worker(i)) for i in range(WORKERS)]
    fewest = WORKERS
    try:
        for kill in range(kills):
            # a majority that is up must make progress between two kills
            target = max(len(load.acknowledged) + 20, wanted * (kill + 1) // kills)
            await wait_for(lambda: len(load.acknowledged) >= target and load.in_flight >= IN_FLIGHT_MIN, 30,
                           lambda: f"seed {seed}: no progress after kill {kill}: {len(load.acknowledged)} of {target} acknowledged, "
                                   f"{load.in_flight} in flight, {sum(worker.done() for worker in workers)} writers have ended{describe_members(cluster)}")
            await asyncio.sleep(chance.random() * 0.02)  # the kill hits a random moment
            await wait_for(lambda: load.in_flight >= IN_FLIGHT_MIN, 30, lambda: "too few writes in flight")
            victims = cluster.stores if chance.random() < 0.3 else [chance.choice(cluster.stores)]
            fewest = min(fewest, load.in_flight)
            for store in victims:
                store.process.kill()
            for store in victims:
                store.kill()
            await asyncio.sleep(chance.random() * 0.3)  # the length of the fault
            for store in victims:
                store.start()
    finally:
        load.stopping = True
        await asyncio.wait(workers, timeout=15)
        for worker in workers:
            worker.cancel()
    print(f"seed {seed}: {kills} kills, at least {fewest} writes in flight, {len(load.acknowledged)} acknowledged")
    return load


@pytest.mark.parametrize("forget,kills,wanted,seed", [pytest.param(False, 50, 10000, 1, marks=pytest.mark.variant), (True, 15, 3000, 2)],
                         ids=["process", "forgetful-disk"])
def test_no_acknowledged_write_is_lost_when_members_are_killed(tmp_path, forget, kills, wanted, seed):
    with Cluster(tmp_path, 3, OPTIONS, forget) as cluster:
        load = asyncio.run(kill_under_load(cluster, kills, wanted, seed))
        check(cluster, load, wanted)


def test_a_disk_that_was_never_synced_would_be_noticed(tmp_path):
    """The forgetful disk does forget: what a member wrote but did not sync is gone after a kill."""
    with Cluster(tmp_path, 1, OPTIONS, forget=True) as cluster:
        store = cluster.stores[0]
        assert store.request("PUT", "/v2/keys/a", {"value": "1"})[0] == 201
        with (store.data / "stray").open("w") as stray:
            stray.write("nobody synced this name")
        store.kill()
        assert not (store.data / "stray").exists()
        store.start()
        store.wait_ready()
        assert store.request("GET", "/v2/keys/a")[2]["node"]["value"] == "1"
