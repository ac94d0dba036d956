"""The faults that are compared with Apache Kafka, and the scenarios that inject them."""

import dataclasses

FIRST_FAULT_S = 8
ROLES = ("leader", "follower", "controller")

# In `brokers`, broker 1 leads two topics and follows a third, so one fault is both a leader case and a follower case.
# In `quorum`, the active controller is also a broker. A fault on a dedicated controller would not reach the clients.
# A topic is (role, replica assignment, acks).
LAYOUTS = {
    "brokers": {"nodes": "controllers = 1", "target": "broker.1", "followed": "followed/0",
                "topics": {"led": ("leader", "1:2:3", "all"), "unsafe": ("leader", "1:3:2", "1"), "followed": ("follower", "2:1:3", "all")}},
    "quorum": {"nodes": "controllers = 3\ncombined = true", "target": "controller.active", "followed": "led/1",
               "topics": {"led": ("controller", "1:2:3,2:3:1,3:1:2", "all")}},
}

# The timeouts are short to save CPU time, and keep the order of their defaults.
SETTINGS = ("min.insync.replicas = 2, broker.session.timeout.ms = 4000, broker.heartbeat.interval.ms = 500, "
            "replica.lag.time.max.ms = 6000, leader.imbalance.check.interval.seconds = 3")
CLIENT = 'request_timeout = "1s"\nretry_backoff_max = "200ms"\nreconnect_backoff_max = "200ms"'

NODE = 'node = "TARGET"'
LINKS = 'from = "TARGET", to = "all.nodes"'
LONG = 'for = "12s"'


@dataclasses.dataclass
class Case:
    name: str  # the fault's kind, and an optional variant after a slash
    parameters: str
    also: tuple = ()  # further faults, as (seconds after the first, TOML)
    seconds: int = 22  # until the cluster must have recovered
    layouts: tuple = tuple(LAYOUTS)

    @property
    def kind(self):
        return self.name.split("/")[0]


SLOW_REREAD = ((0, f'disk_limit = {{ {NODE}, iops = 4, {LONG} }}'), (0, 'kill_client = { node = "clients(read-led)" }'))

# On Kafka, the cases of a series share one run. The topics of `flushed` sync every write, so that they depend on the device.
SERIES = {
    "processes": [
        Case("pause", f"{NODE}, {LONG}"),
        Case("crash", f"{NODE}, {LONG}"),
        Case("crash/short", f'{NODE}, for = "1s"', seconds=18),
        Case("restart", f'{NODE}, for = "5s"', seconds=16),
        Case("power_cut", f"{NODE}, {LONG}, kept = 0, torn = 0"),
        Case("disk_hang", f"{NODE}, {LONG}"),
        Case("disk_stall/unflushed", f"{NODE}, {LONG}"),
        Case("disk_eio", NODE),
        Case("disk_full", f'{NODE}, for = "6s"'),
        Case("wipe", f"{NODE}, {LONG}"),
        Case("clock_drift", f"{NODE}, {LONG}, ppm = 100000", seconds=14),
        Case("clock_jump", f'{NODE}, by = "60s"', seconds=14),
    ],
    "threads": [
        Case("slow_cpu", f'{NODE}, for = "6s", factor = "100x"', seconds=10),
        Case("fiber_delay", f'{NODE}, for = "6s"', seconds=12),
    ],
    "network": [
        Case("partition", f"{LINKS}, {LONG}", seconds=24),
        Case("partition/servers", f'from = "TARGET", to = "all.servers", {LONG}', seconds=24),
        Case("partition/refused", f'{LINKS}, {LONG}, mode = "refuse"'),
        Case("latency", f'{LINKS}, {LONG}, add = "700ms"'),
        Case("loss", f'{LINKS}, {LONG}, rate = "20%"', seconds=24),
        Case("reset", LINKS, seconds=8),
        Case("clog", f"{LINKS}, {LONG}"),
        Case("bandwidth", f'{NODE}, {LONG}, limit = "1KiB"', seconds=24),
        Case("flapping", f'{LINKS}, {LONG}, up = "1s", down = "2s"'),
        Case("connection_delay", f'{NODE}, {LONG}, rate = "100%", max = "2s"'),
        Case("connection_stall", f'{NODE}, {LONG}, rate = "100%"'),
        Case("swizzle", f'{NODE}, for = "4s"', seconds=14),
        Case("request_delay", f'{NODE}, {LONG}, api = "Fetch", rate = "100%", by = "3s"', seconds=26),
        Case("request_error", 'to = "TARGET", count = 0, for = "4s"', seconds=8),
        Case("response_delay", 'to = "TARGET", count = 0, by = "3s", for = "4s"', seconds=8),
        Case("response_drop", 'to = "TARGET", count = 0, for = "4s"', seconds=8),
        Case("message_hold", 'from = "TARGET", api = "Fetch", client_id = "*fetcher*", for = "3s"', seconds=5),
        Case("reconnect_storm", "rounds = 30", seconds=6),
        Case("zombie_producer", 'node = "all.clients", for = "4s"', seconds=8),
        Case("kill_client", 'node = "all.clients", for = "4s"', seconds=8),
        Case("forget", LINKS, seconds=38),
    ],
    "flushed": [
        Case("disk_stall", f"{NODE}, {LONG}"),
        Case("disk_slow", f'{NODE}, {LONG}, factor = "5000x"'),
        Case("disk_limit", f"{NODE}, {LONG}, iops = 1", seconds=24),
        Case("disk_delay", f'{NODE}, {LONG}, rate = "100%", max = "2s"'),
        Case("drop_cache", NODE, SLOW_REREAD),
        Case("page_cache", f'{NODE}, bytes = "64KiB"', (*SLOW_REREAD, (12, 'page_cache = { node = "all.brokers", bytes = "1GiB" }'))),
        Case("disk_fail_sync", NODE),
        Case("disk_capacity", f'{NODE}, bytes = "4KiB"', ((6, 'disk_capacity = { node = "all.brokers", bytes = "100GiB" }'),)),
    ],
    # The restart makes the server read the files.
    "files": [
        Case("lose_file", f'{NODE}, file = "partition"', ((0.5, f'crash = {{ {NODE}, for = "6s" }}'),), seconds=16, layouts=("brokers",)),
        Case("bit_rot", f'{NODE}, file = "segment", field = "records"', ((0.5, f'crash = {{ {NODE}, for = "6s" }}'),), seconds=16,
             layouts=("brokers",)),
    ],
    "operator": [
        Case("alter_config", "config = { min.insync.replicas = 3 }",
             ((1, f'pause = {{ {NODE}, {LONG} }}'), (14, "alter_config = { config = { min.insync.replicas = 2 } }"))),
        Case("rolling_restart", 'for = "1s"', seconds=16),
        Case("reassign", 'partition = "led/0", to = [3, 2]',
             ((0, 'reassign = { partition = "FOLLOWED", to = [2, 3] }'), (5, 'reassign = { partition = "led/0", to = [1, 2, 3] }'),
              (5, 'reassign = { partition = "FOLLOWED", to = [2, 1, 3] }')), seconds=12),
        Case("lose_broker", NODE, ((10, "replace_broker = {}"),), seconds=18),
        # The restart makes the clients find the partition.
        Case("add_partitions", 'topic = "led"', ((1, 'kill_client = { node = "all.clients", for = "100ms" }'),), seconds=6),
        Case("add_broker", "", seconds=6),
        Case("remove_broker", NODE, ((-4, "add_broker = {}"),), seconds=10, layouts=("brokers",)),
    ],
}

