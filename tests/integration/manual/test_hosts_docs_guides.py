"""Each of the three guides, typed from empty machines to its end. guides.py has their surroundings."""
import json
from pathlib import Path

import guide_images
from forges import run_workflow
from guides import guide_reader, needs_guides
from hosts import Host, wait_until
from setups import CLONE

pytestmark = needs_guides


def sql(host: Host, application: str, statement: str) -> str:
    return host.ok("faering", "app", "exec", application, "db", "--", "psql", "-Atc", statement).strip()


def test_one_server(tmp_path: Path) -> None:
    with guide_reader(tmp_path, 2) as reader:
        old, new = reader.servers
        reader.follow("one-server", "Install Faering", "Deploy the program")
        password = old.read("/root/feeds/.env").split("ADMIN_PASSWORD=")[1].strip()
        categories = ("curl", "-sSf", "-u", f"admin:{password}", "https://feeds.example.org/v1/categories")
        reader.computer.ok(*categories, "-d", '{"title": "Boats"}')
        reader.follow("one-server", "Back it up", "Hear of problems")
        assert "test" in reader.messages("feeds-k7w2q9")
        assert "do not count off-site backups" in old.ok("faering", "status")

        guide_images.publish(reader.registry, guide_images.MINIFLUX, "second")
        reader.follow("one-server", "Update it")
        assert old.ok("faering", "app", "exec", "feeds", "web", "--", "cat", "/edition") == "second"
        sql(old, "feeds", "DELETE FROM categories")
        reader.follow("one-server", "Undo a mistake")
        assert "Boats" in sql(old, "feeds", "SELECT title FROM categories")

        old.ok("faering", "offsite", "run")  # as it would within the hour
        reader.computer.write(f"{CLONE}/offsite.env", old.read("/root/offsite.env"))
        reader.point_names(new.address)
        reader.switch_off("m1")
        reader.follow("one-server", "If the server is lost")
        assert "Boats" in reader.computer.ok(*categories)
        wait_until(lambda: new.ok("faering", "status"), lambda: new.run("faering", "status", "--check").returncode == 0)


def test_own_application(tmp_path: Path) -> None:
    with guide_reader(tmp_path, 1) as reader:
        (server,), terminal = reader.servers, reader.terminal("pc")
        reader.follow("own-application")
        assert sql(server, "shop", "SELECT item, note FROM orders") == "poster|"
        assert "faering volume rewind shop_db" in terminal.transcript
        terminal.ok("echo COLOUR=red | ssh root@m1 faering app env set shop --env-file /dev/stdin")

        terminal.ok("echo 'DROP TABLE missing;' >>schema.sql; git commit -qam 'Break the migration'; git push -q origin HEAD:main")
        assert 'table "missing" does not exist' in run_workflow(terminal, "main", code=1)
        assert terminal.ok("curl -sS https://shop.example.org") == "Orders\nposter: printed\n"


def test_high_availability(tmp_path: Path) -> None:
    with guide_reader(tmp_path, 3) as reader:
        reader.point_names(reader.addresses("10.0.0.50"))
        reader.follow("high-availability", "Create the cluster", "Deploy the shop")
        reader.pebble.follow(reader.pebble.INVALID)
        wait_until("the first order has failed", lambda: "order" in reader.servers[0].ok("faering", "status").partition("MACHINE")[0])
        reader.follow("high-availability", "Add a floating IP", "Add backups and messages", "Pull the plug")
        wait_until("the receiver hears of the recovery", lambda: "recovered" in reader.messages("shop-k7w2q9"))
        reader.terminal("pc").ok("curl -sSf -d item=mug https://shop.example.org")
        costs = json.loads(reader.servers[1].ok("faering", "status", "--json"))["costs"]
        assert {cost["outage"] for cost in costs} == {"machine"}, "the loss of a second machine takes the shop off"
        reader.switch_on("m1")
        reader.follow("high-availability", "Bring the machine back")
        assert reader.terminal("pc").ok("curl -sS https://shop.example.org") == "Orders\nposter: ordered\nmug: ordered\n"
