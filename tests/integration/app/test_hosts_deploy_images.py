"""Built images in a cluster of `faering cluster` that grows, and then loses its first machine."""
import json
import re
from pathlib import Path

from applications import BUSYBOX, built_app
from host_machines import HostMachines
from hosts import Hosts, needs_hosts, wait_until
from statuses import image_holders

pytestmark = needs_hosts


def test_a_site_that_was_built_on_one_machine_outlives_it_in_a_cluster_of_three(tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as hosts:
        machines = HostMachines(hosts)
        for name, host in machines.hosts.items():
            host.write("/etc/hostname", f"{name}\n")
        machines.up(*machines.names)
        machines.sh("m1", "faering cluster init")
        machines.sh("m1", BUSYBOX)
        app = built_app(machines, "site")
        app.deploy()
        wait_until("m1 says that it has the image", lambda: image_holders(machines) == [{"m1"}])

        machines.sh("m2", "nft 'add table inet held; add chain inet held out { type filter hook output priority 0; }; "
                          "add rule inet held out tcp dport 2374 reject'")
        machines.sh("m2", re.search("faering cluster join .*", machines.sh("m1", "faering cluster token"))[0])
        wait_until("status says why there is no second copy", lambda: "m2 fails to take a copy" in machines.sh("m1", "faering status"))
        left = machines.run("m1", "faering", "cluster", "leave")
        assert left.returncode != 0 and "Only m1 has images of these applications, which are in no registry: site" in left.stdout + left.stderr, left
        machines.sh("m2", "nft delete table inet held")

        machines.sh("m3", re.search("faering cluster join .*", machines.sh("m1", "faering cluster token"))[0])
        wait_until("all vote", lambda: json.loads(machines.sh("m1", "faering status --json"))["cluster"]["voters"] == 3)
        wait_until("a second machine has the image", lambda: len(image_holders(machines)[0]) > 1)
        machines.ok("down", "m1", "--plug")
        wait_until("the site runs again", lambda: machines.run("m2", "faering", "app", "exec", "site", "web", "--", "cat", "/edition").stdout == "first\n", 120)
        wait_until("both others have the image", lambda: image_holders(machines, "m2") == [{"m2", "m3"}], 120)
