"""Members that are not where the others expect them: they have new addresses, or have vanished without a word."""
import asyncio
import json
import subprocess
from pathlib import Path

from far_stores import FarCluster, FarStore
from histories import leader_of
from hosts import wait_until
from stores import Cluster, Store, free_ports


def move(store: Store) -> None:
    old, store.peer_url = store.peer_url, f"http://127.0.0.1:{free_ports(1)[0]}"
    store.command = [store.peer_url if word == old else word for word in store.command]


def test_members_that_have_all_moved_find_each_other_by_the_file(tmp_path: Path) -> None:
    moved = tmp_path / "moved"
    with Cluster(tmp_path, 3, ["--moved-file", str(moved)]) as cluster:
        ids = [store.id() for store in cluster.stores]
        assert cluster.stores[0].request("PUT", "/v2/keys/before", {"value": "1"})[0] == 201
        for store in cluster.stores:
            store.kill()
        moved.write_text("no member\n")
        for store in cluster.stores:
            move(store)
            store.start()
        for store in cluster.stores:
            wait_until("the bad line is logged", lambda log=store.log: "line 1 is ignored" in log.read_text())
        lines = [f"{member} {store.peer_url}\n" for member, store in zip(ids, cluster.stores)]
        (tmp_path / "next").write_text("".join(lines))
        (tmp_path / "next").replace(moved)
        cluster.wait_ready()
        assert cluster.assert_equal_trees()["nodes"][0]["key"] == "/before"
        assert [store.log.read_text().count("is ignored") for store in cluster.stores] == [1, 1, 1]


def ask(store: FarStore, path: str, method: str = "GET") -> str:
    words = ["curl", "-sS", "--max-time", "10", "--noproxy", "*", "--unix-socket", str(store.socket), "-X", method]
    return subprocess.run([*words, f"http://localhost{path}"], check=True, capture_output=True, text=True).stdout


def test_follower_notices_that_another_follower_has_lost_power(tmp_path: Path) -> None:
    with FarCluster(tmp_path, 3) as cluster:
        asyncio.run(cluster.wait_ready())
        leader = asyncio.run(leader_of(cluster.stores))
        asked, lost = (store for store in cluster.stores if store is not leader)
        own_id, lost_id = (json.loads(ask(store, "/v2/stats/self"))["id"] for store in (asked, lost))

        def is_connected() -> bool:
            return f'Remote="{lost_id}"}} 1' in "".join(
                line for line in ask(asked, "/metrics").splitlines() if line.startswith("etcd_network_active_peers"))

        wait_until("the followers are connected", is_connected)
        number = cluster.stores.index(lost)
        cluster.network.cut([number], [other for other in range(3) if other != number])
        wait_until("the follower notices", lambda: not is_connected())
        assert "too few of the members" in ask(asked, f"/v2/members/{own_id}", "DELETE")


def test_member_that_was_off_follows_a_leader_that_has_joined_since(tmp_path: Path) -> None:
    moved = tmp_path / "moved"
    with Cluster(tmp_path, 3, ["--moved-file", str(moved)]) as cluster:
        first, second, late = cluster.stores
        late.kill()
        wait_until("there is a leader", lambda: first.request("PUT", "/v2/keys/missed", {"value": "1"})[0] < 300)
        new = []
        for old in (first, second):
            new.append(cluster.add(old))
            cluster.wait_voter(new[-1])
            cluster.remove(old, new[-1])
        moved.write_text("".join(f"{store.id()} {store.peer_url}\n" for store in new))
        late.start()
        late.wait_ready()
        assert late.request("GET", "/v2/keys/missed?quorum=true")[0] == 200
