"""What reaches a cluster from afar: files through slow pipes, stored variables, and the pushes of a deploy key. All share one host."""
import json
import re
import shutil
import subprocess
import tarfile
from collections.abc import Iterator

import pytest
from applications import Application, service
from deploy_keys import Key, archive, keyed_machines, needs_sshd
from host_machines import HostMachines
from released_build import LAST_RELEASE, build_release

pytestmark = needs_sshd

FILES = r"""mkdir -p /root/piped/empty; cd /root/piped
echo 'a long passphrase' >value; echo A=b >env; echo '#cloud-config' >config; echo '{"defaultAction": "SCMP_ACT_ALLOW"}' >seccomp
printf 'FROM bb\nRUN --mount=type=secret,id=s grep long /run/secrets/s\n' >Dockerfile
printf '[Service]\nExecStart=/bin/sleep 999\n' >piped.service; sed s/999/998/ piped.service >newer
echo 'services: {web: {image: bb, user: "${A:?}"}}' >compose.yaml
openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -days 90 -subj /CN=a.test -addext subjectAltName=DNS:a.test -keyout key -out chain
faering entrance acme none
slow() { sleep 0.3; cat "$@"; }  # the delay of the link
"""
PIPED = """
slow value | faering app env set piped TOKEN
faering app env set piped --env-file <(slow env)
slow /root/piped.pub | faering app allow piped - --name ci
faering app disallow piped <(slow /root/piped.pub)
slow compose.yaml | faering deploy --print -f - --env-file <(slow env)
faering entrance dns home.test exec --image bb --env-file <(slow env)
slow chain key | faering entrance add-cert /dev/stdin /dev/stdin
faering backup saved --passphrase-file <(slow value)
faering restore --check <(slow saved) --passphrase-file <(slow value)
faering boot validate <(slow config)
slow config | faering-boot -validate -from-file /dev/stdin
faering files add piped value=<(slow value)
faering fleet submit piped.service; faering fleet update piped.service --file <(slow newer); faering fleet cat piped.service | grep 998
docker run --rm --env-file <(slow env) --label-file <(slow env) --security-opt seccomp=<(slow seccomp) bb env | grep A=b
docker build -f <(slow Dockerfile) --secret id=s,src=<(slow value) empty
cat /etc/faering/cluster/machine.pem /etc/faering/cluster/machine-key.pem >both; url=$(etcdctl member list | grep -o 'clientURLs=[^ ,]*' | cut -d= -f2)
slow both | etcdctl --endpoints $url --cert-file /dev/stdin --key-file /dev/stdin --ca-file <(slow /etc/faering/cluster/ca.pem) ls /_faering
mkfifo named; (slow /dev/null; cat value >named) & faering restore --check saved --passphrase-file named
(faering offsite set <(slow env) 2>&1 || true) | grep RESTIC_REPOSITORY
"""


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with keyed_machines(tmp_path_factory.mktemp("pushes")) as machines:
        yield machines


