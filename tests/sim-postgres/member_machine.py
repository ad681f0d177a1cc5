"""One machine: the real member, on models of PostgreSQL 17 and Patroni 4. A step is a second."""
import json

import member_code
from member_files import Data

LOCK_SECONDS = 20
RETRY_SECONDS = 9  # for which a primary goes on without the store
RECEIVER_SECONDS = 5  # after which a standby gives a silent primary up
CONSENT_SECONDS = 6


class PowerCut(BaseException):
    pass


def common(one, other):
    """The length of what two logs share."""
    length = min(len(one), len(other))
    return length if one[:length] == other[:length] else next(i for i in range(length) if one[i] != other[i])


class Server:
    def __init__(self, data, ready_at):
        self.data, self.ready_at = data, ready_at
        self.is_primary = False
        self.upstream = self.source = None  # the machine that Patroni has told it to follow, and the server that it is connected to
        self.heard = self.confirmed = self.probe = 0


class Patroni:
    def __init__(self, machine):
        self.machine, self.world, self.store = machine, machine.world, machine.world.store
        self.returncode = self.asking_since = None
        self.last_round = self.saw_store = self.world.now
        self.idle_until = self.backoff_until = 0

    def poll(self):
        return self.returncode

    def terminate(self, code=0):
        machine = self.machine
        if self.returncode is None:
            machine.stop_server()
            if machine.reaches_store():
                self.release()
                self.store.delete(f"members/{machine.name}")
            self.returncode = code

    def release(self):
        self.asking_since = None
        if self.store.get("leader") == self.machine.name:
            self.store.delete("leader")

    def step(self):
        machine, store, now = self.machine, self.store, self.world.now
        if self.returncode is not None or (now - self.last_round < 2 and self.world.chance.random() < 0.4):
            return
        self.last_round = now
        if not machine.reaches_store():
            if machine.is_primary() and now - self.saw_store > RETRY_SECONDS:
                machine.server = None
            return
        self.saw_store = now
        store.put(f"members/{machine.name}", "", LOCK_SECONDS)
        leader, data = self.world.machines.get(store.get("leader")), machine.volume.get("data")
        if now < self.idle_until:
            return
        if data is None:
            self.bootstrap(leader)
        elif store.get("initialize") not in (None, str(data.system)):
            machine.say("Patroni finds another system identifier.")
            self.terminate(1)
        elif not machine.server:
            self.recover(leader, data)
        elif now >= machine.server.ready_at:
            if leader is None and self.is_healthiest(data):
                machine.say("Patroni takes the lock.")
                leader = machine
                if store.get("failover"):
                    store.put("failover", "{}")
            if leader is machine:
                self.lead(data)
            else:
                self.follow(leader, data)

    def bootstrap(self, leader):
        if leader is self.machine:
            self.release()
        elif leader and self.world.chance.random() < self.machine.speed:
            self.machine.code.aside.clone([f"--dbname={leader.name}"])
        elif leader:
            self.idle_until = self.world.now + 2
        elif self.store.get("initialize") is None:
            self.terminate(1)  # It tries initdb, which it has not got.

    def recover(self, leader, data):
        machine, chance = self.machine, self.world.chance
        if leader is None and self.store.get("initialize") is None:
            self.store.put("initialize", str(data.system))
        if leader is machine and chance.random() < 0.5:
            self.release()
        if data.in_production and machine.code.aside.will_rewind():
            data.log, data.in_production = (*data.log, self.world.record()), False
        if data.in_production or not self.rewind(leader, data):
            self.world.require(not data.is_torn, f"{machine.name} starts PostgreSQL on half a clone or rewind")
            machine.server, data.in_production = Server(data, self.world.now + chance.choice((1, 1, 3))), False
            machine.server.upstream = self.address(leader)

    def rewind(self, leader, data):
        """Patroni compares only the numbers of timelines, and offsets."""
        if leader is self.machine or not self.address(leader) or not leader.is_primary() or not self.machine.reaches(leader):
            return False
        own, forks = len(data.forks), leader.server.data.forks
        if own == len(forks) or (own < len(forks) and len(data.log) <= forks[own].offset):
            return False
        self.machine.server = None
        self.machine.code.aside.rewind([leader.name])
        return True

    def address(self, leader):
        return leader if leader and leader is not self.machine and self.store.get(f"members/{leader.name}") is not None else None

    def is_healthiest(self, data):
        machine, store = self.machine, self.store
        is_behind = len(data.forks) < int(store.get("history") or 0)
        if self.world.now < self.backoff_until:
            return False
        if machine.is_primary():
            return not is_behind
        others = [other for other in machine.others() if self.address(other) and other.server and machine.reaches(other)]
        candidate = json.loads(store.get("failover") or "{}").get("member")
        if candidate == machine.name or candidate in [other.name for other in others]:
            return candidate == machine.name
        sync = json.loads(store.get("sync") or "{}")
        may_vote = not sync or machine.name in (sync["leader"], *sync["sync_standby"].split(","))
        return may_vote and not is_behind and not any(other.is_primary() or len(other.server.data.log) > len(data.log) for other in others)

    def lead(self, data):
        machine, store, now = self.machine, self.store, self.world.now
        store.put("leader", machine.name, LOCK_SECONDS)
        store.put("initialize", str(data.system))
        store.put("config", '{"synchronous_mode": "quorum", "synchronous_mode_strict": true}')
        if machine.is_primary():
            standbys = [other.name for other in machine.others() if other.server and other.server.source is machine.server]
            store.put("sync", json.dumps({"leader": machine.name, "sync_standby": ",".join(standbys)}))
            store.put("history", str(len(data.forks)))
            return
        self.asking_since = self.asking_since or now
        if machine.member.answer("/promotion")[0]:
            self.asking_since = None
            machine.promote()
        elif now - self.asking_since > CONSENT_SECONDS:
            self.release()
            self.backoff_until = now + LOCK_SECONDS

    def follow(self, leader, data):
        server, self.asking_since = self.machine.server, None
        if server.is_primary:
            self.machine.stop_server()
        elif server.upstream is not self.address(leader):
            server.upstream, server.source = self.address(leader), None
        elif not server.source:
            self.rewind(leader, data)


