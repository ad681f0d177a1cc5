"""Judges how a machine that faering-boot has set up differs from one that cloud-init has set up."""
import re
from collections.abc import Callable
from dataclasses import dataclass

from two_boots import Case, Outcome

SAME, REPORTED, ON_PURPOSE, SILENT = "same", "reported", "different on purpose", "silently different"


@dataclass
class Difference:
    """One subject, such as "1 keys anna". A value is empty if that boot has not changed the subject."""
    subject: str
    ours: str
    theirs: str
    text: str  # all files of the drive
    our_changes: dict[str, str]
    their_changes: dict[str, str]

    def about(self, pattern: str) -> bool:
        return bool(re.fullmatch(pattern, self.subject[2:]))

    def has(self, pattern: str) -> bool:
        return bool(re.search(pattern, self.text, re.M))

    def adds(self) -> bool:
        """Whether we let in with every key or password that cloud-init lets in with."""
        if self.about("password .*"):
            return self.theirs in ("", "none")
        if self.about(r"file .*/\.ssh(/authorized_keys)?"):
            return not self.theirs
        return self.about("keys .*") and set(self.theirs.splitlines()) < set(self.ours.splitlines())

    def only_we_make(self) -> bool:
        """Whether the subject belongs to a user whom cloud-init has not made."""
        names = [key[7:] for key in self.our_changes if key.startswith("1 user ") and key not in self.their_changes]
        return not self.theirs and any(self.about(rf"\w+ {name}|file /home/{name}(/.*)?") for name in names)

    def names_default(self) -> bool:
        return self.has(r'^ ?"?user"?:|\bdefault\b') or not self.has(r'^ ?"?users"?:')


# A message of faering-boot, and the subjects that it explains. \1 is what the message names.
REPORTS: dict[str, str] = {
    r"doas\" is not": r"file /etc/doas\.conf",
    r"the user-data was rejected": ".*",
    r"using the whole hostname": r"file /etc/hostname|hosts",
    r"using hostname \S+ instead of": "hosts",
    r"cannot be a host name": r"file /etc/hostname|hosts",
    r"cannot fetch the key": r"file /etc/apt.*|packages",
    r"cannot install the package gpg": r"file /etc/apt.*|packages",
    r"cannot install the package locales": r"file /etc/locale\.gen|packages",
    r"cannot mount the file systems": r"file /etc/fstab",
    r"(?:cannot write|cannot decode the content of) /(\w+/\w+)": r"file /\1(/.*)?",
    r"ntp_client must be .*; for (\w+)": r"file /etc/\1.*|packages",
    r'"selinux_user" is not': r"\w+ (?!root)\w+|file /home/.*",  # cloud-init stops at that user where SELinux is missing
    r'"ca_certs" is not': r"file /(etc/ssl|usr/local/share).*",
    r'"apt_pipelining" is not': r"file /etc/apt.*",
    r'"byobu_by_default" is not': "packages",
    r'"updates" is not': r"file /etc/udev.*",
    r'"(keyboard|mcollective|rsyslog|salt)\w*" is not': r"file (/opt/etc|.*/\1.*)|packages",
}

