"""What reaches a cluster from afar: files through slow pipes, stored variables, and the pushes of a deploy key. All share one host."""
from collections.abc import Iterator

import pytest
from deploy_keys import Key, keyed_machines, needs_sshd
from host_machines import HostMachines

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
faering files add piped value=<(slow value)
faering fleet submit piped.service; faering fleet update piped.service --file <(slow newer); faering fleet cat piped.service | grep 998
docker run --rm --env-file <(slow env) --label-file <(slow env) --security-opt seccomp=<(slow seccomp) bb env | grep A=b
docker build -f <(slow Dockerfile) --secret id=s,src=<(slow value) empty
mkfifo named; (slow /dev/null; cat value >named) & faering restore --check saved --passphrase-file named
(faering offsite set <(slow env) 2>&1 || true) | grep RESTIC_REPOSITORY
"""


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with keyed_machines(tmp_path_factory.mktemp("pushes")) as machines:
        yield machines


def test_commands_wait_for_the_writer_of_a_pipe(one):
    Key(one, "piped")
    done = one.run("m1", "bash", "-exc", FILES + PIPED)
    assert done.returncode == 0, done.stderr[-1000:]
