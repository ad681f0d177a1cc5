"""Patroni's keys in the application's store, and the complaints of standbys beside them. A failure is an OSError."""
import json
import secrets
from typing import Any, NamedTuple

import web
from settings import NAME, STORE, service

NOTE_SECONDS = 5


class Keys(NamedTuple):
    leader: str  # who has the lock; empty if nobody has
    lock_index: int  # changes with each renewal of the lock
    member_index: int  # changes with each round of this member's Patroni
    voters: frozenset[str]  # the standbys that Patroni counts for a failover
    is_strict: bool  # Patroni is in strict quorum mode
    is_paused: bool
    complaints: int  # how many standbys cannot reach this member
    system: int  # identifies the database that the keys are about; 0 if they name none
    secret: str  # from which the members' own passwords follow; empty if it is missing


def call(method: str, key: str, **query: object) -> Any:
    """A missing key and a condition that does not hold are no failures."""
    status, answer = web.request(STORE, method, f"/v2/keys/service/{service()}{key}", 3, **query)
    if status not in (200, 201, 404, 412):
        raise OSError(f"the store answers {status}: {answer}")
    return answer.get("node", {})


def replace(key: str, before: str | None, value: str) -> bool:
    """Returns False if the key no longer has the value `before`, which is None for a missing key."""
    return bool(call("PUT", key, value=value, **({"prevValue": before} if before else {"prevExist": "false"})))


def read() -> Keys:
    top = call("GET", "", recursive="true").get("nodes", [])
    nodes = {node["key"].removeprefix(f"/service/{service()}/"): node for entry in top for node in entry.get("nodes", [entry])}
    values = {key: node.get("value", "") for key, node in nodes.items()}
    sync, config = (json.loads(values.get(key) or "{}") for key in ("sync", "config"))
    leader = values.get("leader", "")
    voters = sync.get("sync_standby") if sync.get("leader") == leader else None
    return Keys(
        leader=leader,
        lock_index=nodes.get("leader", {}).get("modifiedIndex", 0),
        member_index=nodes.get(f"members/{NAME}", {}).get("modifiedIndex", 0),
        voters=frozenset(voters.split(",") if voters else ()),
        is_strict=config.get("synchronous_mode") == "quorum" and bool(config.get("synchronous_mode_strict")),
        is_paused=bool(config.get("pause")),
        complaints=sum(key.startswith("cannot-reach/") and value == NAME for key, value in values.items()),
        system=int(values["initialize"]) if values.get("initialize", "").isdecimal() else 0,
        secret=values.get("secret", ""),
    )


def secret() -> str:
    """The first member that misses it makes a new one. All others take that over, so nothing depends on an earlier one."""
    if not call("GET", "/secret").get("value"):
        replace("/secret", None, secrets.token_hex(32))
    if text := call("GET", "/secret").get("value"):
        return str(text)
    raise OSError('the key "secret" is empty')


def complain_of(leader: str) -> None:
    call("PUT", f"/cannot-reach/{NAME}", value=leader, ttl=NOTE_SECONDS)


def release_lock() -> None:
    """Call this only while neither Patroni nor PostgreSQL runs here."""
    call("DELETE", "/leader", prevValue=NAME)


def forget_member(name: str) -> None:
    """A member that is alive writes its key again in its next round."""
    call("DELETE", f"/members/{name}")


def ask_for_promotion() -> None:
    """Does what "patronictl failover" does, unless another request is open. Patroni replaces a finished request with "{}", which stays."""
    request = json.dumps({"member": NAME})
    if not call("PUT", "/failover", value=request, prevExist="false", ttl=NOTE_SECONDS):
        call("PUT", "/failover", value=request, prevValue="{}", ttl=NOTE_SECONDS)


def forget_system(system: int) -> None:
    """Patroni writes the key again for the data that it starts with. The other keys follow the next primary."""
    call("DELETE", "/initialize", prevValue=system)


def forget_database() -> None:
    call("DELETE", "", recursive="true")
