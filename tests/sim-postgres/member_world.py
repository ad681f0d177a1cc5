"""The store, the faults, and what must hold. README.md describes them."""
import copy
import functools
import itertools
import random

from member_files import Data
from member_machine import LOCK_SECONDS, Machine, common

NAMES = ("a", "b", "c")
FAULTS = 14
HEAL_SECONDS = 300
KEY_FAULT_SECONDS = 30  # between two faults of the keys


class Violation(Exception):
    pass


class Store:
    def __init__(self, world):
        self.world, self.keys, self.index = world, {}, 0  # A key has a value, an index, and the time at which it expires.

    def get(self, key):
        return self.keys[key][0] if key in self.keys else None

    def put(self, key, value, seconds=float("inf")):
        self.index += 1
        self.keys[key] = (value, self.index, self.world.now + seconds)

    def delete(self, key):
        self.keys.pop(key, None)

    def expire(self):
        self.keys = {key: entry for key, entry in self.keys.items() if entry[2] > self.world.now}

    def call(self, method, key, query):
        if method == "GET":
            return {"nodes": [{"key": name, "value": value, "modifiedIndex": index} for name, (value, index, _) in self.keys.items()]}
        if ("prevValue" in query and self.get(key) != str(query["prevValue"])) or ("prevExist" in query and key in self.keys):
            return {}
        if method == "PUT":
            self.put(key, query["value"], query.get("ttl", float("inf")))
        elif key:
            self.delete(key)
        else:
            self.keys = {}
        return {"key": key}


@functools.cache
def machines(fault):
    first = Machine(NAMES[0], fault, None)
    return {NAMES[0]: first} | {name: Machine(name, fault, first.code.rules) for name in NAMES[1:]}


