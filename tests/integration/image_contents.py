"""What an image is, for a comparison of two engines: its files with owners, modes and hard links, and its configuration."""
import hashlib
import io
import json
import posixpath
import tarfile

from engines import Engine

SETTINGS = ("Cmd", "Entrypoint", "Env", "ExposedPorts", "Healthcheck", "Labels", "OnBuild", "Shell", "StopSignal", "User", "Volumes", "WorkingDir")
SHOWN_MAX = 2000  # bytes of a file that are compared as text
SAVE_SECONDS = 120


def contents(layer: tarfile.TarFile, entry: tarfile.TarInfo) -> str:
    if not entry.isreg():
        return {tarfile.DIRTYPE: "folder", tarfile.SYMTYPE: f"link to {entry.linkname}"}.get(entry.type, f"type {entry.type.decode()}")
    data = layer.extractfile(entry).read()
    return repr(data) if len(data) <= SHOWN_MAX else hashlib.sha256(data).hexdigest()


def remove(files: dict[str, str], path: str, itself: bool = True) -> None:
    for name in [name for name in files if name.startswith(f"{path}/") or (itself and name == path)]:
        del files[name]


def apply_layer(files: dict[str, str], layer: tarfile.TarFile) -> None:
    entries = {posixpath.normpath(f"/{entry.name}"): entry for entry in layer}
    for path in entries:
        folder, name = posixpath.split(path)
        if name == ".wh..wh..opq":
            remove(files, folder, itself=False)
        elif name.startswith(".wh."):
            remove(files, posixpath.join(folder, name[4:]))
    names: dict[str, list[str]] = {}
    for path, entry in entries.items():
        if entry.islnk():
            first = posixpath.normpath(f"/{entry.linkname}")
            names.setdefault(first, [first]).append(path)
        elif path != "/" and not posixpath.basename(path).startswith(".wh."):
            if not entry.isdir() and files.get(path, "").endswith("folder"):
                remove(files, path)
            capability = " with capabilities" * ("SCHILY.xattr.security.capability" in entry.pax_headers)
            files[path] = f"{entry.uid}:{entry.gid} {entry.mode & 0o7777:o}{capability} {contents(layer, entry)}"
    for first, group in names.items():
        files.update(dict.fromkeys(group, f"{files[first]}, one file with {min(group)}"))


def without_empty(value: object) -> object:
    """Docker leaves out what is empty or zero."""
    return {key: item for key, item in value.items() if item} if isinstance(value, dict) and "Test" in value else value


def describe(engine: Engine, name: str) -> dict[str, str]:
    """Paths and names of settings, each with a text."""
    status, data = engine.request("GET", f"/images/{name}/get", timeout=SAVE_SECONDS)
    assert status == 200, data
    found: dict[str, str] = {}
    with tarfile.open(fileobj=io.BytesIO(data)) as archive:
        manifest, = json.load(archive.extractfile("manifest.json"))
        root = json.load(archive.extractfile(manifest["Config"]))
        for path in manifest["Layers"] or []:
            with tarfile.open(fileobj=archive.extractfile(path)) as layer:
                apply_layer(found, layer)
    settings = {key: root["config"].get(key) for key in SETTINGS} | {key: root.get(key) for key in ("author", "architecture", "os")}
    return found | {key: json.dumps(without_empty(value), sort_keys=True) for key, value in settings.items() if value}


def differences(ours: dict[str, str], theirs: dict[str, str]) -> list[str]:
    return [f"{key}: {ours.get(key)}, but dockerd has {theirs.get(key)}" for key in sorted(ours | theirs) if ours.get(key) != theirs.get(key)]
