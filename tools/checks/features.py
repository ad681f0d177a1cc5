"""The features. Each has one name for its folder in tests/integration and for ./check FEATURE, and this table says which sources it owns."""
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

from .commands import ROOT

INTEGRATION = ROOT / "tests/integration"


@dataclass(frozen=True)
class Feature:
    """Each member but the name is a list of words. A file belongs to the feature that names the nearest folder above it.
    FOLDER/* stands for the files that lie directly in it."""

    name: str
    sources: str  # below src
    commands: str  # below src/cli
    others: str  # below the project's root
    end_to_end: str  # the files test_WORD.py of its folder that a plain ./check runs

    @property
    def owns(self) -> list[str]:
        return [*(f"src/{word}" for word in self.sources.split()), *(f"src/cli/{word}" for word in self.commands.split()),
                *self.others.split(), f"tests/integration/{self.name}"]


FEATURES = (
    Feature("store", "store", "store", "tests/sim tests/raft-transcript tests/etcdctl tests/data/import tests/data/raft tests/data/tree tests/data/v2",
            end_to_end="store etcdctl kill members proxy stock_etcd v2_recordings"),
    Feature("containers", "containers net/grpc client/docker", "containers registry", "tests/data/containers",
            end_to_end="containers container_network builds registries stock_docker stock_compose"),
    Feature("cluster", "cluster client/context store/backup local", "backup cert cluster context local machine restore setup",
            "setup data/setup data/remote tests/sim-cluster",
            end_to_end="hosts_cluster hosts_setup machines script_guards"),
    Feature("host", "host", "boot host", "image tools/hostimage tools/build-image tests/cloud-config tests/data/network tests/data/user-data",
            end_to_end="boot hosts_boot hosts_cloud_init hosts_install hosts_update"),
    Feature("fleet", "fleet client/fleet units", "fleet", "tests/sim-fleet tests/data/fleet-api tests/data/schedule tests/data/units",
            end_to_end="fleet fleetctl fleet_api hosts_failover"),
    Feature("app", "app fleet/secrets", "app deploy files", "tests/data/compose",
            end_to_end="compose hosts_shop sealed"),
    Feature("entrance", "fleet/entrance", "entrance", "data/examples/claim-address.sh",
            end_to_end="entrance"),
    Feature("deploy-keys", "app/deploy-key", "gate", "",
            end_to_end="hosts_docs_push"),
    Feature("data", "data fleet/copy fleet/disk fleet/pair fleet/recovery fleet/volume", "offsite volume", "tests/data/drbd tests/data/mirror",
            end_to_end="docs_moving_data docs_recovery hosts_docs_volumes machines_offsite_reading"),
    Feature("postgres", "fleet/keys", "", "data/examples/postgres data/examples/postgres.edition tests/sim-postgres",
            end_to_end="postgres_log postgres_rules postgres_settings postgres_simulation hosts_applications_keys"),
    Feature("monitoring", "monitoring fleet/event", "dashboard events notify status", "data/dashboard data/grafana data/prometheus",
            end_to_end="hosts_status machines_dashboard machines_notify"),
    Feature("manual", "", "*", "docs README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md mkdocs.yml demo data/examples/demo data/examples/shop "
            "tools/demo.py tools/demo_images.py",
            end_to_end="command_line demo docs docs_local"),
    Feature("upgrade", "", "", "docs/formats debian tests/upgrade",
            end_to_end="upgrade_0_4"),
    Feature("tools", "", "", "tools check .ci",
            end_to_end="check check_features check_steps layers layout"),
)
# All features use these. A plain ./check stands for them, as it does for the shared modules of the tests and for all other files.
COMMON = ("src/base", "src/daemon", "src/net", "src/os")
OWNERS = {path: feature.name for feature in FEATURES for path in feature.owns}


def feature_of(file: str) -> str | None:
    """`file` is relative to the project's root, and need not exist."""
    path = PurePosixPath(file)
    return next((OWNERS[str(place)] for place in (path, path.with_name("*"), *path.parents) if str(place) in OWNERS), None)


def tests_of(name: str) -> list[Path]:
    return sorted((INTEGRATION / name).rglob("test_*.py"))


def all_names() -> list[str]:
    return sorted(feature.name for feature in FEATURES)


def end_to_end_tests() -> list[Path]:
    return [file for feature in FEATURES for file in tests_of(feature.name) if file.stem.removeprefix("test_") in feature.end_to_end.split()]


def further_tests() -> list[Path]:
    """The files that a plain ./check leaves to .ci/run."""
    return sorted(set(tests_of(".")) - set(end_to_end_tests()))
