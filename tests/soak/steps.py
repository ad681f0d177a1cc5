"""The steps of a soak: their text, and random ones. `move:to=m2+plug:on=home,hold=9,after=1.5` is a step of two actions that run at once."""
import random
from collections.abc import Iterator
from dataclasses import dataclass, field

from illnesses import ILLNESSES
from projects import APPLICATIONS, BREAKAGES

CHANGES = ("deploy", "broken", "interrupt", "rollback", "scale", "restart", "remove")
TRANSFERS = ("copy", "move", "cancel", "rewind", "recover", "drain")
FAULTS = ("plug", "blackout", "reboot", "pause", "kill", "stop", "stall", "cut", "deaf", "mute", "link", "lossy", "meddle", "fill")
OTHERS = ("check", "wait", "ill")
# A kind that is named more often is drawn more often.
LIKELY = {"deploy": 3, "move": 2, "plug": 3, "kill": 3, "stop": 2, "stall": 2}
DAEMONS = ("containers", "containers", "fleet", "store")
MEDDLINGS = ("tunnel", "routes", "links", "forwarding", "rules")
HELPERS = ("faering-shim", "haproxy", "wireguard-go", "faering-copy")
LOSSES = ("plug", "plug", "cut", "deaf", "mute", "pause", "stall:what=fleet", "stall:what=containers", "stop:what=fleet+stop:what=containers",
          "stall:what=fleet+stall:what=containers+meddle:what=rules,after=1", "cut+stall:what=containers+meddle:what=rules,after=1")


@dataclass(frozen=True)
class Action:
    kind: str
    options: dict[str, str] = field(default_factory=dict)

    def __str__(self) -> str:
        return ":".join(filter(None, [self.kind, ",".join(f"{key}={value}" for key, value in self.options.items())]))


Step = tuple[Action, ...]
CHECK: Step = (Action("check"),)


def step_text(step: Step) -> str:
    return "+".join(map(str, step))


def parse_action(text: str, known: tuple[str, ...] = CHANGES + TRANSFERS + FAULTS + OTHERS) -> Action:
    kind, _, options = text.partition(":")
    if kind not in known:
        raise ValueError(f'"{kind}" is not an action; the actions are {", ".join(known)}')
    pairs = [option.partition("=") for option in options.split(",") if option]
    if not all(key and value for key, _, value in pairs):
        raise ValueError(f'the options of "{text}" must have the form KEY=VALUE,KEY=VALUE')
    return Action(kind, {key: value for key, _, value in pairs})


def parse_script(text: str) -> list[Step]:
    return [tuple(map(parse_action, word.split("+"))) for word in text.split()]


class Dice:
    """Draws steps. The same seed, machines and `without` give the same steps."""

    def __init__(self, seed: int, machines: list[str], without: tuple[str, ...] = ()):
        self.random, self.machines, self.without = random.Random(seed), machines, without

    def kind(self, kinds: tuple[str, ...]) -> str:
        return self.random.choice([kind for kind in kinds if kind not in self.without for _ in range(LIKELY.get(kind, 1))])

    def seconds(self, least: float, most: float) -> str:
        return f"{self.random.uniform(least, most):.1f}"

    def place(self) -> str:
        return self.random.choice(["home", "home", "leader", "site", "holder", *self.random.sample(self.machines, 2)])

    def command(self, kinds: tuple[str, ...]) -> Action:
        kind, pick = self.kind(kinds), self.random.choice
        options = {"app": pick(APPLICATIONS)} if kind in CHANGES and kind != "scale" else {}
        match kind:
            case "broken":
                # A service with data gets three minutes to become healthy, which would only cost time.
                options["how"] = pick([how for how in BREAKAGES if (how, options["app"]) != ("sick", "book")])
            case "interrupt":
                options["hold"] = self.seconds(0.2, 6)
            case "scale":
                options["to"] = str(self.random.randint(2, 5))
            case "move":
                options["to"] = pick(["other", "holder"])
            case "cancel":
                options["hold"] = self.seconds(0.1, 1.5)
            case "recover":
                options["how"] = pick(["plug", "cut", "pause"])
            case "drain":
                options |= {"on": self.place(), "data": pick(["moves", "stays"])}
        return Action(kind, {**options, "via": pick(self.machines)})

    def fault(self) -> Action:
        kind, pick = self.kind(FAULTS), self.random.choice
        options = {"on": self.place(), "hold": pick(["2", "6", "12", "20"]), "after": self.seconds(0, 3)}
        if kind in ("kill", "stop", "stall"):
            options["what"] = pick(DAEMONS + (DAEMONS + HELPERS if kind == "kill" else ()))
        if kind == "kill":
            options["hold"] = pick(["0", "0", "12"])
        if kind == "meddle":
            options["what"] = pick(MEDDLINGS)
        if kind == "blackout":
            options = {"hold": "1", "after": options["after"]}
        return Action(kind, options)

    def step(self, faults: int) -> Step:
        """Two steps of three have `faults` faults at once. The others have fewer, so that commands also get to their ends."""
        groups = self.random.choice([[CHANGES], [CHANGES], [TRANSFERS], [TRANSFERS], [CHANGES, TRANSFERS], []])
        count = self.random.choice([faults, faults, self.random.randrange(max(faults, 1))]) if groups else faults
        return (*(self.command(kinds) for kinds in groups), *(self.fault() for _ in range(count)))

    def loss_of_home(self, faults: int) -> Step:
        """Lasts for about as long as a recovery takes. The further faults come before it has healed."""
        hold = self.random.choice(["19", "22", "35", "35", "50"])
        loss = parse_script(self.random.choice(LOSSES))[0]
        further = [self.fault() for _ in range(faults - 1) if self.random.randrange(3) > 0]
        return (*(Action(one.kind, {**one.options, "on": "home", "hold": hold}) for one in loss),
                *(Action(one.kind, {**one.options, "after": self.seconds(0, float(hold))}) for one in further))

    def guarded_steps(self, faults: int) -> Iterator[Step]:
        """Only a cluster that is well recovers, so a check comes before each loss. Every third is followed by an ordinary step."""
        while True:
            if "ill" not in self.without and self.random.randrange(3) == 0:
                yield from ((Action("ill", {"what": self.random.choice(list(ILLNESSES)), "on": "home"}),), CHECK)
            yield self.loss_of_home(faults)
            if self.random.randrange(3) == 0:
                yield from filter(None, [self.step(faults)])
            yield CHECK

    def steps(self, faults: int) -> Iterator[Step]:
        """Endless rounds of up to three steps and a check. So a step may also meet a cluster that has not recovered yet."""
        while True:
            yield from filter(None, [self.step(faults) for _ in range(self.random.randint(1, 3))])
            yield CHECK