def test_a_deploy_names_only_the_tcp_ports_that_are_served(one):
    with Application(one, "git", {"web": service("httpd")}) as app:
        one.sh("m1", "faering entrance set --machines nobody=has")  # so nothing is known of sshd beforehand
        with subprocess.Popen(app.command("--publish", "web:80=:22"), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as deploy:
            assert any("TCP port 22 leads" in line for line in deploy.stdout)
            one.sh("m1", "faering entrance set --machines all")
            said = deploy.stdout.read()
        assert deploy.returncode == 1 and "no machine serves the TCP port 22, since sshd" in said and "git is running on m1" in said, said
        said = app.deploy("--publish", "web:80=:2222")
        assert "warning: no machine serves the TCP port 22," in said and "git is running: TCP port 2222\n" in said
        assert app.app("ps").count("sshd is set to listen") == 1
        advice = "faering deploy --name git --unpublish :22"
        assert advice in said and advice in one.sh("m1", "faering status -o json")
        assert "no machine" not in one.sh("m1", f"cd {app.folder}; {advice} --yes 2>&1")
        done = app.try_deploy("--publish", "web:80=:22")
        assert done.returncode == 1 and "no machine could serve the TCP port 22" in done.stderr and ":22 " not in app.app("ps")


def test_commands_wait_for_the_writer_of_a_pipe(one):
    Key(one, "piped")
    done = one.run("m1", "bash", "-exc", FILES + PIPED)
    assert done.returncode == 0, done.stderr[-1000:]


class Pusher:
    """A key for a deployed application, whose archives have its Compose file and only the given other files."""

    def __init__(self, app: Application):
        self.app, self.key = app, Key(app.machines, "ci")
        self.key.allow(app.name)

    def push(self, files: dict | None = None, options: str = "", code: int = 0) -> str:
        done = self.key.run(f"deploy {self.app.name} {options}", archive({"compose.yaml": json.dumps(self.app.file), **(files or {})}))
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    def refusal(self, files: dict | None = None) -> str:
        return self.push(files, code=1)

    def cure(self, refusal: str) -> str:
        """The administrator types the last command that the refusal names."""
        command = re.findall(r'"(faering [^"]*)"', refusal)[-1]
        self.app.write("compose.yaml", json.dumps(self.app.file))
        return self.app.machines.sh("m1", f"cd {self.app.folder}; {command}{' --yes' if ' deploy ' in command else ''}")


def test_a_stored_file_has_the_values_that_its_deploy_had(one):
    with Application(one, "urls", {"web": service(env_file=".env")}) as app:
        one.sh("m1", "faering app env set urls PASSWORD=stored LOGIN=shop")
        app.write(".env", "PASSWORD=local\nURL=${LOGIN}:${PASSWORD}@db\n")
        app.deploy()
        assert app.sh("web", "echo $URL") == "shop:stored@db"
        ci = Pusher(app)
        ci.cure(ci.refusal())
        ci.push()
        assert app.sh("web", "echo $URL") == "shop:stored@db"
        assert "LOGIN" not in one.sh("m1", f"faering app env set urls --env-file {app.folder}/.env")
        ci.push()
        assert app.sh("web", "echo $URL") == "shop:local@db"


def test_a_push_keeps_the_variables_of_dot_env(one):
    with Application(one, "values", {"web": service(environment=["WORD=${PASSWORD:-changeme}"], env_file=".env")}) as app:
        app.write(".env", "PASSWORD=mine\nMAIL=old\n")
        app.deploy()
        ci = Pusher(app)
        assert "faering app env set values --if-missing --env-file .env" in ci.refusal()
        one.sh("m1", "faering app env set values EXTRA=1")
        assert "lacks: PASSWORD." in ci.refusal()
        one.sh("m1", "faering app env set values PASSWORD=mine")
        said = ci.refusal()
        assert "lacks: MAIL." in said
        app.write(".env", "PASSWORD=of-production\nMAIL=old\n")
        assert "values keeps the stored PASSWORD.\nThe next deploy of values will apply the change to MAIL." in ci.cure(said)
        assert "will apply" not in ci.cure(said)
        assert "This replaces the stored MAIL.\n" in one.sh("m1", "faering app env set values MAIL=new EXTRA=1")
        said = ci.push()
        assert "web gets new values from the cluster in these variables: EXTRA, MAIL\n" in said and "mine" not in said and ".env says" not in said
        assert app.sh("web", "echo $WORD $MAIL $EXTRA") == "mine new 1"

        app.write("other.env", "MAIL=other\n")
        app.services["web"].update(env_file="other.env", volumes=["./.env:/.env:ro"])
        said = app.deploy("--dry-run")
        assert "whatever .env says: PASSWORD\n" in said and "uses these stored variables: EXTRA, MAIL." in said
        assert "web gets MAIL from other.env" in said and "web mounts .env as it is" in said


def test_a_deploy_warns_that_it_blocks_pushes_and_the_advice_ends_that(one):
    with Application(one, "meant", {"web": service(env_file=["public.env", ".env"], environment=["VIA=${FAERING_PROXIES}"])}) as app:
        committed = {"public.env": "COLOUR=red\n"}
        override = 'services: {web: {volumes: ["./own.conf:/own.conf:ro", "./public.env:/public:ro", "./data:/data"]}}'
        for name, content in {**committed, "compose.yaml": json.dumps(app.file), ".env": "PASSWORD=other\nSTRIPE=live\n"}.items():
            app.write(name, content)
        one.sh("m1", f"cd {app.folder}; git init -q; git add compose.yaml public.env; git -c user.name=a -c user.email=a@a.test commit -qm a")
        one.sh("m1", "faering app env set meant PASSWORD=mine")
        assert "pushes of" not in app.deploy()
        ci = Pusher(app)
        app.write("compose.override.yaml", override)
        app.write("own.conf", "a")
        app.write("data/seed", "a")
        said = one.sh("m1", f"cd {app.folder}; faering deploy --name meant --dry-run 2>&1")
        assert "the pushes of ci are refused" in said and "not from the cluster: STRIPE." in said
        assert "not in git: compose.override.yaml, own.conf\n" in said
        command = ci.refusal(committed).split('"')[-2]
        assert "pushes of" not in one.sh("m1", f"cd {app.folder}; {command} --yes 2>&1")
        ci.push(committed)
        assert app.sh("web", "echo $PASSWORD $STRIPE $COLOUR") == "mine red"


def test_a_push_keeps_what_options_have_set(one):
    with Application(one, "named", {"web": service("httpd")}) as app:
        app.deploy("--publish", "web:80=named.test")
        ci = Pusher(app)
        app.services["app"] = app.services.pop("web")
        said = ci.refusal()
        assert "stop serving https://named.test" in said and "--publish 'app:80=named.test'" in said and "no longer published" not in said
        assert "for the service web, which is not in this push" in said
        assert "named.test" in one.sh("m1", "faering entrance list")


def test_options_after_a_rollback_and_a_rename(one):
    with Application(one, "back", {"web": service("httpd")}) as app:
        app.deploy("--publish", "web:80=back.test hsts")
        ci = Pusher(app)
        app.services["app"] = app.services.pop("web")
        app.deploy()
        app.app("rollback", "--yes")
        app.services["web"] = app.services.pop("app")
        ci.cure(ci.refusal())
        assert "back.test" in ci.push()

        app.services["work"] = service()
        app.deploy("--scale", "work=2")
        app.services["jobs"] = app.services.pop("work")
        ci.cure(ci.refusal())
        ci.push()
        assert "jobs.2" in app.ps()
        del app.services["jobs"]
        ci.push()


def test_variables_of_the_command_line_and_of_other_keys(one):
    web = service(ports=["${PORT:-8000}:80"], configs=["text"])
    with Application(one, "given", {"web": web}, configs={"text": {"content": "${WORD:-none}"}}) as app:
        app.deploy("-e", "PORT=8001", "-e", "WORD=mine")
        ci = Pusher(app)
        assert "faering app env set given" in ci.refusal()
        one.sh("m1", "faering app env set given PORT=8001")
        said = ci.refusal()
        assert "came from -e or the shell" in said and "--env-file" not in said
        assert "lacks: WORD." in said and "lacks: WORD." in ci.refusal({".env": "WORD=example"})
        ci.push(options="-e WORD=none")
        ci.push()
        assert app.sh("web", "cat /text") == "none"


def test_a_push_keeps_files_and_data(one):
    files = {"app.conf": "a", "www/page": "a", "www/old": "a", "www/keys/site.key": "a", "www/theme/style": "a", "data/seed": "a", "token": "a",
             ".gitignore": "keys/\n", ".gitmodules": '[submodule "theme"]\n\tpath = www/theme\n'}
    web = service(volumes=["./app.conf:/app.conf:ro", "./www:/www/:ro", "./data:/data"], secrets=["token"])
    submodule = tarfile.TarInfo()
    submodule.type, submodule.mode = tarfile.DIRTYPE, 0o775

    def without(*paths: str) -> dict:
        return {path: text for path, text in files.items() if path not in paths}

    with Application(one, "files", {"web": web}, secrets={"token": {"file": "token"}}) as app:
        for name, content in files.items():
            app.write(name, content)
        app.deploy()
        ci = Pusher(app)
        said = ci.refusal({**without("app.conf", "www/keys/site.key", "www/theme/style"), "www/theme": submodule})
        assert "lose app.conf," in said and "a deploy would give web an empty folder" in said
        assert "lose www/keys," in said and "lose www/theme," in said and "these are 3 refusals" in said
        assert "Git LFS" in ci.refusal({**files, "www/page": "version https://git-lfs.github.com/spec/v1\n"})
        assert "faering app env set files" in ci.refusal(without("token"))
        ci.push(without("www/old", "data/seed"))
        assert app.sh("web", "ls /www; cat /data/seed").split() == ["keys", "page", "theme", "a"]
        web["volumes"][-1] = "./new/data:/data"
        assert "take the data at /data away" in ci.refusal(files)


def test_one_refusal_lists_grants_images_and_losses(one):
    web = service("httpd", volumes=["./app.conf:/app.conf:ro"], secrets=["token"], environment=["WORD=${WORD:-none}"])
    with Application(one, "all", {"web": web, "same": service()}, secrets={"token": {"file": "token"}}) as app:
        files = {"app.conf": "a", "token": "a", ".env": "WORD=mine"}
        for name, content in files.items():
            app.write(name, content)
        app.deploy()
        ci = Pusher(app)
        app.services.update(one=service(image="localhost:1/one"), two=service(image="localhost:1/two"))

        def listed(archived: dict, *parts: str) -> None:
            said = ci.refusal(archived)
            places = [said.index(part) for part in parts]
            assert places == sorted(places) and f"these are {len(parts)} refusals" in said, said
            assert "Building" not in said and said.count("Nothing was changed") == 1, said

        images = ("--image localhost:1/one", "--image localhost:1/two")
        listed(files, *images)
        listed({"token": "a"}, *images, "lacks: WORD.", "lose app.conf,")
        app.services["built"] = {"build": ".", "volumes": ["/etc:/host"]}
        listed({"Dockerfile": "FROM bb"}, "path /etc", *images, "token does not exist", "lacks: WORD.", "lose app.conf,")


def test_a_large_folder_keeps_what_git_ignores(one):
    with Application(one, "large", {"web": service(volumes=["./www:/www:ro"])}) as app:
        for name, content in {"www/page": "a", "www/old": "a", "www/vendor/first": "a" * 4_000_000}.items():
            app.write(name, content)
        app.deploy()
        ci, files = Pusher(app), {"www/page": "b", "www/.gitignore": "/vendor"}
        assert "lose www/vendor," in ci.refusal(files)
        ci.push({**files, "www/vendor/second": "a"})


def test_a_push_changes_no_owner(one):
    with Application(one, "owned", {"web": service(volumes=["./files:/files"])}) as app:
        app.write("files/old", "a")
        one.sh("m1", f"chown -R 1000:33 {app.folder}/files; chmod 640 {app.folder}/files/old")
        app.deploy()
        Pusher(app).push({"files/old": "b", "files/new": "c"})
        assert app.sh("web", "cat /files/old; stat -c ' %u:%g:%a' /files /files/old /files/new").split() == ["b", "1000:33:755", "1000:33:640", "1000:33:644"]


def test_stored_variables_reach_the_provider_of_dns(one):
    dns = {"domain": "stored.test", "provider": "exec", "image": "bb", "env_file": ".env"}
    with Application(one, "dns", {"web": service()}, **{"x-faering": {"dns": dns}}) as app:
        one.sh("m1", "faering app env set dns TOKEN=new spring.profile=x")
        assert "are from the cluster: TOKEN" in app.deploy("--dry-run")
        one.sh("m1", "faering app env unset dns spring.profile")
        app.write(".env", "TOKEN='in quotes, which the entrance refuses'\n")
        one.sh("m1", "faering app env set dns OTHER=1")
        assert "uses these stored variables: OTHER." in app.deploy("--dry-run")


def deploy_like_last_release(app: Application) -> None:
    """Leaves the records as that release writes them."""
    app.deploy()
    key = f"/_faering/applications/versions/{app.name}@1"
    version = json.loads(app.machines.sh("m1", f"etcdctl get {key}"))
    for notes in version["notes"].values():
        del notes["inputs"], notes["stored"]
    app.write("version.json", json.dumps(version))
    app.write("variables.json", json.dumps({"format": 1, "serial": 1, "variables": {"MAIL": "new"}}))
    app.machines.sh("m1", f"cd {app.folder}; etcdctl set {key} <version.json; faering files add _variables.{app.name} variables.json")


def deploy_with_last_release(app: Application) -> None:
    shutil.copy(build_release(LAST_RELEASE) / "src/cli/faering", app.machines.hosts["m1"].path("/root/faering"))
    app.write("compose.yaml", json.dumps(app.file))
    app.machines.sh("m1", f"cd {app.folder}; /root/faering app env set {app.name} MAIL=new; /root/faering deploy --yes")


@pytest.mark.parametrize("name, deploy_old", [("like", deploy_like_last_release), pytest.param("real", deploy_with_last_release, marks=pytest.mark.full)])
def test_a_service_of_the_last_release_waits_for_its_stored_variables(one, name, deploy_old):
    with Application(one, name, {"web": service(env_file=".env"), "work": service(env_file=".env")}) as app:
        app.write(".env", "MAIL=old\nOTHER=1\n")
        deploy_old(app)
        starts = app.starts()
        said = app.deploy()
        assert "web still runs as an earlier release" in said and "whatever .env says" not in said and app.starts() == starts
        assert "lacks: OTHER." in Pusher(app).refusal()

        app.services["web"]["working_dir"] = "/tmp"
        assert "web gets new values from the cluster in these variables: MAIL" in app.deploy()
        assert "work still runs as an earlier release" in app.deploy() and app.starts()["work.1"] == starts["work.1"]
        one.sh("m1", f"faering app env set {name} MAIL=new")
        assert "work gets new values" in app.deploy()
        assert app.sh("web", "echo $MAIL") == app.sh("work", "echo $MAIL") == "new"


@pytest.mark.full
def test_the_last_release_reads_the_new_records(one):
    with Application(one, "fall", {"web": service(environment=["MAIL", "WORD=${WORD:-changeme}"])}) as app:
        app.write(".env", "WORD=mine\n")
        one.sh("m1", "faering app env set fall MAIL=new spring.profile=live")
        app.deploy()
        starts = app.starts()
        deploy_with_last_release(app)
        assert app.starts() == starts
        app.services["web"]["working_dir"] = "/tmp"
        deploy_with_last_release(app)
        assert "spring.profile" in one.sh("m1", "faering app env list fall")
        assert "lacks: WORD." in Pusher(app).refusal()