# Chance decides the outcome of these kinds, so Kafka runs them with three seeds.
# On a slow disk, the order of single syncs changes an outage by more than the tolerance.
RANDOM_KINDS = {"loss", "bandwidth", "flapping", "connection_delay", "swizzle", "disk_slow", "disk_limit", "disk_delay", "drop_cache",
                "page_cache"}
REPEATED_KINDS = {"brokers": RANDOM_KINDS, "quorum": RANDOM_KINDS | {"pause", "partition"}}

AGREEING_MIN = 136  # of 153

# The only cases that may disagree, under the known difference that their reports must name.
EXPLAINED = {
    "controller-election": {"controller": "pause disk_hang disk_stall partition/servers"},
    "random-delays": dict.fromkeys(ROLES, "loss swizzle connection_delay fiber_delay"),
    "marginal-link": dict.fromkeys(ROLES, "bandwidth"),
    "syncs-per-flush": dict.fromkeys(ROLES, "disk_slow disk_limit disk_delay drop_cache page_cache"),
}

# These kinds test an [[application]], and no server. tests/hosted/error_rows_test.py runs the last two on Kafka.
APPLICATION_STEPS = {"deploy", "scale", "bad_input", "http_error", "kafka_error", "idle_close"}


def start_times(cases, first_s):
    return [first_s + sum(case.seconds for case in cases[:index]) for index in range(len(cases) + 1)]


def scenario(series, layout_name, cases, first_s=FIRST_FAULT_S, emulate=False):
    layout = LAYOUTS[layout_name]
    times = start_times(cases, first_s)
    lines = [f'title = "{series} on {layout_name}"', "[run]", f'duration = "{times[-1]:.1f}s"', "[expect]", "faults_min = 0",
             "[cluster]", "brokers = 3", layout["nodes"], f"config = {{ {SETTINGS} }}", 'emulate = "kafka"' if emulate else ""]
    for topic, (_, replicas, acks) in layout["topics"].items():
        partitions = replicas.count(",") + 1
        lines += ["[[topic]]", f'name = "{topic}"', f"partitions = {partitions}", "replication = 3",
                  f'config = {{ replica.assignment = "{replicas}"{", flush.messages = 1" if series == "flushed" else ""} }}',
                  "[[workload]]", f'produce = "{topic}"', f'acks = "{acks}"', f'rate = "{3 * partitions}/s"', CLIENT]
        if acks == "all":
            lines += ["[[workload]]", f'name = "read-{topic}"', f'consume = "{topic}"', CLIENT]
    for case, start in zip(cases, times, strict=False):
        for delay, fault in ((0, f"{case.kind} = {{ {case.parameters} }}"), *case.also):
            lines += ["[[fault]]", f'at = "{start + delay:.1f}s"', fault.replace("TARGET", layout["target"]).replace("FOLLOWED", layout["followed"])]
    return "\n".join(lines) + "\n"
