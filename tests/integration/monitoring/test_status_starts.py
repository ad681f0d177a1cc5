"""The status must not be green while the visitors of a name get errors because its instances are still starting."""
import os
from collections.abc import Iterator

import pytest
from applications import Application, prepare, service
from machines import Machines
from statuses import await_green, await_problem, follow_advice, problems

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")
UNDECIDED = {"test": "test -e /signs/healthy", "interval": "1s", "start_period": "1h", "start_interval": "1s"}


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("starts"), 1) as machines:
        yield prepare(machines)


@pytest.mark.parametrize("keys", [{}, {"healthcheck": UNDECIDED}], ids=["plain", "checked"])
def test_a_name_is_a_problem_until_an_instance_accepts_its_visitors(one: Machines, keys: dict) -> None:
    web = service("until [ -e /signs/listen ]; do sleep 0.1; done; exec httpd -f -p 8000", init=True, scale=2, volumes=["/srv/signs:/signs:ro"], **keys)
    one.sh("m1", "mkdir -p /srv/signs; touch /srv/signs/listen /srv/signs/healthy")
    with Application(one, "shop", {"web": web}) as app:
        app.deploy("--publish", "web:8000=shop.test")
        assert problems(one) == []
        app.app("stop")
        assert problems(one) == []

        one.sh("m1", "rm /srv/signs/*; faering fleet start --no-block shop-web@1 shop-web@2")
        problem = await_problem(one, "The name shop.test is not served yet, since web of shop is still starting on m1: nothing accepts connections at its port")
        assert problems(one) == [problem] and (problem["kind"], problem["subject"]) == ("starting", "shop-web@1.service")
        assert "web" in follow_advice(one, problem)
        one.sh("m1", "touch /srv/signs/listen")
        await_green(one)
