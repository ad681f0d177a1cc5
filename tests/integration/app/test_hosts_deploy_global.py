"""A global service on hosts with systemd, while the cluster grows."""
import re

import pytest
from applications import Application, agent_releases, global_agent, machines_running, prepare
from host_machines import form_cluster
from hosts import Hosts, needs_hosts, wait_until

pytestmark = [needs_hosts, pytest.mark.variant]


def test_machines_that_join_later_run_it_too(tmp_path):
    with Hosts(tmp_path, 1) as hosts:
        machines = prepare(form_cluster(hosts))
        app = Application(machines, "watch", {"agent": global_agent(1)})
        app.deploy()
        for name, option in (("m2", ""), ("m3", "--worker")):
            machines.hosts[name] = hosts.add()
            machines.write(name, "/etc/hostname", f"{name}\n")
            machines.up(name)
            machines.sh(name, re.search("faering cluster join .*", machines.sh("m1", f"faering cluster token {option}"))[0])
        wait_until("the new member runs it", lambda: machines_running(app) == ["m1", "m2"])
        wait_until("the plan names the worker", lambda: "agent leaves out m3" in app.deploy())
        machines.sh("m1", "faering machine allow-secrets m3")
        wait_until("the worker runs it", lambda: machines_running(app) == ["m1", "m2", "m3"])
        assert agent_releases(app) == ["1"] * 3