class World:
    def __init__(self, seed, fault=None):
        self.chance, self.now, self.story = random.Random(seed), 100, []
        self.record = itertools.count(1).__next__
        self.store, self.machines, self.cuts = Store(self), machines(fault), {}
        for machine in self.machines.values():
            machine.install(self)
        self.load, self.flakiness = self.chance.choice((0.1, 0.9)), self.chance.choice((0, 0.3))
        self.owed = ()  # the log up to the last confirmed commit, as far as any member still has it
        self.promised = ()  # the same, also if no member has it any more
        self.vouched = {}  # how much of that each member has helped to confirm
        self.unsure = 0  # promotions
        self.owed_notes = []  # of the promotions in that log
        self.confirmed = set()  # all records that were ever confirmed
        self.copies, self.standby_copies, self.backups, self.replaced = [], [], [], None
        self.keys_harmed = 0
        self.may_need_person = self.is_rewound = self.is_harmed = False

    def say(self, text):
        self.story.append(f"{self.now:5} {text}")

    def is_cut(self, one, other):
        return self.cuts.get((one, other), 0) > self.now

    def run(self, seconds, until=lambda: False):
        for _ in range(seconds):
            self.now += 1
            self.store.expire()
            actions = [action for machine in self.machines.values() for action in machine.actions()]
            for _, (machine, action) in sorted((self.chance.random(), action) for action in actions):
                machine.act(action)
            if until():
                return True
        return False

    # ---- what must hold ----

    def require(self, holds, text):
        if not holds:
            self.say(f"VIOLATION: {text}")
            raise Violation(text)

    def folders(self, *kinds):
        return [data for machine in self.machines.values() for name, data in machine.volume.items()
                if isinstance(data, Data) and name.rstrip("0123456789") in kinds]

    def settle(self, data, text):
        """Only a person's take-over excuses a history that lacks confirmed commits."""
        shared = common(self.owed, data.log)
        if shared < len(self.owed):
            self.require(any(fork.note.endswith("forced") for fork in data.forks if fork.note not in self.owed_notes), text)
            self.write_off(shared)

    def write_off(self, length):
        self.owed = self.owed[:length]
        self.vouched = {machine: min(vouched, length) for machine, vouched in self.vouched.items()}

    def check_promotion(self, machine, data):
        self.settle(data, f"{machine.name} is promoted without a confirmed commit that another member has")
        if all(fork.is_sure for fork in data.forks if fork.note not in self.owed_notes):
            self.require(common(self.promised, data.log) == len(self.promised), f"the promotion of {machine.name} counts as sure, but loses a commit")
        self.unsure += not data.forks[-1].is_sure

    def check_seal(self, machine):
        if machine.code.volume.is_intact() and not (data := machine.volume["data"]).is_torn:
            self.require(common(self.owed, data.log) >= self.vouched.get(machine, 0), f"{machine.name} counts as intact, but lacks a commit that it confirmed")

    def confirm(self, data, standby, primary):
        self.settle(data, "a primary confirms a commit, but lacks one that another primary has confirmed")
        self.confirmed.update(data.log[len(self.owed):])
        self.owed, self.owed_notes = data.log, [fork.note for fork in data.forks]
        self.promised = data.log
        self.vouched |= dict.fromkeys((standby, primary), len(data.log))

    def check_creation(self, machine):
        self.require(not self.folders("data", "data.old.", "data.kept."), f"{machine.name} creates a database although there is one")

    def check_loss(self, data, start, text):
        lost = self.confirmed.intersection(data.log[start:])
        for other in self.folders("data", "data.old.", "data.kept."):
            if other is not data:
                lost.difference_update(other.log)
        self.require(not lost, f"{text}, which has the only copy of a confirmed commit")

    def is_complete(self):
        """The primary may only be waiting for a person to remove kept data."""
        primary = self.primary()
        reason = primary.member.not_complete if primary else "no primary"
        if reason and "data.kept.N" not in reason:
            return False
        return all(machine.server and not machine.member.not_ready and (machine is primary or machine.server.source is primary.server)
                   and not machine.code.aside.folders("old") for machine in self.machines.values())

    def is_ambiguous(self):
        """Whether two members may each have commits that the other lacks, for all that their files show."""
        for one, other in itertools.combinations(sorted(self.folders("data"), key=lambda data: len(data.forks)), 2):
            shared = len(one.forks)
            if one.system != other.system or one.forks != other.forks[:shared]:
                return True
            if any(not fork.is_sure and fork.offset < len(one.log) for fork in other.forks[shared:shared + 1]):
                return True
        return False

    def heal(self):
        self.say("The faults end.")
        self.cuts, self.flakiness = {}, 0
        for machine in self.machines.values():
            machine.fuse, machine.off_until, machine.frozen_until, machine.speed = None, 0, 0, 0.9
        kept = len(self.folders("data.kept."))
        if not self.run(HEAL_SECONDS, self.is_complete):
            choices = [machine for machine in self.machines.values() if "data" in machine.volume]
            is_replacing = bool(self.folders("data.old."))  # Until its clone has caught up, a member vouches for as little as a lost volume.
            self.require((self.may_need_person or is_replacing) and (self.is_ambiguous() or not choices), "the members do not heal by themselves")
            if not choices:
                return  # The last volume with data was lost while another member was half rewound.
            self.take_over(self.chance.choice(choices))
            self.require(self.run(HEAL_SECONDS, self.is_complete), "the members do not heal after a take-over")
        self.require(not self.is_rewound or len(self.folders("data.kept.")) == kept, "data is kept although all members had one copy")
        self.require(self.is_harmed or self.unsure > 1 or not self.folders("data.kept."), "data is kept although nothing can have been lost")
        before = len(self.confirmed)
        self.require(self.run(10, lambda: len(self.confirmed) > before), "the complete database confirms no commits")

    # ---- faults ----

    def primary(self):
        return next((machine for machine in self.machines.values() if machine.is_primary()), None)

    def victim(self):
        return (self.chance.random() < 0.4 and self.primary()) or self.chance.choice(list(self.machines.values()))

    def seconds(self):
        return self.chance.choice((1, 4, 8, 15, 25, 40, 70))

    def power_cut(self):
        machine, seconds = self.victim(), self.seconds()
        machine.say(f"The power fails for {seconds} s.")
        machine.power_off(seconds)

    def shutdown(self):
        machine, seconds = self.victim(), self.seconds()
        machine.say(f"The container stops for {seconds} s.")
        machine.stop(seconds)

    def crash(self):
        machine = self.victim()
        machine.say("PostgreSQL crashes.")
        machine.server = None

    def freeze(self):
        machine, seconds = self.victim(), self.seconds()
        machine.say(f"The machine stands still for {seconds} s.")
        machine.frozen_until = self.now + seconds

    def wait_for_successor(self):
        old = self.primary()
        self.run(40, lambda: any(machine.is_primary() and machine is not old for machine in self.machines.values()))

    def power_cuts_after_promotions(self):
        for seconds in (self.chance.choice((1, 25)), 70, 70)[:self.chance.choice((2, 3, 3))]:
            self.run(60, self.primary)
            if machine := self.primary():
                machine.say(f"The power fails for {seconds} s.")
                machine.power_off(seconds)
        if self.chance.random() < 0.5:
            self.say("All machines have power again.")
            for machine in self.machines.values():
                machine.off_until = 0

    def late_waking(self):
        """A primary wakes when it has a successor, of which the keys may show nothing."""
        if machine := self.primary():
            machine.say("The machine stands still.")
            machine.frozen_until = self.now + 70
            self.wait_for_successor()
            self.run(self.chance.randrange(6))
            machine.frozen_until = self.now + self.chance.choice((0, LOCK_SECONDS + 1))
            self.harm_keys()

    def power_cut_in_a_write(self):
        for machine in self.machines.values():
            machine.fuse = self.chance.randrange(14)

    def partition(self):
        machine, seconds = self.victim(), self.seconds()
        everybody = ["store", *(other.name for other in machine.others())]
        for name in self.chance.sample(everybody, self.chance.choice((1, 2, 3, 3))):
            machine.say(f"It is cut off from {name} for {seconds} s.")
            self.cuts[machine.name, name] = self.cuts[name, machine.name] = self.now + seconds

    def early_successor(self):
        """The lock goes while the primary still runs, and one standby does not hear of that."""
        if not (primary := self.primary()):
            return
        near, far = self.chance.sample(primary.others(), 2)
        for one, other, seconds in ((primary.name, "store", 25), (near.name, "store", 25), (primary.name, far.name, 25),
                                    (primary.name, near.name, self.chance.choice((0, 8, 9)))):
            self.say(f"{one}: It is cut off from {other} for {seconds} s.")
            self.cuts[one, other] = self.cuts[other, one] = self.now + seconds
        self.harm_keys()
        self.run(12)

    def harm_keys(self):
        """Keys are deleted at any time. A restore takes longer than a lock lasts."""
        if self.now < self.keys_harmed + KEY_FAULT_SECONDS:
            return
        if self.backups and self.chance.random() < 0.5:
            self.say("The store is restored.")
            self.cuts |= {(name, "store"): max(self.cuts.get((name, "store"), 0), self.now + LOCK_SECONDS + 1) for name in NAMES}
            self.run(LOCK_SECONDS)
            self.restore_keys()
        else:
            self.say("The keys are lost.")
            self.store.keys = {}
        self.keys_harmed = self.now

    def restore_keys(self):
        saved, keys = self.chance.choice(self.backups)
        self.store.keys = {key: (value, index, self.now + expires - saved) for key, (value, index, expires) in keys.items()}
        if self.chance.random() < 0.3:
            self.say("The keys are those of another database.")
            self.store.put("initialize", "1000000")

    def drop_slots(self):
        for machine in self.machines.values():
            if machine.server:
                machine.say("The log for other members is given up.")
                data = machine.server.data
                confirming = [len(other.server.data.log) for other in machine.others() if other.server and other.server.source is machine.server]
                data.oldest = max(data.oldest, max(confirming, default=len(data.log) - 1))

    def replace_volumes(self, volumes, is_one_copy=False):
        for machine in volumes:
            self.chance.choice((machine.stop, machine.power_off))(self.chance.choice((1, 1, 10, 30)))
        before = {machine: machine.volume for machine in volumes}
        for machine, files in volumes.items():
            machine.volume = copy.deepcopy(files)
        self.is_harmed |= bool(volumes)
        self.may_need_person = not is_one_copy and (self.may_need_person or bool(volumes))
        held = [common(self.owed, data.log) for data in self.folders("data", "data.old.") if not data.is_torn]
        self.write_off(max(held, default=0))
        return before

    def empty_volumes(self):
        volumes = {machine: {} for machine in [self.victim()] + self.chance.sample(list(self.machines.values()), self.chance.choice((0, 0, 0, 1, 3)))}
        for machine in volumes:
            machine.say("The volume is emptied.")
        self.replace_volumes(volumes)
        if len(volumes) == len(NAMES) and self.run(60, self.is_complete):
            self.rewind_some()

    def loss_of_the_primary_in_a_clone(self):
        def is_cloning():
            return any(machine.code.aside.can_take_back() for machine in self.machines.values())

        if not (primary := self.primary()):
            return
        behind, cloning = self.chance.sample(primary.others(), 2)
        for machine, seconds in ((behind, 70), (cloning, 6)):
            machine.say(f"The container stops for {seconds} s.")
            machine.stop(seconds)
            self.run(5)
        self.drop_slots()
        if self.run(60, is_cloning):
            primary.say("The volume is emptied.")
            self.replace_volumes({primary: {}})
            behind.off_until = 0
            self.partition()

    def rewind_some(self):
        volumes = {}
        for machine in dict.fromkeys(self.victim() for _ in range(self.chance.choice((1, 2)))):
            if copies := [(at, files) for name, at, files in self.copies if name == machine.name]:
                at, volumes[machine] = self.chance.choice(copies)
                machine.say(f"The volume goes back to its copy of {at}.")
        self.replace_volumes(volumes)

    def rewind_all(self):
        if self.standby_copies:
            at, files = self.chance.choice(self.standby_copies)
            self.say(f"All volumes go back to a standby's copy of {at}.")
            self.replaced = self.replace_volumes(dict.fromkeys(self.machines.values(), files), is_one_copy=True)
            self.is_rewound = True
            if self.chance.random() < 0.5:
                self.restore_keys()

    def undo_rewind(self):
        if self.replaced:
            self.say("All volumes get their own earlier files.")
            self.replace_volumes(self.replaced)

    def take_over(self, machine=None):
        machine = machine or self.victim()
        if machine.member and not any(other.is_primary() and machine.reaches(other) for other in self.machines.values()):
            machine.say("A person runs take-over.")
            machine.forced_until, self.may_need_person = self.now + 120, True
            self.run(120, lambda: not machine.is_forced() or any(other.is_primary() and machine.reaches(other) for other in self.machines.values()))
            machine.forced_until = 0

    def take_copies(self):
        self.backups.append((self.now, dict(self.store.keys)))
        for machine in self.machines.values():
            files = copy.deepcopy(machine.volume)
            self.copies.append((machine.name, self.now, files))
            if machine.member and not machine.member.not_ready and machine.server and machine.server.source and machine.code.volume.is_intact():
                self.standby_copies.append((self.now, files))

    def play(self):
        """Each seed has only some kinds of faults, so that these meet each other often."""
        kinds = [self.power_cut, self.shutdown, self.crash, self.freeze, self.power_cut_in_a_write, self.partition, self.harm_keys, self.drop_slots,
                 self.empty_volumes, self.rewind_some, self.rewind_all, self.undo_rewind, self.take_over, self.power_cuts_after_promotions, self.late_waking,
                 self.loss_of_the_primary_in_a_clone, self.early_successor]
        kinds = [self.chance.choice((self.power_cut, self.partition)), *self.chance.sample(kinds, self.chance.randint(2, 6))]
        self.run(self.chance.choice((5, 60, 60, 60)), self.is_complete)
        for _ in range(FAULTS):
            self.take_copies()
            self.run(self.chance.choice((0, 0, 1, 2, 4, 8)))
            self.is_rewound = False
            self.chance.choice(kinds)()
            if self.chance.random() < 0.2:
                self.wait_for_successor()
            elif self.chance.random() < 0.3:
                self.run(40, self.is_complete)
        self.heal()


def simulate(seed, fault=None):
    """Returns the violation, which is empty if there is none, and what has happened."""
    world = World(seed, fault)
    try:
        world.play()
    except Violation as violation:
        return str(violation), world.story
    finally:
        for machine in world.machines.values():
            machine.power_off(0)
    return "", world.story
