"""Memory, descriptors, keys and disk use level off over 1,000 deploys. See tests/soak/README.md."""
from hosts import needs_hosts
from soak_runs import passes


@needs_hosts
def test_what_a_cluster_uses_levels_off_over_1000_deploys():
    passes("deploys", "hosts")
