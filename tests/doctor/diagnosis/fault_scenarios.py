"""One small scenario for each fault of the simulator."""

CLUSTER = """title = "One lasting fault"
run = {{ duration = "6m" }}
topic = [{{ name = "orders", partitions = 3, replication = 3, config = {{ {topic} }} }}]
workload = [
  {{ name = "shop", produce = "orders", rate = "6/s", record_size = 1000, request_timeout = "30s", delivery_timeout = "2m" }},
  {{ consume = "orders", group = "billing", request_timeout = "30s" }},
  {workload}
]
fault = [{{ at = "190s", {trigger} {kind} = {{ {parameters} }} }}, {also}]
{tables}
[cluster]
brokers = 3
controllers = 1
hardware = "cloud-ssd"
{cluster}
[cluster.config]
min.insync.replicas = 2
offsets.topic.num.partitions = 1
{config}
"""
NODE = 'node = "broker.2"'
LASTING = 'for = "1h"'
SERVER = f"{NODE}, {LASTING}"
LINKS = 'from = "broker.2", to = "all.nodes"'
REPEATED = {"trigger": 'every = "2s",'}
SYNCED = {"topic": "flush.messages = 1"}
TWO_DISKS = {**SYNCED, "cluster": "disks = 2"}
SCRUBBED = {"topic": "segment.bytes = 65536, flush.messages = 1", "config": "squall.log.scrub.interval.ms = 20000",
            "also": f'{{ at = "230s", drop_cache = {{ {NODE} }} }}'}
TIERED = {"topic": "segment.bytes = 16384, remote.storage.enable = true, local.retention.bytes = 16384", "tables": "[store]"}
READ_BACK = {**TIERED, "workload": '{ consume = "orders", start = "200s", from = "earliest" }'}
LINKED = {"tables": "[link]\n[destination]\nbrokers = 3"}

# The parameters of each fault, and what the cluster needs for it to have an effect.
FAULTS = {
    "pause": (f'{NODE}, for = "5s"', {"trigger": 'every = "23s",'}),
    "crash": (SERVER, {}),
    "power_cut": (SERVER, {}),
    "wipe": (SERVER, {}),
    "lose_broker": (NODE, {}),
    "restart": (f'{NODE}, for = "20s"', {}),
    "rolling_restart": ('for = "10s"', {}),
    "unregister_broker": (NODE, {}),
    "slow_cpu": (f'{SERVER}, factor = "1000x"', {"workload": '{ produce = "orders", rate = "30/s" }'}),
    "fiber_delay": (f'{SERVER}, rate = "50%"', {}),
    "clock_drift": (f"{SERVER}, ppm = 1000", {}),
    "clock_jump": (f'{NODE}, by = "-2h"', {}),
    "fd_limit": (SERVER, {"also": '{ at = "200s", reconnect_storm = {} }'}),
    "short_io": (SERVER, {}),
    "partition": (f"{LINKS}, {LASTING}", {}),
    "clog": (f"{LINKS}, {LASTING}", {}),
    "swizzle": (f'{NODE}, for = "4m"', {}),
    "flapping": (f'{LINKS}, {LASTING}, up = "20s", down = "20s"', {}),
    "latency": (f'{LINKS}, {LASTING}, add = "200ms"', {}),
    "loss": (f'{LINKS}, {LASTING}, rate = "30%"', {}),
    "bandwidth": (f'{SERVER}, limit = "8kB"', {}),
    "idle_close": ('from = "all.clients", to = "all.brokers"', {}),
    "reset": ('from = "all.clients", to = "all.brokers"', REPEATED),
    "forget": (LINKS, {}),
    "dns": (f'{SERVER}, mode = "fail"', {"also": f'{{ at = "200s", reset = {{ {LINKS} }} }}'}),
    "connection_delay": (f'{SERVER}, rate = "50%"', {}),
    "connection_stall": (SERVER, {}),
    "request_error": ('count = 0, error = "NOT_ENOUGH_REPLICAS"', {}),
    "request_delay": (f'node = "all.clients", by = "40s", {LASTING}', {}),
    "response_delay": ('count = 0, by = "2s"', {}),
    "response_drop": ("count = 0", {}),
    "message_hold": ("", {}),
    "disk_stall": (SERVER, SYNCED),
    "disk_hang": (SERVER, TWO_DISKS),
    "disk_slow": (f'{SERVER}, factor = "100x"', SYNCED),
    "disk_limit": (f"{SERVER}, iops = 5", SYNCED),
    "disk_delay": (f'{SERVER}, rate = "50%"', SYNCED),
    "disk_eio": (f"{NODE}, times = 1000", SYNCED),
    "disk_fail_sync": (NODE, TWO_DISKS),
    "disk_full": (SERVER, {}),
    "disk_capacity": (f'{NODE}, bytes = "1500kB"', {}),
    "page_cache": (f'{NODE}, bytes = "1MB"', {}),
    "drop_cache": (NODE, {}),
    "memory_hog": (f'{NODE}, bytes = "1GB", for = "60s"', {}),
    "bit_rot": (f'{NODE}, file = "segment", flips = 5', SCRUBBED),
    "misdirected_write": (f"{NODE}, writes = 20", SCRUBBED),
    "phantom_write": (f"{NODE}, writes = 20", SCRUBBED),
    "lose_file": (NODE, SCRUBBED),
    "expire_certificate": (LASTING, {"tables": '[security]\nprotocol = "SSL"', "also": '{ at = "200s", reconnect_storm = {} }'}),
    "store_outage": (f'mode = "denied", {LASTING}', TIERED),
    "store_throttle": (f'rate = "95%", {LASTING}', TIERED),
    "store_slow": (f'add = "10s", {LASTING}', TIERED),
    "store_unknown": (f'rate = "100%", mode = "lost", {LASTING}', TIERED),
    "store_damage": (f'mode = "missing", objects = 100, {LASTING}', READ_BACK),
    "reconnect_storm": ("", {"trigger": 'every = "500ms",'}),
    "kill_client": (f'node = "client.2", {LASTING}', {}),
    "zombie_producer": (f'node = "client(shop)", {LASTING}', {}),
    "lose_region": ("", LINKED),
}


def scenario(kind: str) -> str:
    parameters, extras = FAULTS[kind]
    defaults = dict.fromkeys(("topic", "workload", "trigger", "also", "tables", "cluster", "config"), "")
    return CLUSTER.format(kind=kind, parameters=parameters, **(defaults | extras))
