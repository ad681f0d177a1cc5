"""Holds what `faering status` has said against what visitors have seen, in both directions. Pure."""
import re
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from itertools import pairwise

from journal import Promise, clock
from timelines import Verdict, Visit

# How long the two may disagree. A health check needs three failures, 3 s apart, and fleet notices a lost machine after 8 s.
LAG_SECONDS = 20
# A status that has just turned green is right if the visits that follow it are served. Those before it have failed, of course.
RETURN_SECONDS = 5
VISITS_MIN = 4
SICK = ("failed", "unhealthy", "ended")
SINGLE_INSTANCES = ("book", "site")
STEADY_SECONDS_MIN, STEADY_SECONDS_MAX = 60, 1800
CRASHES_MIN = 3
# The problems that may follow when a program is killed again and again. The other programs belong to no unit of fleet.
CRASHED_UNITS = {"haproxy": r"\S+ faering-entrance\.service", "faering-shim": r"\S+ (web|book|site)-.*"}

# An application that a command is changing may be off meanwhile: its name, and from when until when.
Change = tuple[str, float, float]


def crashing_until(kills: Sequence[float]) -> float:
    """Until when the status may say "keeps crashing" of a program that was killed at these times. docs/status.md has the rule."""
    gaps: list[float] = []
    for before, after in pairwise(kills):
        gaps = [*gaps, after - before] if after - before < STEADY_SECONDS_MAX else []
    if len(gaps) + 1 < CRASHES_MIN:
        return 0
    return kills[-1] + min(max(2 * max(gaps), STEADY_SECONDS_MIN), STEADY_SECONDS_MAX)


def may_be_crashing(problem: str, kills: dict[tuple[str, str], list[float]], moment: float) -> bool:
    """`kills` has the times for each machine and program."""
    return any(program in CRASHED_UNITS and re.fullmatch(CRASHED_UNITS[program], problem) and crashing_until(times) > moment
               for (_, program), times in kills.items())


def around(visits: Sequence[Visit], verdict: Verdict, after: float) -> list[Visit]:
    """`visits` are sorted by their beginnings."""
    first, last = (bisect_left(visits, moment, key=lambda one: one.begun) for moment in (verdict.begun - LAG_SECONDS, verdict.ended + after))
    return list(visits[first:last])


def fail_throughout(visits: list[Visit]) -> bool:
    return len(visits) >= VISITS_MIN and all(one.failure for one in visits) and visits[-1].begun - visits[0].begun >= LAG_SECONDS * 0.75


def still_fails(visits: Sequence[Visit], last: Visit, moment: float) -> bool:
    """Each visit takes a random machine, so seconds can pass without one through an entrance that works again."""
    if last.begun >= moment - 1:
        return True
    later = visits[bisect_right(visits, last.begun, key=lambda one: one.begun):]
    return bool(next((one for one in later if (one.app, one.machine) == (last.app, last.machine)), last).failure)


def find_outages(verdict: Verdict, all_visits: Sequence[Visit], changes: Sequence[Change]) -> Iterator[str]:
    visits = around(all_visits, verdict, RETURN_SECONDS)
    changed = {app for app, begun, ended in changes if begun <= verdict.ended and ended >= verdict.begun - LAG_SECONDS}
    for app in sorted({one.app for one in visits} - changed):
        own = [one for one in visits if one.app == app]
        ways = {"any machine": own} | {machine: [one for one in own if one.machine == machine] for machine in sorted({one.machine for one in own})}
        way = next((way for way, some in ways.items() if fail_throughout(some) and still_fails(all_visits, some[-1], verdict.ended + RETURN_SECONDS)), None)
        if way:
            yield f"{app} is not served through {way} ({ways[way][-1].failure})"


def find_slander(verdict: Verdict, visits: list[Visit]) -> Iterator[str]:
    """A service that has kept crashing stays a problem while it serves, and so does one that was last known to be sick."""
    for app in SINGLE_INSTANCES if verdict.is_current else ():
        own = [one for one in visits if one.app == app]
        for problem in set(verdict.problems) - set(verdict.crashing):
            if problem in (f"{kind} {app}-main@1.service" for kind in SICK) and len(own) >= VISITS_MIN and not any(one.failure for one in own):
                yield f'it has the problem "{problem}", although all visits are served'


def disagreements(verdicts: Sequence[Verdict], visits: Sequence[Visit], changes: Sequence[Change]) -> Iterator[tuple[Promise, str]]:
    ordered = sorted(visits, key=lambda one: one.begun)
    for verdict in verdicts:
        who = f"status on {verdict.machine} at {clock(verdict.begun)}"
        if verdict.problems:
            yield from ((Promise.NOT_SICK, f"{who}: {text}") for text in find_slander(verdict, around(ordered, verdict, 1)))
        else:
            yield from ((Promise.SERVED, f"{who} is green, but {text}") for text in find_outages(verdict, ordered, changes))
