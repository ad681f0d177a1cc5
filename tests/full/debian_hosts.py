"""Hosts with systemd, as those of tests/integration/hosts.py, whose files are a Debian root. Faering is not in them until apt installs it."""
from pathlib import Path

from hosts import FIRST_PROCESS, MASKED, NET, Host, Hosts, remove_groups_of_the_dead, run
from hostimage.common import link, put
from roots import Root

APT_SECONDS = 600
TIMERS = ["apt-daily.timer", "apt-daily-upgrade.timer", "dpkg-db-backup.timer", "e2scrub_all.timer", "e2scrub_reap.service", "fstrim.timer"]


class DebianHost(Host):
    def make(self) -> None:
        super().make()
        run(*self.hosts.inside("cp", "-a", f"{self.hosts.system}/var/.", f"{self.disk}/var"))

    def apt(self, words: str) -> str:
        done = self.run("sh", "-c", f"DEBIAN_FRONTEND=noninteractive apt-get --yes {words}", input="", timeout=APT_SECONDS)
        assert done.returncode == 0, f"{self.name}: apt-get {words}:\n{done.stdout}{done.stderr}"
        return done.stdout + done.stderr


class DebianHosts(Hosts):
    def __init__(self, folder: Path, count: int, debian: Root, binds: dict[str, Path]):
        super().__init__(folder, count, binds=binds)
        self.system = debian.path

    def __enter__(self) -> "DebianHosts":
        try:
            remove_groups_of_the_dead()
            self.folder.mkdir(parents=True)
            self.start_keeper()
            base = self.outside(self.base)
            for name in MASKED + TIMERS:
                link(base / "etc/systemd/system" / name, "/dev/null")
            put(base / "usr/lib/faering-test/first-process", FIRST_PROCESS, 0o755)
            put(base / "etc/hosts", "127.0.0.1 localhost\n" + "".join(f"{NET}.{10 + n} h{n}\n" for n in range(1, self.count + 1)))
            put(base / "etc/resolv.conf", "")
            put(base / "etc/apt/sources.list", "")
            for _ in range(self.count):
                self.add()
        except BaseException:
            self.__exit__()
            raise
        Hosts.running.append(self)
        return self

    def add(self, binds: dict[str, Path] | None = None) -> DebianHost:
        self.hosts.append(DebianHost(self, len(self.hosts) + 1, {**self.binds, **(binds or {})}))
        return self.hosts[-1]


def installed_versions(host: DebianHost) -> dict[str, str]:
    listing = host.run("dpkg-query", "--show", "--showformat=${db:Status-Status} ${Package} ${Version}\n", "faering*").stdout
    rows = [line.split() for line in listing.splitlines()]
    return {row[1]: row[2] for row in rows if row[0] == "installed"}
