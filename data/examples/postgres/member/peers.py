"""Asks the other members directly, so that the answers do not depend on keys in the store."""
import queue
import socket
import threading
from collections.abc import Iterator
from typing import Any

import rules
import web
from settings import MEMBER_PORT, NAME, service


def ask(host: str, path: str) -> Any:
    return web.request((host, MEMBER_PORT), "GET", path, 2)[1]


def ask_others(path: str) -> Iterator[Any]:
    """Yields one answer for each member that gives any, as soon as it arrives."""
    answers: queue.SimpleQueue[Any] = queue.SimpleQueue()

    def fetch(address: str) -> None:
        try:
            answers.put(ask(address, path))
        except OSError:
            answers.put(None)

    try:
        addresses = set(socket.gethostbyname_ex(f"tasks.{service()}")[2]) - {socket.gethostbyname(NAME)}
    except OSError:
        return
    for address in addresses:
        threading.Thread(target=fetch, args=(address,), daemon=True).start()
    seen = {NAME}
    for _ in addresses:
        answer = answers.get()
        if answer and answer["name"] not in seen:
            seen.add(answer["name"])
            yield answer


def as_answer(position: rules.Position) -> dict[str, Any]:
    fields = position._asdict()
    return fields.pop("log")._asdict() | fields


def as_position(answer: Any) -> rules.Position:
    return rules.Position(answer["name"], rules.State(answer["state"]), answer["is_intact"], rules.as_log(answer), answer["source"],
                          answer.get("has_old_data", False), answer.get("is_forced", False), answer.get("upstream", ""))


def position_of(host: str) -> rules.Position:
    return as_position(ask(host, "/position"))


def positions() -> Iterator[rules.Position]:
    return map(as_position, ask_others("/position"))


def reports() -> list[rules.Report]:
    return [rules.Report(**{name: answer[name] for name in rules.Report._fields if name in answer}) for answer in ask_others("/report")]


def judge_promotion() -> tuple[str, bool]:
    """Returns the objection, and whether the promotion is sure to lose nothing.

    It returns as soon as the answers suffice, because waiting for a dead primary would lengthen each failover.
    """
    try:
        own = position_of("127.0.0.1")
    except OSError:
        own = rules.Position(NAME, rules.State.UNKNOWN)
    others = []
    for other in positions():
        others.append(other)
        if not rules.why_not_promote(own, others):
            break
    return rules.why_not_promote(own, others), rules.is_sure(own, others)
