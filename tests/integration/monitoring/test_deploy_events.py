"""Events of applications and volumes, on the three machines of `faering up 3`."""
import os
from pathlib import Path

import pytest
from applications import QUICK_CHECK, Application, prepare, service
from events import Events
from fleets import wait_for
from machines import Machines
from sealed_files import SECRET

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.variant]


def test_the_life_of_an_application_and_its_volume(tmp_path: Path) -> None:
    services = {"db": service(volumes=["rows:/rows"], healthcheck=QUICK_CHECK), "web": service(healthcheck=QUICK_CHECK, environment={"PASSWORD": SECRET})}
    with Machines(tmp_path) as machines, Application(prepare(machines), "shop", services, volumes={"rows": {}}) as shop:
        events = Events(lambda *words: machines.command("exec", "m2", "--", "faering", *words))
        shop.deploy("--copy-every", "1h")
        copied = events.first("shop_rows", "copied")
        assert (copied["by"], copied["machine"]) == ("fleet", shop.home("db"))
        shop.deploy()
        services["web"]["environment"]["VERSION"] = "2"
        shop.deploy()
        services["web"]["command"] = ["sh", "-c", f"echo {SECRET}; exit 7"]
        assert shop.try_deploy().returncode == 1
        shop.app("rollback", "--yes")
        shop.app("scale", "web=2")
        shop.app("stop", "web")
        shop.app("start")
        shop.app("restart", "web")
        other = "m2" if shop.home("db") == "m3" else "m3"
        machines.sh("m1", f"faering volume copy shop_rows && faering volume move shop_rows {other} --yes")
        machines.sh("m1", "faering volume rewind shop_rows --to latest --yes")
        shop.sh("web", "rmdir /tmp")
        wait_for("its check fails", lambda: "it is unhealthy" in events.run("shop-web@1").stdout)
        shop.app("remove", "--yes")

        story = events.story("shop", "started updated failed rolled-back rolled-back scaled stopped started restarted removed")
        assert "service web" in story[2]["reason"] and "status 7" in story[2]["reason"] and "web=2" in story[5]["text"]
        assert events.first("shop-web@1.service", "rolled-back")["by"] == "fleet"
        ordered, moved, rewound = (event for event in events.about("shop_rows") if event["by"] != "fleet")
        assert (ordered["action"], moved["action"], rewound["action"]) == ("copied", "moved", "rolled-back")
        assert ordered["by"] == moved["by"] == story[0]["by"] != "fleet" and moved["machine"] == other
        assert events.all("shop") == [event for event in events.all() if event["type"] != "machine"]
        assert SECRET not in str(events.all())

        machines.write("m1", "/root/pull.service", "[Service]\nExecStart=/usr/bin/env docker run --rm 127.0.0.1:1/none\n")
        machines.sh("m1", "faering fleet start --no-block --no-lint /root/pull.service")
        assert "its image could not be pulled" in events.first("pull.service", "failed")["reason"]