# docs/boot.md gives the reasons.
PURPOSES: dict[str, Callable[[Difference], bool]] = {
    "without a default user, another user gets the keys and the password":
        lambda d: not d.names_default() and (d.adds() or d.only_we_make()),
    "the image's default user keeps the keys when the cloud renames the default user":
        lambda d: d.has("default_user") and d.about("keys debian") and d.adds(),
    "root as the default user needs no disable_root: false":
        lambda d: d.has(r'(user|name)"?: "?root') and d.about("keys root") and d.adds(),
    "the image's default user keeps its rights unless it is listed":
        lambda d: d.about("sudo debian") and not d.ours and "1 user debian" not in d.their_changes and not d.has(r"\bdefault\b"),
    "an entry with the default user's name counts more than the defaults":
        lambda d: d.has(r'name"?: "?debian|debian"?:') and d.names_default() and (d.about("(user|sudo) debian") or d.about(r"\w+ debian") and d.adds()),
    "passwd is also set for a user who exists":
        lambda d: d.has(r'\bpasswd"?:') and d.about("password .*") and d.adds() and f"1 user {d.subject[11:]}" not in d.their_changes,
    "lock_passwd: \"false\" is false":
        lambda d: d.has(r'lock.passwd"?: ["\']') and d.about("password .*") and d.adds(),
    "members of a group may be new users, and may stand in one text":
        lambda d: d.has(r'^ ?"?groups"?:') and d.about("groups .*") and set(d.theirs.split(",")) - {""} < set(d.ours.split(",")),
    "a default user without keys and without a home gets no folder for keys":
        lambda d: d.has("no_create_home") and d.about(r"file /(home|srv)/(admin|debian)(/\.ssh.*)?") and not d.ours
        and not any(key in d.their_changes for key in ("1 keys admin", "1 keys debian")),
    "a default user who is a system user has a home":
        lambda d: d.has(r'system"?: true') and d.about(r"file /(home|srv)/(admin|debian)(/\.profile)?") and bool(d.ours),
    "a system user who gets keys has a home":
        lambda d: d.has(r'system"?: true') and bool(d.ours) and "root:root" not in d.ours
        and any(d.about(rf"file /(home|srv)/{key[7:]}(/\.profile)?") for key in d.our_changes if key.startswith("1 keys ")),
    "keys under user may be written with dashes":
        lambda d: d.has(r'^ ?"?user"?:') and d.has("ssh-authorized-keys") and d.about("keys admin") and d.adds(),
    "files are written after the users are made, where cloud-init stops at the first unknown owner":
        lambda d: d.about("file .*") and bool(d.ours) and (not d.theirs or "root:root" in d.theirs) and d.has(re.escape(d.subject[7:]))
        and any(d.has(rf"owner\W+{key[7:]}\b") for key in d.their_changes if key.startswith("1 user ")) and not d.has("defer"),
    "time servers go into files of our own, for chrony and for systemd-timesyncd":
        lambda d: d.has("^ntp:") and d.about(r"file /etc/(chrony.*|systemd|systemd/timesyncd.*)|packages"),
    "a locale is listed in locale.gen, so that it outlasts an upgrade":
        lambda d: d.has("^locale:") and d.about(r"file /etc/locale\.gen") and not d.theirs,
    "sources_list counts unless preserve_sources_list is true in the file":
        lambda d: d.has("sources_list:") and d.about("file /etc/apt.*") and not d.theirs,
    "preserve_hostname also keeps the meta-data's name away":
        lambda d: d.has("^preserve_hostname: true") and d.about("file /etc/hostname") and not d.ours,
    "a key keeps its own options for root":
        lambda d: d.about("keys root") and sorted(re.sub(",?no-pty", "", line).strip() for line in d.ours.splitlines()) == d.theirs.splitlines(),
}


def is_reported(difference: Difference, output: str) -> bool:
    return any(difference.about(subjects.replace(r"\1", re.escape(found[1]) if found.groups() else ""))
               for message, subjects in REPORTS.items() for found in re.finditer(message, output))


def judge(case: Case, ours: Outcome, theirs: dict[str, str]) -> tuple[str, list[str]]:
    """The worst verdict, and the reasons or the differences that have led to it."""
    found: dict[str, list[str]] = {SILENT: [], ON_PURPOSE: [], REPORTED: []}
    text = "\n".join(case.drive.values()).replace("\\n", "\n").replace('\\"', '"')  # the parts of an archive are in quotes
    for subject in sorted(ours.changes.keys() | theirs.keys()):
        difference = Difference(subject, ours.changes.get(subject, ""), theirs.get(subject, ""), text, ours.changes, theirs)
        if difference.ours == difference.theirs:
            continue
        if is_reported(difference, ours.output):
            found[REPORTED].append(subject)
        elif purpose := next((name for name, applies in PURPOSES.items() if applies(difference)), None):
            found[ON_PURPOSE].append(purpose)
        else:
            found[SILENT].append(f"boot {subject}: ours {difference.ours!r}, cloud-init's {difference.theirs!r}")
    return next(((verdict, list(dict.fromkeys(reasons))) for verdict, reasons in found.items() if reasons), (SAME, []))


def explain(name: str, case: Case, ours: Outcome, reasons: list[str]) -> str:
    files = "".join(f"--- {file}\n{text[:4000]}" for file, text in case.drive.items())
    return f"=== {name}, image: {case.image[:40]}\n{files}--- faering-boot said\n{ours.output[-3000:]}--- differences\n" + "\n".join(reasons)
