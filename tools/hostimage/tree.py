"""Puts together the host's /usr, with the defaults of /etc in it. No script of a package is run: what they would make is made here."""
import fnmatch
import os
import re
from pathlib import Path

from . import drivers
from .common import IMAGE, Failure, link, put, read_rows, regular_files, run
from .debian import LIBRARIES, Debian
from .packages import SUITE, listed

DEFAULTS = "usr/share/faering/etc"


def begins_with(path: Path, pattern: bytes) -> bool:
    with path.open("rb") as file:
        return re.match(pattern, file.read(40)) is not None


def wanted_files(debian: Debian) -> set[str]:
    """With their folders. Of the kernel's modules, and of the packages that image/packages marks with "some", only those that are asked for."""
    asked, partly = drivers.choose(debian) | set(listed("file")), listed("some")
    names = {name for package in debian.host for name in package.files
             if name in asked or name.endswith("/copyright") or not (package.name in partly or f"/{debian.kernel}/kernel/" in name)}
    if missing := asked - names:
        raise Failure(f"no package of the image has {', '.join(sorted(missing))}: correct image/packages")
    return names | {str(folder) for name in names for folder in Path(name).parents}


def take_packages(debian: Debian, tree: Path) -> None:
    patterns = [word + end for row in read_rows(IMAGE / "exclude") for word in row for end in ("", "/*")]
    excluded = re.compile("|".join(map(fnmatch.translate, patterns)))
    for name in sorted(wanted_files(debian)):
        source, target = debian.root / name, tree / name
        if name.split("/")[0] not in ("usr", "etc") or (excluded.match(name) and not Path(name).match("usr/share/doc/*/copyright")):
            continue
        if source.is_symlink():
            link(target, os.readlink(source))
        elif source.is_dir():
            target.mkdir(source.stat().st_mode)
        elif not begins_with(source, rb"#!.*(perl|python)"):
            os.link(source, target)
    put(tree / "usr/share/faering/packages", "".join(f"{package.name} {package.version}\n" for package in debian.host))


def add_files(folder: Path, to: Path, keep_modes: bool = False) -> None:
    """They become root's. Of the modes of a clone's files only the executable bit means something."""
    for source in sorted(folder.rglob("*")):
        target, mode = to / source.relative_to(folder), source.lstat().st_mode
        if not target.parent.resolve().is_relative_to(to):
            raise Failure(f"{source} lies behind a link of the image: put it where that link leads")
        if source.is_symlink():
            link(target, os.readlink(source))
        elif source.is_file():
            put(target, source.read_bytes(), mode if keep_modes else 0o755 if mode & 0o100 else 0o644)


def write_release(tree: Path, version: int) -> None:
    """An extension that names SYSEXT_LEVEL fits all versions that are made of one release of Debian."""
    level = (tree / "etc/debian_version").read_text(encoding="utf-8").split(".")[0]
    put(tree / "usr/lib/os-release",
        f'NAME=Faering\nID=faering\nID_LIKE=debian\nPRETTY_NAME="Faering {version}"\nVERSION_ID={version}\nVERSION_CODENAME={SUITE}\n'
        f"IMAGE_ID=faering\nIMAGE_VERSION={version}\nSYSEXT_LEVEL={level}\n")


def make_accounts(debian: Debian, tree: Path) -> None:
    numbers = {name: number for name, number in read_rows(IMAGE / "ids")}

    def fill_in(line: re.Match[str]) -> str:
        if line[2] not in numbers:
            raise Failure(f"the user or group {line[2]} of sysusers.d has no fixed number: give it one there, or in image/ids")
        return f"{line[1]} {line[2]} {numbers[line[2]]}"

    for path in regular_files(tree / "usr/lib/sysusers.d"):
        put(path, re.sub(r"^(u!?|g)[ \t]+(\S+)(?:[ \t]+-|[ \t]*$)", fill_in, path.read_text(encoding="utf-8"), flags=re.M))
    debian.run("bin/systemd-sysusers", f"--root={tree}")
    (tree / "etc/.pwd.lock").unlink()
    for name in ("shadow", "gshadow"):  # for the helper of PAM, which runs in their group
        os.chown(tree / "etc" / name, 0, (tree / "usr/sbin/unix_chkpwd").stat().st_gid)
        (tree / "etc" / name).chmod(0o640)
    for path in (tree / "etc/sudoers", *regular_files(tree / "etc/sudoers.d")):
        path.chmod(0o440)


def bundle_certificates(tree: Path) -> None:
    """The list is for update-ca-certificates, which makes the bundle anew on a machine."""
    folder = tree / "usr/share/ca-certificates"
    files = regular_files(folder)
    put(tree / "etc/ca-certificates.conf", "".join(f"{path.relative_to(folder)}\n" for path in files))
    put(tree / "etc/ssl/certs/ca-certificates.crt", b"".join(path.read_bytes().rstrip() + b"\n" for path in files))


def check_libraries(tree: Path) -> None:
    """Packages are left out, and Faering may be compiled on another release, so the loader would find this only on a machine."""
    there = {path.name for path in tree.rglob("*.so*")}
    programs = [path for path in regular_files(tree / "usr") if begins_with(path, rb"\x7fELF")]
    for part in run("readelf", "--dynamic", *programs).split("\nFile: ")[1:]:
        if missing := set(re.findall(r"\(NEEDED\).*\[(.*)\]", part)) - there:
            raise Failure(f"/{Path(part.splitlines()[0]).relative_to(tree)} needs {', '.join(sorted(missing))}, which /{LIBRARIES} of the "
                          "image lacks: add its package to image/packages")


def make(debian: Debian, tree: Path, programs: Path, version: int, keys: dict[str, str], additions: list[Path]) -> None:
    """`keys`: the public update keys by their file names. Afterwards `tree` has only usr."""
    tree.mkdir(0o700)  # it has set-user-ID programs, which are not for the users of this machine
    take_packages(debian, tree)
    add_files(programs, tree / "usr")
    add_files(IMAGE / "files", tree)
    for name, target in read_rows(IMAGE / "links"):
        link(tree / name, target)
    for name, key in keys.items():
        put(tree / "usr/share/faering/update-keys" / name, key)
    for folder in additions:
        add_files(folder, tree, keep_modes=True)
    write_release(tree, version)
    make_accounts(debian, tree)
    bundle_certificates(tree)
    check_libraries(tree)
    for name in ("lib", "lib64"):
        link(tree / name, f"usr/{name}")
    debian.run("bin/systemctl", f"--root={tree}", "--preset-mode=enable-only", "preset-all")
    run("chroot", tree, "/usr/sbin/depmod", debian.kernel)
    run("chroot", tree, "/usr/sbin/ldconfig", "--ignore-aux-cache")
    for name in ("lib", "lib64"):
        (tree / name).unlink()
    (tree / "etc").rename(tree / DEFAULTS)
