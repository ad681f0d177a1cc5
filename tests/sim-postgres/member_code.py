"""Loads the real programs of data/examples/postgres for one simulated machine. Only what touches PostgreSQL, the network or the clock is replaced."""
import builtins
import functools
from pathlib import Path
from types import ModuleType, SimpleNamespace as Fake

from member_files import VolumePath

SOURCE = Path(__file__).resolve().parents[2] / "data/examples/postgres/member"
REAL = ("rules", "store", "volume", "peers", "aside", "server", "watch", "member")


def nothing(*_, **__):
    return None


@functools.cache
def compiled(name, fault):
    """`fault` is None, or a file's name, a text that it has once, and what replaces that."""
    text = (SOURCE / f"{name}.py").read_text(encoding="utf-8")
    if fault and fault[0] == name:
        assert text.count(fault[1]) == 1, f"{name}.py has this {text.count(fault[1])} times: {fault[1]}"
        text = text.replace(fault[1], fault[2])
    return compile(text, f"{name}.py", "exec")


class Lock:
    acquire = __enter__ = staticmethod(lambda **_: True)
    release = __exit__ = staticmethod(nothing)


def fakes(machine):
    volume, scratch = VolumePath(machine), VolumePath(Fake(volume={}))
    logins = Fake(keep=nothing, are_set=lambda _: True, has_right_password=True, session=Fake(row=nothing))
    return {
        "settings": Fake(NAME=machine.name, VOLUME=volume, DATA=volume / "data", RUN=scratch, TAKE_OVER=None, PROGRAMS="", PROBE="", DATABASE="", USER="",
                         ROLE="", STORE=None, MEMBER_PORT=0, log=machine.say, service=lambda: "postgres", derive=nothing),
        "time": Fake(monotonic=lambda: machine.world.now, sleep=nothing),
        "threading": Fake(Lock=Lock, ExceptHookArgs=None, Thread=lambda target, **_: Fake(start=lambda: machine.sensors.append(target.__self__))),
        "subprocess": Fake(Popen=type("Popen", (), {"__new__": lambda *_, **__: machine.start_patroni(), "__class_getitem__": nothing}), call=machine.call),
        "shutil": Fake(rmtree=VolumePath.remove_tree),
        "os": Fake(environ={}),
        "pathlib": Fake(Path=type("Path", (), {"__init__": nothing, "exists": lambda _: True})),
        "wal": Fake(read=machine.read_log, examine=machine.examine, note_promotion=machine.note_promotion, forget_later_histories=nothing),
        "logins": Fake(Logins=lambda _: logins, check_earlier_primary=nothing, refuses=nothing),
        "room": Fake(Room=lambda *_: Fake(keep=nothing)),
        "origin": Fake(check=nothing),
        "tuning": Fake(share=nothing),
        "psycopg2": Fake(Error=OSError),
        "psycopg2.extensions": Fake(parse_dsn=lambda text: {"host": text}),
        "psutil": Fake(Error=OSError),
        "alone": None,
        "web": None,
    }


def load(machine, fault, rules=None):
    """Returns the modules. `rules` is that module of another machine, since all must have the same types."""
    modules = fakes(machine) | ({"rules": rules} if rules else {})

    def find(name, *more):
        return modules[name] if name in modules else builtins.__import__(name, *more)

    for name in (name for name in REAL if name not in modules):
        modules[name] = ModuleType(name)
        vars(modules[name])["__builtins__"] = vars(builtins) | {"__import__": find}
        exec(compiled(name, fault), vars(modules[name]))
    code = Fake(**modules)
    vars(code.store).update(call=machine.call_store, secret=lambda: "")
    vars(code.volume).update(sync=lambda _: machine.may_lose_power(), create=machine.create)
    vars(code.peers).update(ask=machine.ask, ask_others=machine.ask_others)
    vars(code.server).update(Session=lambda *_, **__: Fake(row=machine.look), Postmaster=lambda: Fake(is_silent=nothing), commit=machine.probe,
                             is_reachable=machine.reaches_server, is_forced=machine.is_forced, kill_all=machine.kill_all)
    code.member.Member.configure = nothing
    code.member.CONSENT_SECONDS = -1  # The model of Patroni asks again each second.
    return code
