"""The host image has all that a mirror needs. Two QEMU guests keep one, and an nspawn host is the third voter."""
import json

from host_images import build_image, busybox_archive, scratch
from hostimage import cluster as founding
from hostimage.lab import open_lab
from hostimage.nspawn import Container
from hostimage.qemu import Guest

NOTES = {"services": {"db": {"image": "bb", "command": "sleep 1d", "init": True, "restart": "always", "volumes": ["data:/data"],
                             "x-faering": {"machines": ["m1", "m2"]}}}, "volumes": {"data": {}}}


def test_a_mirror_is_made_grows_and_changes_its_home(packages, seconds, tmp_path_factory):
    with scratch(tmp_path_factory) as folder, open_lab(folder, seconds) as lab:
        build_image(folder / "out", "--packages", packages)
        guests = [Guest(lab, number, "#cloud-config\n", folder / "out/faering.img") for number in (1, 2)]
        third = Container(lab, 3, "#cloud-config\n", folder / "out/faering.tree")
        for machine in (*guests, third):
            machine.power_on()
        for machine in (*guests, third):
            machine.wait_booted()
            machine.sh("sudo loginctl enable-linger core; docker import - bb", busybox_archive())
        founding.found([third, *guests])
        third.wait_for("faering status --check")
        third.sh("mkdir notes; cat >notes/compose.yaml", json.dumps(NOTES).encode())
        assert "The data of db is on m" in third.sh("cd notes; faering deploy --yes --mirror 512M --copy-every 1h --recover-after 5min")
        third.sh("faering app exec notes db -- sh -c 'echo kept >/data/note; sync /data/note'; cd notes; faering deploy --yes --mirror 640M")
        [volume] = json.loads(third.sh("faering volume list -o json"))
        assert volume["mirror"]["bytes"] == 640 << 20
        [partner] = [guest.name for guest in guests if guest.name != volume["hostname"]]
        third.sh(f"faering volume move --yes notes_data {partner}")
        assert third.sh("faering app exec notes db -- cat /data/note") == "kept"
