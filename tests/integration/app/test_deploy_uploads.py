"""A web service whose data may have several writers starts first. src/app/draft/test-records.c has the rules for which data that is."""
import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from applications import PAGE_CHECK, Application, prepare, service
from fleets import wait_for
from machines import Machines, needs_root
from statuses import problems

pytestmark = needs_root
# Each visit is an upload, which the answer confirms.
SITE = r"""mkdir -p /www/cgi-bin; echo up >/www/index.html; [ $EDITION != broken ] || exit 1
printf '#!/bin/sh\necho $QUERY_STRING >>/uploads/list; echo; echo %s' $EDITION >/www/cgi-bin/upload
chmod +x /www/cgi-bin/upload; httpd -h /www"""
UPLOAD = "curl -sfk -m 30 --resolve site.test:443:127.0.0.1 https://site.test/cgi-bin/upload"


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("uploads")) as machines:
        yield prepare(machines)


def site(machines: Machines, mount: str, **own: object) -> Application:
    web = service(SITE, environment={"EDITION": "first"}, healthcheck=PAGE_CHECK, volumes=[mount], **{"x-faering": {"publish": "80=site.test", **own}})
    return Application(machines, "site", {"web": web}, volumes={"uploads": {}, "rows": {}})


def edition(app: Application, name: str) -> Application:
    app.services["web"]["environment"]["EDITION"] = name
    return app


@contextmanager
def uploads(machines: Machines) -> Iterator[list[str]]:
    """Uploads the numbers from 1 on. The list gets the answer to each when the block ends."""
    answers: list[str] = []
    wait_for("it answers", lambda: machines.run("m1", "sh", "-c", f"{UPLOAD}?0").returncode == 0)
    loop = f"rm -f /tmp/enough; for n in $(seq 5000); do [ -e /tmp/enough ] && break; {UPLOAD}?$n || echo lost; sleep 0.05; done"
    with subprocess.Popen(machines.command("exec", "m1", "--", "sh", "-c", loop), stdout=subprocess.PIPE, text=True) as visitor:
        try:
            yield answers
        finally:
            machines.sh("m1", "touch /tmp/enough")
        answers += visitor.communicate()[0].split()


def test_no_upload_is_lost_behind_the_fence_and_beside_copies(three: Machines) -> None:
    with site(three, "uploads:/uploads") as app:
        app.deploy("--copy-every", "1min", "--recover-after", "5min")
        said = edition(app, "second").deploy("--dry-run")
        assert "web will have a gap" in said and "If web writes only files such as uploads" in said, said
        app.services["web"]["x-faering"]["several_writers"] = ["uploads"]
        with uploads(three) as answers:
            said = app.deploy()
            assert "gap" not in said and "additional instance" in said and "faering volume rewind" in said, said
            starts = app.starts()
            done = edition(app, "broken").try_deploy()
            assert done.returncode == 1 and "the new version of web has run on the data" in done.stderr and app.starts() == starts, done.stderr
            edition(app, "third").deploy()
            app.app("rollback", "--yes")
        assert set(answers) == {"first", "second", "third"}
        assert app.sh("web", "grep -vx 0 /uploads/list").split() == [str(number + 1) for number in range(len(answers))]
        assert app.states() == {"web.1": "running"}
        three.sh("m1", "faering volume copy site_uploads")
        wait_for("nothing is wrong", lambda: json.dumps(problems(three)), lambda text: "site" not in text)

        del app.services["web"]["x-faering"]["several_writers"]
        said = edition(app, "fourth").deploy()
        assert "web will have a gap" in said and "additional instance" not in said, said


def test_the_files_of_a_database_stop_first_whatever_the_file_says(three: Machines) -> None:
    with site(three, "rows:/uploads", several_writers=["rows"]) as app:
        app.deploy()
        app.sh("web", "mkdir /uploads/pg; cd /uploads/pg; touch PG_VERSION postmaster.opts")
        assert "unchanged" in app.deploy() and len(json.loads(app.app("versions", "--json"))) == 1
        said = edition(app, "second").deploy()
        assert said.count("has the files of PostgreSQL") == 1 and "web will have a gap" in said and "additional instance" not in said, said
        assert "If web writes only files" not in said
        app.deploy()
        assert len(json.loads(app.app("versions", "--json"))) == 2
        assert "additional instance" not in app.app("rollback", "--yes")
        done = edition(app, "broken").try_deploy()
        assert done.returncode == 1 and "additional instance" not in done.stdout, done.stdout


@pytest.mark.variant
def test_a_conflict_in_a_relative_folder_is_named_although_the_additional_instance_has_met_it(three: Machines) -> None:
    with site(three, "./uploads:/uploads", several_writers=True) as app:
        app.write("uploads/logo", "first")
        app.deploy()
        app.sh("web", "echo theirs >/uploads/logo")
        app.write("uploads/logo", "ours")
        said = app.deploy()
        assert "additional instance" in said and said.count("uploads/logo has changed both here and on") == 1, said
