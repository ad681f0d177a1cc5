"""The steps of a rehearsal's year, in a seeded order. Each is one action of steps.py, such as `broken:app=second,how=crash,registry=down`."""
import random

from hub import TROUBLES
from steps import Action, parse_action

OF_APPLICATIONS = ("change", "broken", "rollback", "rename", "password", "update", "mistake")
OF_MACHINES = ("second", "reboot", "plug", "upgrade", "replace", "restore")
OF_TEAM = ("rush", "busy", "extras", "preview", "tool")
OF_SHOP = ("replicate", "table", "drill")
BREAKAGES = ("crash", "database", "image", "syntax", "migration", "port")
RENAMES = ("service", "host", "volume", "folder")
# Each year has all of these, the team's also those of OF_TEAM, and the shop's those of OF_SHOP.
YEAR = ("change change change broken broken broken rollback rollback rename rename rename password update update mistake "
        "second reboot reboot plug plug upgrade replace restore")
TROUBLED_SHARE = 0.3  # of the steps, during which the registry fails


def parse_year(text: str) -> list[Action]:
    return [parse_action(word, OF_APPLICATIONS + OF_MACHINES + OF_TEAM + OF_SHOP) for word in text.split()]


def draw_year(seed: int, without: tuple[str, ...] = ()) -> list[Action]:
    dice = random.Random(seed)
    kinds = YEAR.split()
    dice.shuffle(kinds)
    kinds.remove("second")
    kinds.insert(dice.randrange(len(kinds) // 2), "second")
    choices = {"broken": ("how", dice.sample(BREAKAGES, len(BREAKAGES))), "rename": ("what", dice.sample(RENAMES, len(RENAMES))),
               "update": ("what", dice.sample(("web", "db"), 2)), "reboot": ("how", dice.sample(("setup", "hand"), 2))}
    year = []
    for at, kind in enumerate(kinds):
        options = {choices[kind][0]: choices[kind][1].pop()} if kind in choices else {}
        if kind in OF_APPLICATIONS and dice.randrange(2) and "second" in kinds[:at] and "second" not in without:
            options["app"] = "second"
        if dice.random() < TROUBLED_SHARE:
            options["registry"] = dice.choice(TROUBLES)
        year.append(Action(kind, options))
    for kind in OF_TEAM:
        year.insert(dice.randrange(len(year) + 1), Action(kind, {}))
    first = dice.randrange(len(year) * 2 // 3)
    year.insert(first, Action("replicate", {}))
    for kind in OF_SHOP[1:]:
        year.insert(dice.randrange(first, len(year)) + 1, Action(kind, {}))
    return [action for action in year if action.kind not in without]
