"""Members stop, lose each other, their disks fail and fill up: what clients were told stays true, and the cluster goes on."""
import asyncio
import os
import shutil
import signal

import pytest
from far_stores import FarCluster
from histories import UNANSWERED, History, leader_of, request
from hosts import run
from stores import BUILD, FAST, Cluster, Store


def check_history(stores: list[Store], faults) -> History:
    async def whole() -> History:
        history = History(stores)
        await asyncio.wait_for(history.run(faults(history)), 90)
        return history
    history = asyncio.run(whole())
    history.check()
    return history


# ---- processes that stand still ----

@pytest.mark.variant
def test_a_history_holds_while_members_are_stopped_and_go_on(tmp_path):
    with Cluster(tmp_path, 3, FAST) as cluster:
        async def faults(history: History) -> None:
            for what in ["leader", "follower", "followers", "all", "leader"]:
                await history.wait_progress(30)
                leader = await leader_of(cluster.stores)
                others = [store for store in cluster.stores if store is not leader]
                victims = {"leader": [leader], "follower": others[:1], "followers": others, "all": cluster.stores}[what]
                for store in victims:
                    store.process.send_signal(signal.SIGSTOP)
                try:
                    if what in ("leader", "follower"):
                        await history.wait_progress(30)  # a majority goes on meanwhile
                    else:
                        await asyncio.sleep(1)  # the length of the fault
                finally:
                    for store in victims:
                        store.process.send_signal(signal.SIGCONT)
        check_history(cluster.stores, faults)
        cluster.assert_equal_trees()


# ---- networks that part ----


def test_a_history_holds_over_partitions(tmp_path):
    with FarCluster(tmp_path, 3) as cluster:
        network = cluster.network
        asyncio.run(cluster.wait_ready())

        async def faults(history: History) -> None:
            for what in ["leader", "follower", "leader hears nothing", "leader is not heard", "everyone", "leader"]:
                await history.wait_progress(15)
                number = cluster.stores.index(await leader_of(cluster.stores))
                others = [i for i in range(3) if i != number]
                if what == "leader":
                    network.cut([number], others)
                elif what == "follower":
                    network.cut(others[:1], [number, others[1]])
                elif what == "leader hears nothing":
                    network.deaf(number, others)
                elif what == "leader is not heard":
                    for one in others:
                        network.deaf(one, [number])
                else:
                    for one in range(3):
                        network.deaf(one, [i for i in range(3) if i != one])
                if what == "everyone":
                    await asyncio.sleep(1)  # the length of the fault
                else:
                    await history.wait_progress(15)
                network.heal()
        check_history(cluster.stores, faults)
        asyncio.run(cluster.wait_ready())


def test_a_history_holds_over_a_slow_link(tmp_path):
    with FarCluster(tmp_path, 3) as cluster:
        if not cluster.network.slow(0, ["netem", "delay", "40ms", "20ms", "loss", "5%"]):
            pytest.skip("this kernel has no netem: links cannot be slowed")
        asyncio.run(cluster.wait_ready())

        async def faults(history: History) -> None:
            await history.wait_progress(200, 30)
            cluster.network.quick(0)
        check_history(cluster.stores, faults)


# ---- disks that fail ----

@pytest.mark.parametrize("what", [pytest.param("write", marks=pytest.mark.variant), "sync"])
@pytest.mark.parametrize("role", ["leader", pytest.param("follower", marks=pytest.mark.variant)])
def test_a_disk_that_fails_once_ends_its_member_and_harms_nobody(tmp_path, what, role):
    with Cluster(tmp_path, 3, FAST) as cluster:
        for store in cluster.stores:
            store.kill()
            store.environment = {"FAIL_DISK": str(store.data), "LD_PRELOAD": str(BUILD / "tests/integration/libfail-disk.so")}
            store.start()
        cluster.wait_ready()

        async def faults(history: History) -> None:
            await history.wait_progress(30)
            leader = await leader_of(cluster.stores)
            victim = leader if role == "leader" else next(store for store in cluster.stores if store is not leader)
            order = victim.data.with_name(victim.name + ".fail")
            order.write_text(what)
            for _ in range(200):
                if victim.process.poll() is not None:
                    break
                await asyncio.sleep(0.05)
            assert victim.process.poll() == 1, "it goes on although its disk failed"
            last = victim.log.read_text().splitlines()[-3:]
            assert any("Input/output error" in line for line in last), last
            await history.wait_progress(30)
            order.unlink()
            victim.start()
            await asyncio.to_thread(victim.wait_ready)
        check_history(cluster.stores, faults)
        cluster.wait_ready()
        cluster.assert_equal_trees()


@pytest.mark.variant
@pytest.mark.parametrize("role", ["leader", "follower"])
def test_a_full_disk_ends_its_member_which_comes_back_when_there_is_room(tmp_path, role):
    with Cluster(tmp_path, 3, [*FAST, "--snapshot-count", "200"]) as cluster:
        leader = cluster.leader()
        victim = leader if role == "leader" else next(store for store in cluster.stores if store is not leader)
        victim.terminate()
        held = tmp_path / "held"
        shutil.move(victim.data, held)
        victim.data.mkdir()
        run("mount", "-t", "tmpfs", "-o", "size=256m", "tmpfs", str(victim.data))
        try:
            shutil.copytree(held, victim.data, dirs_exist_ok=True)
            victim.start()
            cluster.wait_ready()
            others = [store for store in cluster.stores if store is not victim]
            while role == "leader" and cluster.leader() is not victim:  # who is there alone asks first for votes
                for store in others:
                    store.terminate()
                for store in others:
                    store.start()
                cluster.wait_ready()
            free = shutil.disk_usage(victim.data).free
            stuffing = victim.data / "stuffing"

            async def faults(history: History) -> None:
                await history.wait_progress(30)
                with stuffing.open("wb") as file:
                    os.posix_fallocate(file.fileno(), 0, free // 4096 * 4096 - (1 << 20))
                await history.wait_progress(30)
                for _ in range(200):  # a segment of the log, which is allocated ahead, takes up to 34 writes
                    if victim.process.poll() is not None:
                        break
                    try:
                        await request(cluster.stores[0], "PUT", "/v2/keys/big", {"value": "v" * 500000})
                    except UNANSWERED:
                        pass
                assert victim.process.poll() == 1, "it goes on although its disk is full"
                assert "No space left" in "".join(victim.log.read_text().splitlines()[-3:])
                await history.wait_progress(30)
                stuffing.unlink()
                victim.start()
                await asyncio.to_thread(victim.wait_ready)
            check_history(cluster.stores, faults)
            cluster.wait_ready()
            cluster.assert_equal_trees()
        finally:
            if victim.process.poll() is None:
                victim.process.kill()
                victim.process.wait()
            run("umount", str(victim.data))
