"""The three guides, each typed from empty machines to its end. Each returns the applications that then run; the first is the guide's own."""
import json
from collections.abc import Callable

import guide_images
from hosts import Host, wait_until
from person import Person
from setups import HOME
from sites import Feeds, Shop, Site, TeamShop


def sql(host: Host, application: str, statement: str) -> str:
    return host.ok("faering", "app", "exec", application, "db", "--", "psql", "-Atc", statement).strip()


def one_server(person: Person) -> list[Site]:
    reader, cluster = person.reader, person.cluster
    cluster.names = reader.rent(1)
    old = reader.servers[0]
    reader.point_names("m1")
    reader.follow("one-server", "Install Faering", "Deploy the program")
    feeds = Feeds(person, "feeds", "feeds.example.org").read_project(reader.computer.path(f"{HOME}/feeds"))
    categories = ("curl", "-sSf", "-H", f"Authorization: {feeds.login()['Authorization']}", "https://feeds.example.org/v1/categories")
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
    reader.switch_off("m1")
    cluster.cancel("m1")
    cluster.names = reader.rent(1)
    reader.point_names("m2")
    reader.follow("one-server", "If the server is lost")
    assert "Boats" in reader.computer.ok(*categories)
    assert " m2 " in person.must("faering app ps feeds")
    return [feeds]


def team(person: Person) -> list[Site]:
    reader, cluster = person.reader, person.cluster
    cluster.names = reader.rent(1)
    server, terminal = reader.servers[0], reader.terminal("pc")
    reader.point_names("m1")
    reader.follow("own-application")
    assert sql(server, "shop", "SELECT item, note FROM orders") == "poster|"
    assert "faering volume rewind shop_db" in terminal.transcript
    terminal.ok("echo COLOUR=red | faering app env set shop --env-file /dev/stdin")
    shop = TeamShop(person, "shop", "shop.example.org").read_project(reader.computer.path(f"{HOME}/shop"))

    terminal.ok("echo 'DROP TABLE missing;' >>schema.sql; git commit -qam 'Break the migration'; git push -q origin HEAD:main")
    job = reader.run_job("main")
    assert job.returncode == 1 and 'table "missing" does not exist' in job.stdout, job.stdout
    assert terminal.ok("curl -sS https://shop.example.org") == "Orders\nposter: printed\n"

    reader.follow("one-server", "Back it up")  # as the guide's end advises
    return [shop, TeamShop(person, "shop-staging", "staging.example.org")]


def shop_on_three(person: Person) -> list[Site]:
    reader, cluster = person.reader, person.cluster
    cluster.addresses["shared"] = reader.addresses("10.0.0.50")
    reader.point_names("shared")
    cluster.names = reader.rent(3)
    first = reader.servers[0]
    reader.follow("high-availability", "Create the cluster", "Deploy the shop")
    shop = Shop(person, "shop", "shop.example.org").read_project(reader.computer.path(f"{HOME}/shop"))
    reader.pebble.follow(reader.pebble.INVALID)
    wait_until("the first order has failed", lambda: "order" in first.ok("faering", "status").partition("MACHINE")[0])
    reader.follow("high-availability", "Add a floating IP", "Add backups and messages")
    reader.follow("high-availability", "Pull the plug")
    wait_until("the receiver hears of the recovery", lambda: "recovered" in reader.messages("shop-k7w2q9"))
    reader.terminal("pc").ok("curl -sSf -d item=mug https://shop.example.org")
    costs = json.loads(reader.servers[1].ok("faering", "status", "--json"))["costs"]
    assert {cost["outage"] for cost in costs} == {"machine"}, "the loss of a second machine takes the shop off"
    reader.switch_on("m1")
    reader.follow("high-availability", "Bring the machine back")
    assert reader.terminal("pc").ok("curl -sS https://shop.example.org") == "Orders\nposter: ordered\nmug: ordered\n"
    return [shop]


# How many servers each needs for its guide, for one replaced machine and for one restore.
OPENINGS: dict[str, tuple[Callable[[Person], list[Site]], int]] = {"server": (one_server, 4), "team": (team, 3), "shop": (shop_on_three, 7)}
