"""Makes the list of a release's components."""
from collections.abc import Iterator
from pathlib import Path

from hostimage.common import run

from .debs import BUILT_WITH


def components_of_packages(target: str, built: Path) -> Iterator[str]:
    for package in sorted(built.glob("*.deb")):
        yield f"{target}\tcontains\t{run('dpkg-deb', '--show', package).strip()}"
    [main] = built.glob("faering_*.deb")
    for field in ("Depends", "Recommends", "Suggests"):
        for need in run("dpkg-deb", "--field", main, field).split(","):
            name, _, version = need.strip().partition(" (")
            yield f"{target}\t{field.lower()}\t{name}\t{version.rstrip(')') or 'any'}"
    for line in (built / BUILT_WITH).read_text(encoding="utf-8").splitlines():
        yield f"{target}\tbuilt-with\t{line}"


def components_of_image(version: str, packages: Path) -> Iterator[str]:
    yield f"host\tcontains\tfaering\t{version}"
    for folder, relation in (("host", "contains"), ("tools", "built-with")):
        for package in sorted((packages / folder).glob("*.deb")):
            yield f"host\t{relation}\t{run('dpkg-deb', '--show', package).strip()}"


def components(version: str, built: dict[str, Path], image_packages: Path) -> str:
    """`built`: the folder of each target's packages. `image_packages`: Debian's packages, as tools/build-image keeps them."""
    rows = [row for target, folder in built.items() for row in components_of_packages(target, folder)]
    return "\n".join(["part\trelation\tpackage\tversion", *rows, *components_of_image(version, image_packages)]) + "\n"
