"""Measures the cost of ACLs. The goal is smaller than the drift of a machine's speed, so two nodes take turns in short rounds."""

import argparse
import math
import statistics

from brokers.cluster import BenchmarkError, Cluster
from brokers.loads import LOADS
from brokers.measure import measure_round, rate, warm_up
from brokers.workloads import Produce

ACLS = 10_000
ACLS_PER_REQUEST = 1000
# Without an ACL on the cluster resource, the administration requests are allowed. The topics have ACLs.
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true"}
TOPIC, LITERAL, PREFIXED, ALL_OPERATIONS, WRITE, DENY, ALLOW, ANY = 2, 3, 4, 2, 4, 2, 3, 1


def acl(name, pattern, principal, operation, permission):
    return {"resource_type": TOPIC, "resource_name": name, "resource_pattern_type": pattern, "principal": f"User:{principal}", "host": "*",
            "operation": operation, "permission_type": permission}


def create_acls(cluster):
    """One ACL admits the generator, and 100 others match its topics. The rest name topics that sort before and after those."""
    acls = [acl("load-", PREFIXED, "ANONYMOUS", ALL_OPERATIONS, ALLOW)]
    for number in range(1, ACLS):
        name, pattern = ("load", PREFIXED) if number <= 100 else (f"{'az'[number % 2]}-team-{number}", PREFIXED if number % 3 else LITERAL)
        acls.append(acl(name, pattern, f"user-{number}", WRITE, ALLOW if number % 10 else DENY))
    for start in range(0, ACLS, ACLS_PER_REQUEST):
        for result in cluster.call("CreateAcls", 2, creations=acls[start:start + ACLS_PER_REQUEST])["results"]:
            if result["error_code"]:
                raise BenchmarkError(f"cannot create an ACL: {result['error_message']} (error {result['error_code']})")

    def count():
        found = cluster.call("DescribeAcls", 2, resource_type_filter=ANY, resource_name_filter=None, pattern_type_filter=ANY,
                             principal_filter=None, host_filter=None, operation=ANY, permission_type=ANY)
        return sum(len(resource["acls"]) for resource in found["resources"])
    cluster.wait_for("the ACLs", lambda: count() == ACLS)


def median_with_interval(values):
    """The interval is the distribution-free 95% confidence interval of the median."""
    values = sorted(values)
    margin = max(math.floor(len(values) / 2 - 0.98 * math.sqrt(len(values))) - 1, 0)
    return {"median": statistics.median(values), "low": values[margin], "high": values[-1 - margin]}


def measure_acl_cost(directory, program, properties, options):
    """Ratios of a node with ACLs to a node without an authorizer. The default load has the most requests per second."""
    load = LOADS[options.acl_load]
    short_rounds = argparse.Namespace(**vars(options) | {"round_seconds": options.round_seconds / 10})
    with (Cluster(directory / "open", 1, program, properties=properties) as plain,
          Cluster(directory / "secured", 1, program, properties=properties | AUTHORIZER) as secured):
        create_acls(secured)
        with Produce(plain, load, short_rounds) as without, Produce(secured, load, short_rounds) as with_acls:
            for workload in (without, with_acls):
                warm_up(workload, options.first_warm_up)
            pairs = []
            for number in range(max(round(4 * options.seconds / short_rounds.round_seconds), 1)):
                rounds = {one: measure_round(one) for one in ((without, with_acls) if number % 2 else (with_acls, without))}
                pairs.append((rounds[with_acls], rounds[without]))

    def ratios(figure):
        return median_with_interval([figure(first) / figure(second) for first, second in pairs])
    return {"acls": ACLS, "pairs": len(pairs), "throughput": ratios(rate),
            "cpu_per_request": ratios(lambda one: one["server_cpu_seconds"] / one["requests"])}
