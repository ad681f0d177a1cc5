"""Docker's own Compose against our engine: an application comes up, is changed, and goes down."""
from collections.abc import Iterator
from pathlib import Path

import pytest
from engines import Engine
from stock import Docker

# Each service fails unless what it depends on has happened: `prepare` has ended, `db` listens.
SHOP = """
name: shop
services:
  prepare:
    image: bb
    command: sh -c "[ -e /data/id ] || cat /proc/sys/kernel/random/uuid >/data/id"
    volumes: [data:/data]
    network_mode: none
  db:
    image: bb
    command: sh -c "[ -s /data/id ] && exec httpd -f -h /data"
    stop_signal: SIGKILL
    volumes: [data:/data]
    networks:
      back:
        aliases: [database]
    depends_on:
      prepare: {condition: service_completed_successfully}
    healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1/id"], interval: 200ms, retries: 1000}
  web:
    build:
      context: web
      args: {PAGE: built}
    environment: [GREETING]
    stop_signal: SIGKILL
    ports: ["127.0.0.1:8080:80"]
    networks: [front, back]
    depends_on:
      db: {condition: service_healthy}
    healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1/id"], interval: 200ms, retries: 1000}
networks:
  front:
  back: {internal: true}
volumes:
  data:
"""
WEB = """
FROM bb
ARG PAGE
WORKDIR /www
RUN echo $PAGE >page
CMD wget -q http://database/id -O id && echo $GREETING | busybox tee greeting && exec httpd -f
"""


@pytest.fixture(name="docker")
def make_docker(tmp_path: Path) -> Iterator[Docker]:
    (tmp_path / "engine").mkdir()
    with Engine(tmp_path / "engine") as engine:
        yield Docker(engine, tmp_path)


def fetch(docker: Docker, page: str) -> str:
    done = docker.engine.run("busybox", "wget", "-Y", "off", "-qO-", f"http://127.0.0.1:8080/{page}")
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def running(docker: Docker) -> dict[str, str]:
    """Name and ID of each container."""
    return {row["Names"]: row["ID"] for row in docker.rows("ps")}


def test_an_application_from_up_to_down(docker: Docker):
    docker.write({"compose.yaml": SHOP, "web/Dockerfile": WEB, ".env": "GREETING=hello\n"})
    docker("compose", "up", "--wait")
    assert {row["Service"]: (row["State"], row["Health"], row["ExitCode"]) for row in docker.rows("compose", "ps", "-a")} == {
        "prepare": ("exited", "", 0), "db": ("running", "healthy", 0), "web": ("running", "healthy", 0)}
    id, first = fetch(docker, "id"), running(docker)
    assert (len(id), fetch(docker, "page"), fetch(docker, "greeting")) == (36, "built", "hello")
    assert docker("compose", "exec", "-T", "web", "wget", "-qO-", "http://db/id") == id
    assert docker("compose", "logs", "--no-log-prefix", "web").endswith("hello")

    docker("compose", "up", "--wait")
    assert running(docker) == first

    docker.write({".env": "GREETING=changed\n"})
    docker("compose", "up", "--wait")
    second = running(docker)
    assert fetch(docker, "greeting") == "changed"
    assert second["shop-web-1"] != first["shop-web-1"] and second["shop-db-1"] == first["shop-db-1"]

    docker("compose", "down")
    assert docker("ps", "-aq") == docker("network", "ls", "-q", "--filter", "name=shop") == ""
    docker.write({"compose.yaml": SHOP.replace("PAGE: built", "PAGE: rebuilt")})
    docker("compose", "up", "--wait", "--build")
    assert (fetch(docker, "id"), fetch(docker, "page")) == (id, "rebuilt")

    docker("compose", "down", "--volumes", "--rmi", "local")
    assert docker("volume", "ls", "-q") == docker("images", "-q", "shop-web") == ""


@pytest.mark.variant
def test_a_service_is_scaled_and_its_name_leads_to_all(docker: Docker):
    docker.write({"compose.yaml": "name: many\nservices:\n  worker: {image: bb, command: sleep 1000, stop_signal: SIGKILL}\n"})
    docker("compose", "up", "-d", "--scale", "worker=3")
    addresses = docker("inspect", "-f", "{{.NetworkSettings.Networks.many_default.IPAddress}}", *running(docker)).split()
    answer = docker("compose", "run", "--rm", "-T", "worker", "busybox", "nslookup", "-type=a", "worker.").split()
    assert len(set(addresses)) == 3 and set(addresses) <= set(answer)
    docker("compose", "up", "-d", "--scale", "worker=1")
    assert len(docker.rows("ps", "-a")) == 1


def test_failures_reach_the_caller(docker: Docker):
    docker.write({"compose.yaml": """
name: failing
services:
  job: {image: bb, command: sh -c "echo reason; exit 3"}
  sick:
    image: bb
    command: sleep 1000
    healthcheck: {test: [CMD, "false"], interval: 100ms, retries: 1}
  app:
    image: bb
    command: "true"
    depends_on:
      sick: {condition: service_healthy}
"""})
    docker.fails("compose", "up", "--exit-code-from", "job", "job", code=3)
    assert docker("logs", "failing-job-1") == "reason"
    assert "failing-sick-1 is unhealthy" in docker.fails("compose", "up", "--wait", "app")
    assert docker.inspect("failing-app-1")["State"]["Status"] == "created"