class Machine:
    def __init__(self, name, fault, rules):
        self.name = name
        self.code = member_code.load(self, fault, rules)

    def install(self, world):
        self.world, self.volume, self.sensors = world, {}, []
        self.member = self.life = self.patroni = self.server = None
        self.off_until = self.frozen_until = self.forced_until = 0
        self.speed = world.chance.choice((0.9, 0.9, 0.25))  # the chance that a clone or a standby gets on in a step
        self.fuse = None  # The power fails after so many more steps that write to the disk.

    def say(self, text):
        self.world.say(f"{self.name}: {text}")

    def others(self):
        return [other for other in self.world.machines.values() if other is not self]

    def is_primary(self):
        return bool(self.server and self.server.is_primary)

    def is_awake(self):
        return self.member is not None and self.world.now >= self.frozen_until

    def reaches(self, other):
        return other.is_awake() and self.world.now != other.frozen_until and not self.world.is_cut(self.name, other.name)

    def reaches_store(self):
        return not self.world.is_cut(self.name, "store")

    # ---- the container ----

    def power_off(self, seconds):
        self.kill_all()
        self.stop(seconds)

    def stop(self, seconds):
        self.fuse = None
        if self.life:
            self.life.close()
        self.member = self.life = self.patroni = self.server = None
        self.off_until, self.frozen_until, self.forced_until, self.sensors = self.world.now + seconds, 0, 0, []

    def may_lose_power(self):
        self.world.check_seal(self)
        if self.fuse is not None:
            self.fuse -= 1
            if self.fuse < 0:
                self.kill_all()
                raise PowerCut

    def actions(self):
        """What happens in this second. The world mixes the actions of all machines."""
        if not self.member and self.world.now >= self.off_until:
            self.member = self.code.member.Member()
            self.life = self.member.live()
        if not self.is_awake():
            return []
        senses = [sensor.sense for sensor in self.sensors if self.world.now - sensor.last[0] >= sensor.every]
        return [(self, action) for action in (*senses, self.life.__next__, self.run_patroni, self.run_server)]

    def act(self, action):
        try:
            if self.member:
                action()
        except PowerCut:
            self.say("The power fails in the middle of that.")
            self.power_off(self.world.chance.choice((1, 10, 30)))
        except SystemExit:
            self.power_off(2)

    def run_patroni(self):
        if self.patroni:
            self.patroni.step()

    # ---- PostgreSQL ----

    def stop_server(self):
        if self.is_primary():
            self.server.data.log += (self.world.record(),)
            self.server.data.in_production = False
        self.server = None

    def promote(self):
        server, data = self.server, self.server.data
        fork = self.code.rules.Fork(len(data.log), data.note, data.note.endswith(" sure"))
        self.say(f"PostgreSQL begins timeline {len(data.forks) + 2} at {fork.offset}: {fork.note}")
        data.log, data.forks, data.in_production = (*data.log, self.world.record()), (*data.forks, fork), True
        server.is_primary, server.upstream, server.source = True, None, None
        self.world.check_promotion(self, data)

    def run_server(self):
        server, world = self.server, self.world
        if not server:
            return
        if server.is_primary:
            if world.chance.random() < world.load:
                server.data.log += (world.record(),)
            return
        upstream = server.upstream
        if not upstream or not upstream.server or world.now < server.ready_at:
            if not upstream or self.reaches(upstream) or world.now - server.heard > RECEIVER_SECONDS:
                server.source = None
        elif not self.reaches(upstream):
            if world.now - server.heard > RECEIVER_SECONDS:
                server.source = None
        elif not self.can_stream(server.data, upstream.server.data):
            server.source = None
        else:
            server.source, server.heard = upstream.server, world.now
            if world.chance.random() < self.speed:
                self.receive(server.data, upstream.server)

    @staticmethod
    def can_stream(own, other):
        """PostgreSQL knows nothing of the notes that tell timelines with the same number apart."""
        if own.system != other.system or len(own.forks) > len(other.forks) or len(own.log) < other.oldest:
            return False
        return len(own.log) <= (other.forks[len(own.forks)].offset if len(own.forks) < len(other.forks) else len(other.log))

    def receive(self, data, source):
        if data.log != source.data.log[:len(data.log)]:
            self.server.source = None  # The next record does not fit, so it is not replayed.
            return
        data.log = source.data.log[:len(data.log) + self.world.chance.choice((2, 100))]
        data.forks = tuple(fork for fork in source.data.forks if fork.offset < len(data.log))
        if source.is_primary and data.forks == source.data.forks and source.confirmed < len(data.log):
            source.confirmed = len(data.log)
            self.world.confirm(data, self, self.server.upstream)

    # ---- what the member's code calls ----

    def start_patroni(self):
        self.patroni = Patroni(self)
        return self.patroni

    def kill_all(self):
        self.server = None
        if self.patroni and self.patroni.returncode is None:
            self.patroni.returncode = -9

    def is_forced(self):
        return self.world.now < self.forced_until

    def look(self, _query):
        server = self.server
        if not server:
            raise OSError("PostgreSQL does not run")
        if self.world.now < server.ready_at:
            return True, 1, None, None, False, False, None, None, None  # It has not read its own log yet.
        upstream = server.upstream.name if server.upstream else ""
        waits = not server.is_primary and not server.source
        return not server.is_primary, len(server.data.log), None, server.source and upstream, waits, False, None, None, upstream

    def probe(self, _session):
        """The real call blocks until the commit is confirmed, and this one fails until then."""
        server = self.server
        if not self.is_primary():
            raise OSError("PostgreSQL is no primary")
        if not server.probe:
            server.data.log += (-self.world.record(),)
            server.probe = len(server.data.log)
        if server.confirmed < server.probe:
            raise OSError("the commit waits")
        server.probe = 0

    def read_log(self, folder, offset):
        data = folder.get()
        return self.code.rules.Log(len(data.forks) + 1, offset, data.system, data.forks)

    def examine(self, folder, current):
        data = folder.get()
        log = self.read_log(folder, len(data.log))
        start = max(self.code.rules.shared_offset(log, current), log.forks[-1].offset if log.forks else 0)
        return self.code.rules.Remains(log, sum(record < 0 for record in data.log[start:]))

    def note_promotion(self, is_sure):
        self.volume["data"].note = f"{self.world.record()} {'sure' if is_sure else 'forced' if self.is_forced() else 'unsure'}"

    def create(self, _password):
        self.volume["data.new"] = Data(self.world.record(), (self.world.record(),))
        self.world.check_creation(self)
        self.code.volume.install_new()

    def call(self, command):
        """Runs pg_basebackup or pg_rewind."""
        is_clone = command[0] == "pg_basebackup"
        source = self.world.machines[command[-2 if is_clone else -1].split()[0].removeprefix("--dbname=")].server.data
        if is_clone:
            data = self.volume["data.new"] = Data(source.system, ())
        else:
            data = self.volume["data"]
            self.say("pg_rewind runs.")
            if data.system != source.system or common(data.log, source.log) < data.oldest:
                return 1
            self.world.check_loss(data, common(data.log, source.log), f"{self.name} is rewound")
            data.log = data.log[:common(data.log, source.log)]
        data.is_torn = True
        if self.world.chance.random() < self.world.flakiness / 2:
            self.fuse = 0
        self.may_lose_power()
        if self.world.chance.random() < self.world.flakiness:
            return 1
        data.log, data.forks, data.is_torn = source.log, source.forks, False
        data.oldest = len(data.log) - 1 if is_clone else data.oldest
        return 0

    def reaches_server(self, name):
        return self.reaches(self.world.machines[name]) and bool(self.world.machines[name].server)

    def ask(self, name, path):
        other = self.world.machines.get(name, self)
        if other is not self and not self.reaches(other):
            raise OSError(f"{name} does not answer")
        return other.member.answer(path)[1]

    def ask_others(self, path):
        others = [other for other in self.others() if self.reaches(other)]
        self.world.chance.shuffle(others)
        return (other.member.answer(path)[1] for other in others)

    def call_store(self, method, key, **query):
        if not self.reaches_store():
            raise OSError("the store does not answer")
        return self.world.store.call(method, key[1:], query)
