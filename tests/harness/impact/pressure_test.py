"""Harm that the load causes: memory, machine limits, fleets, and the search for a limit. pressure_test.py SQUALL"""

import json
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import unittest

SQUALL = str(pathlib.Path(sys.argv.pop(1)).resolve())
SMALL_CLEANER = "config.log.cleaner.dedupe.buffer.size = 2000000"
LEAK = 'produce = "t", rate = "1000/s", churn = "1000/s", clients = 4, record_size = 40'


def scenario(cluster, workload, more="", *, duration="10s", topic="partitions = 2"):
    return (f'title = "t"\ncluster = {{ {cluster} }}\ntopic = [{{ name = "t", {topic} }}]\nworkload = [{{ {workload} }}]\n'
            f'run.duration = "{duration}"\n{more}\n')


def recovery(report):
    found = report["answer"]["recovery"]
    return found and (found["state"], found["loop"])


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def squall(self, source, *arguments, code=0):
        (self.folder / "s.toml").write_text(source)
        done = subprocess.run([SQUALL, arguments[0], "s.toml", *arguments[1:]], cwd=self.folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout[:1500] + done.stderr)
        return json.loads(done.stdout) if "--json" in arguments else done.stdout + done.stderr

    def impact(self, source, *arguments):
        return self.squall(source, "run", "--json", *arguments)["impact"]


class Memory(Case):
    def test_the_heap_holds_what_the_load_creates(self):
        impact = self.impact(scenario('heap = "1GB"', LEAK, duration="5s"), "--verify")
        (memory,) = impact["memory"]
        self.assertAlmostEqual(memory["holders"]["producer ids"] / 280, impact["producer_ids"], delta=100)
        self.assertEqual((memory["holders"]["replicas"], memory["exits"]), (2 * 17_000, 0))
        self.assertNotIn("memory", self.impact(scenario("brokers = 1", LEAK, duration="1s")))

    def test_a_leak_ends_in_a_crash_loop_unless_the_ids_expire(self):
        cluster = f'heap = "42MiB", {SMALL_CLEANER}'
        report = self.squall(scenario(cluster, LEAK, duration="60s"), "run", "--json", code=1)
        (memory,) = report["impact"]["memory"]
        self.assertEqual(recovery(report), ("lasting", "crash-loop"))
        self.assertGreater(min(memory["exits"], memory["full_collections"]), 1)
        self.assertRegex(str(report["answer"]["lines"]), "OutOfMemoryError.*for producer ids")
        self.assertIn("heap-model", str(report["known_differences"]))
        expiry = ", config.producer.id.expiration.ms = 5000, config.producer.id.expiration.check.interval.ms = 1000"
        self.assertEqual(self.impact(scenario(cluster + expiry, LEAK, duration="30s"))["memory"][0]["exits"], 0)

    def test_another_process_gets_the_server_killed_only_beyond_the_memory(self):
        def run(size, duration="20s"):
            fault = f'fault = [{{ at = "2s", memory_hog = {{ bytes = "{size}", for = "3s" }} }}]'
            return self.squall(scenario('heap = "1GB", memory = "4GB"', 'produce = "t", rate = "10/s"', fault, duration=duration), "run", "--json")

        self.assertIsNone(recovery(run("3GB")))
        killed = run("3.9GB")
        self.assertGreater(killed["impact"]["memory"][0]["exits"], 1)
        self.assertEqual((recovery(killed)[0], killed["answer"]["recovery"]["trigger_ended_s"] // 1), ("recovered", 5))
        self.assertEqual(recovery(run("3.9GB", "8s"))[0], "unknown")

    def test_a_connection_with_tls_has_buffers(self):
        def held(more):
            source = scenario('brokers = 1, controllers = 1, heap = "1GB"', 'produce = "t", rate = "100/s", clients = 50', more, duration="3s")
            return self.impact(source)["memory"][0]["holders"]["connections"]

        self.assertGreater(held('security.protocol = "SASL_SSL"'), 30 * held('security.protocol = "SASL_PLAINTEXT"'))

    def test_a_heap_without_room_for_the_cleaner_names_its_buffer(self):
        self.assertRegex(self.squall(scenario('heap = "128MB"', LEAK), "run", code=2),
                         "never came up: .*heap of 128MB, with 134MB for the log cleaner's buffer.*raise that limit")

    def test_too_many_segments_exceed_the_mappings(self):
        source = scenario("vm.max_map_count = 20", 'produce = "t", rate = "10/s"', topic="config.segment.ms = 500")
        self.assertIn("exceed vm.max_map_count = 20", self.squall(source, "run", code=1))

    def test_a_limit_of_memory_alone_has_kafkas_default_heap(self):
        source = scenario('memory = "2GB", config.log.cleaner.dedupe.buffer.size = 1031500000', LEAK)
        self.assertIn("ran out of its heap of 1.07GB", self.squall(source, "run", code=1))

    def test_a_cleaner_thread_has_at_most_2_gib(self):
        (memory,) = self.impact(scenario(f'heap = "8GB", config.log.cleaner.dedupe.buffer.size = {2**63 - 1}', LEAK, duration="1s"))["memory"]
        self.assertEqual(memory["holders"]["the log cleaner's buffer"], 2**31 - 1)

    def test_a_bound_names_what_fills_the_heap(self):
        source = scenario(f'heap = "64MB", {SMALL_CLEANER}', LEAK, 'expect.heap_max = "53%"')
        self.assertRegex(self.squall(source, "run", code=1), "(?s)FAILED: heap_max.*for producer ids")
        self.squall(source, "run", "--set", "expect.heap_max=56%")

    def test_a_bound_needs_a_heap(self):
        self.assertIn("add cluster.heap", self.squall(scenario("brokers = 1", LEAK, 'expect.heap_max = "50%"'), "run", code=2))


class Machine(Case):
    def test_a_quota_slows_the_processor_in_proportion(self):
        def busy(keys):
            source = scenario(f'hardware = "kafka-jvm", costs.request = "1ms", {keys}', 'produce = "t", rate = "100/s", linger = "0s"', duration="12s")
            return self.impact(source)["cpu_busy_ratio"]

        one = busy("cores = 1")
        self.assertAlmostEqual(busy("cores = 4") / one, 0.25, delta=0.03)
        self.assertAlmostEqual(busy("cores = 4, cpu_quota = 0.5") / one, 2, delta=0.2)

    def test_a_quota_adds_no_cores_and_more_is_not_slower(self):
        def busy(hardware, quota):
            source = scenario(f'hardware = "{hardware}", costs.request = "1ms"', 'produce = "t", rate = "100/s", linger = "0s"', duration="12s")
            return self.impact(source, *(["--set", f"cpu_quota={quota}"] if quota else []))["cpu_busy_ratio"]

        self.assertEqual(busy("nvme-10g", 1.1), busy("nvme-10g", None))
        self.assertEqual(busy("kafka-jvm", 64), busy("kafka-jvm", None))

    def test_a_quota_adds_no_cores_to_the_collector(self):
        source = scenario(f'heap = "40MB", {SMALL_CLEANER}', LEAK, duration="5s")
        usual, large, small = (self.impact(source, *more)["memory"][0]["longest_collection_s"] for more in ([], ["--set=cpu_quota=64"], ["--set=cpu_quota=1"]))
        self.assertEqual(large, usual)
        self.assertGreater(small, usual)

    def test_an_instance_type_has_its_network(self):
        impact = self.impact(scenario('instance = "m5.large"', 'produce = "t", rate = "10MB/s", record_size = "100KB"', duration="12s"))
        self.assertAlmostEqual(impact["network_bytes_per_second"] / impact["network_busy_ratio"], 750e6 / 8, delta=5e6)

    def test_a_start_takes_its_time(self):
        def run(keys):
            return self.squall(scenario(keys, 'produce = "t", rate = "20/s"', 'fault = [{ at = "2s", crash = { for = "1s" } }]'), "run", "--json")

        quick, slow = run("brokers = 1"), run('start_time = "40s"')
        self.assertAlmostEqual(slow["impact"]["outage_s"] - quick["impact"]["outage_s"], 40, delta=1.5)
        self.assertRegex(self.squall(scenario('start_time = "40s"', 'produce = "t", rate = "1/s"', 'fault = [{ at = "2s", crash = { for = "1s" } }]'), "run"),
                         "40s of it in its start_time")
        self.assertEqual(["start-time" in str(one["known_differences"]) for one in (quick, slow)], [True, False])

    def test_a_slow_start_fails_neither_a_quiet_check_nor_a_step(self):
        cluster, topic = 'brokers = 3, controllers = 1, start_time = "5m"', "replication = 3"
        for fault, duration in ('crash = { node = "broker-1", for = "1s" }', "8m"), ("rolling_restart = {}", "10s"):
            with self.subTest(fault):
                source = scenario(cluster, 'produce = "t", rate = "2/s"', f'fault = [{{ at = "2s", {fault} }}]', duration=duration, topic=topic)
                self.assertEqual(self.impact(source)["records_lost"], 0)

    def test_connections_exceed_the_open_files(self):
        source = scenario("open_files = 64", 'produce = "t", rate = "100/s", clients = 50, stop = "5s", max_block = "2s"')
        self.assertIn("ran out of file descriptors", self.squall(source, "run"))

    def test_a_cluster_that_stays_at_its_limit_of_open_files_names_it(self):
        load = 'produce = "t", rate = "10/s" }, { name = "many", produce = "t", rate = "400/s", clients = 400, start = "5s"'
        text = self.squall(scenario("open_files = 300", load, duration="30s"), "run", code=1)
        self.assertRegex(text, r"likely cause broker-1 had reached its limit of open files.*\n.*they were used by many 9\d%")

    def test_only_kafka_needs_a_descriptor_for_each_log(self):
        source = scenario("open_files = 128", 'produce = "t", rate = "200/s"', duration="3s", topic="partitions = 200")
        self.assertEqual(self.impact(source)["records_lost"], 0)
        self.assertIn("too many open files", self.squall(source, "run", "--set", "emulate=kafka", code=1))

    def test_an_option_sets_a_key_of_a_table_that_the_file_lacks(self):
        source = scenario("brokers = 1", 'produce = "t", rate = "500KB/s", record_size = "10KB"', duration="12s")
        for key in "network.bandwidth", "cluster.network.bandwidth":
            self.assertAlmostEqual(self.impact(source, "--set", f"{key}=1MB/s")["network_busy_ratio"], 0.5, delta=0.05)


class Fleets(Case):
    FLEET = 'produce = "t", client = "java", rate = "50/s", fleet = 100'

    def test_each_record_has_its_own_producer_id(self):
        impact = self.impact(scenario("brokers = 1", self.FLEET), "--verify")
        self.assertAlmostEqual(impact["records_acked"], 500, delta=10)
        self.assertAlmostEqual(impact["producer_ids"], 500, delta=10)

    def test_callers_pile_up_behind_a_silent_server(self):
        # The topic is on the other brokers, so only the bootstrap reaches it.
        fault = 'fault = [{ at = "2s", partition = { from = "all.clients", to = "broker.3", for = "20s" } }]'
        topic = 'config = { replica.assignment = "1:2" }, replication = 2'
        source = scenario("brokers = 3, controllers = 1", self.FLEET, fault, duration="25s", topic=topic)
        self.assertIn("QUEUE_FULL", str(self.impact(source)["errors"]))
        self.assertEqual(self.impact(source, "--set", "fleet=1000")["records_failed"], 0)

    def test_a_long_listen_backlog_keeps_a_connection_quota_exhausted(self):
        burst = 'produce = "t", client = "java", fleet = 1000, clients = 8, max_block = "1s", rate = "40/s", rate_changes = [{ at = "5s", to = "300/s" }, { at = "10s", to = "40/s" }]'
        source = scenario('emulate = "kafka", config.max.connection.creation.rate = 100', burst, duration="40s")
        self.assertEqual(recovery(self.squall(source, "run", "--json"))[0], "recovered")
        report = self.squall(source, "run", "--json", "--set", "socket.listen.backlog.size=4096", code=1)
        self.assertEqual((recovery(report), report["findings"][0]["check"]), (("lasting", "connection-storm"), "stays_available"))
        self.assertIn("the load exceeded the connection quota of broker-1", str(report["answer"]["lines"]))

    def test_a_crash_of_their_machine_ends_all_callers(self):
        fault = 'fault = [{ at = "2s", pause = { for = "3s" } }, { at = "3s", kill_client = { node = "any.client", for = "1s" } }]'
        self.assertEqual(self.impact(scenario("brokers = 1", self.FLEET, fault))["records_lost"], 0)


class Recovery(Case):
    def test_a_burst_ends_and_the_backlog_drains(self):
        burst = 'produce = "t", rate = "300KB/s", record_size = "10KB", rate_changes = [{ at = "2s", to = "3MB/s" }, { at = "7s", to = "300KB/s" }]'
        found = self.squall(scenario('network.bandwidth = "1MB/s"', burst, duration="40s"), "run", "--json")["answer"]["recovery"]
        self.assertEqual((found["state"], found["loop"]), ("recovered", None))
        self.assertAlmostEqual(found["harm_ended_s"], 7 + 5 * (3 - 1) / (1 - 0.3), delta=2)

    def test_one_short_harm_at_the_end_has_not_lasted(self):
        burst = 'produce = "t", rate = "300KB/s", record_size = "10KB", rate_changes = [{ at = "28s", to = "2MB/s" }]'
        self.assertEqual(recovery(self.squall(scenario('network.bandwidth = "1MB/s"', burst, duration="30s"), "run", "--json")), ("unknown", None))

    def test_one_short_wait_before_the_end_is_no_overload(self):
        burst = 'produce = "t", rate = "300KB/s", record_size = "10KB", rate_changes = [{ at = "21s", to = "1.8MB/s" }, { at = "22s", to = "300KB/s" }]'
        found = self.squall(scenario('network.bandwidth = "1MB/s"', burst, duration="30s"), "run", "--json")["answer"]["recovery"]
        self.assertFalse(found["ends_overloaded"])

    def test_a_scripted_pause_is_a_trigger_whatever_its_name(self):
        fault = 'fault = [{ name = "garbage-collection", at = "2s", every = "15s", pause = { node = "broker-1", for = "11s" } }]'
        source = scenario("brokers = 3, controllers = 1", 'produce = "t", rate = "10/s"', fault, duration="60s", topic="partitions = 3, replication = 3")
        self.assertIsNone(recovery(self.squall(source, "run", "--json"))[1])


class Loops(Case):
    """Each example names its control and its remedy in comments."""

    def check(self, name, code, state, loop):
        source = (pathlib.Path(__file__).resolve().parents[3] / f"examples/pressure/{name}.toml").read_text()
        report = self.squall(source, "run", "--json", code=code)
        self.assertEqual(recovery(report), (state, loop))
        for label in "Control", "Remedy":
            with self.subTest(label):
                other = self.squall(source, "run", "--json", *shlex.split(re.search(f"# {label}: (.*)", source)[1]))
                self.assertIsNone((recovery(other) or (None, None))[1])
                outage = "read_outage_s" if loop == "page-cache" else "outage_s"
                self.assertLess(other["impact"][outage], report["impact"][outage] / 2)
        return report

    def test_collections_expire_sessions(self):
        self.check("gc_spiral", 0, "recovered", "gc-spiral")

    def test_each_new_controller_loses_its_session(self):
        self.check("controller_storm", 1, "lasting", "controller-storm")

    def test_topic_churn_saturates_the_controller(self):
        report = self.check("topic_churn", 0, "lasting", "controller-saturation")
        self.assertEqual(report["answer"]["cause"]["kind"], "overload")

    def test_a_crash_spreads(self):
        report = self.check("spreading_crash", 0, "lasting", "spreading-crash")
        self.assertEqual(sum(one["exits"] > 0 for one in report["impact"]["memory"]), 3)
        self.assertRegex(str(report["answer"]["lines"]), r"; \d+ more long collections or exits followed")

    def test_retries_keep_a_broker_overloaded(self):
        report = self.check("connection_storm", 1, "lasting", "connection-storm")
        self.assertIn("the processor of broker-1 was used by produce events", str(report["answer"]["lines"]))

    def test_lagging_consumers_evict_the_page_cache(self):
        self.check("page_cache", 1, "lasting", "page-cache")


class Applications(Case):
    def run_program(self, command, memory, code):
        source = (f'title = "t"\ntopic = [{{ name = "t" }}]\nrun.duration = "5s"\nexpect.requests_min = 0\n[[application]]\nname = "app"\n'
                  f'command = {json.dumps(command)}\nmemory = "{memory}"\nready.output = "ready"\n')
        return self.squall(source, "run", "--json", code=code)

    def test_a_program_is_killed_only_beyond_its_limit(self):
        # The child shares its parent's pages, and each alone stays below the lower limit.
        program = ("import os, time\nshared = b'x' * (40 << 20)\nos.fork()\nprint('ready', open('/sys/fs/cgroup/memory.max').read())\n"
                   "time.sleep(1)\nown = b'y' * (20 << 20)\ntime.sleep(999)")
        fits = self.run_program([sys.executable, "-c", program], "110MiB", 0)
        (start,) = fits["applications"]["replicas"][0]["starts"]
        self.assertAlmostEqual(start["peak_memory_bytes"] / 2**20, 85, delta=6)
        killed = self.run_program([sys.executable, "-c", program], "75MiB", 1)
        self.assertEqual(killed["findings"][0]["code"], "out_of_memory")
        self.assertRegex(killed["findings"][0]["what"], f"killed 1.\\ds after its start, for exceeding its memory limit of 75MiB(.|\\n)*ready {75 << 20}")


class FalseHarms(Case):
    def test_an_error_that_retries_overcame_is_not_that_of_the_failed_sends(self):
        load = 'produce = "t", rate = "2000/s", clients = 10 }, { name = "large", produce = "t", record_size = "200KB", records = 1, start = "4s"'
        fault = 'fault = [{ at = "1s", crash = { for = "300ms" } }]'
        source = scenario("brokers = 1", load, fault, duration="5s", topic="partitions = 2, config.max.message.bytes = 100000")
        report = self.squall(source, "run", "--json")
        self.assertNotEqual(report["impact"]["errors"][0]["name"], "MESSAGE_TOO_LARGE")
        self.assertIn("the most frequent error was MESSAGE_TOO_LARGE", str(report["answer"]["lines"]))
        self.assertEqual(report["answer"]["cause"]["kind"], "large-records")

    def test_a_preloaded_cluster_starts_without_an_outage(self):
        source = scenario('brokers = 3, controllers = 3, emulate = "kafka"', 'produce = "t", client = "java", rate = "100/s", keys = "uniform(1, 1000)"',
                          duration="3s", topic='partitions = 6, replication = 3, preload = "10MB"')
        self.assertLess(self.impact(source)["produce_latency"]["max_s"], 0.2)

    def test_scaling_keeps_the_load_of_a_processor(self):
        source = scenario('brokers = 2, controllers = 1, emulate = "kafka", costs.record = "100us"',
                          'produce = "t", client = "librdkafka", rate = "14000/s", acks = 1, clients = 2', duration="12s", topic="partitions = 4, replication = 2")
        self.assertAlmostEqual(self.impact(source, "--set", "run.scale=20")["cpu_busy_ratio"], 0.7, delta=0.05)

    def test_compare_checks_the_memory(self):
        command = f"ulimit -v 4000000; exec {SQUALL} compare --faults controller-crash --partitions 1M --brokers 12 --seeds 1..1"
        done = subprocess.run(["sh", "-c", command], capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual((done.returncode, "of memory" in done.stderr), (2, True), done.stderr)


class Limits(Case):
    LINK = scenario('network.bandwidth = "1MB/s"', 'produce = "t", rate = "100KB/s", record_size = "10KB"', 'expect.latency_p99_max = "< 1s"', duration="30s")

    def limit(self, source, *arguments, code=0):
        return self.squall(source, "sweep", "--seeds", "1..2", "--limit", *arguments, code=code)

    def test_the_limit_of_a_link_is_its_bandwidth(self):
        found = self.limit(self.LINK, "rate=500KB/s..4MB/s", "--json")
        self.assertAlmostEqual(float(found["passes_at"].removesuffix("KB/s")), 1000, delta=100)
        self.assertEqual(found["answer"]["cause"]["kind"], "overload")
        replayed = subprocess.run(found["replay"] + " --json", shell=True, cwd=self.folder, capture_output=True, check=False)
        self.assertEqual(json.loads(replayed.stdout)["answer"], found["answer"])

    def test_a_range_can_fall_and_a_margin_can_be_required(self):
        search = "cluster.network.bandwidth=200KB/s..50KB/s", "--margin"
        self.assertRegex(self.limit(self.LINK, *search, "40%"), r"(?s)passes down to .*#### .*passed: the margin from 200KB/s is [45]\d%")
        self.assertIn("60% is required", self.limit(self.LINK, *search, "60%", code=1))

    def test_the_required_margin_is_tried_itself(self):
        source = scenario("brokers = 1", 'produce = "t", rate = "2000/s", churn = "2000/s", records = 1000', "expect.producer_ids_max = 1400", duration="2s")
        found = self.limit(source, "records=1000..2000", "--json")
        self.assertGreater(int(found["fails_at"]), int(found["passes_at"]) + 1)
        self.assertEqual(self.limit(source, "records=1000..2000", "--json", "--margin", f"{(int(found['passes_at']) - 999.5) / 10}%")["passes_at"],
                         str(int(found["passes_at"]) + 1))

    def test_a_load_that_was_not_sent_does_not_pass(self):
        source = scenario('network.bandwidth = "1MB/s"', 'produce = "t", rate = "100KB/s", record_size = "10KB", buffer_size = "1MB"', duration="30s")
        found = self.limit(source, "rate=500KB/s..4MB/s", "--json")
        self.assertAlmostEqual(float(found["passes_at"].removesuffix("KB/s")), 1000, delta=150)
        self.assertEqual(found["points"][-1]["check"], "unsent load")

    def test_a_cluster_that_cannot_start_is_beyond_the_limit(self):
        found = self.limit(scenario('heap = "1GB"', 'produce = "t", rate = "10/s"', duration="1s"), "heap=1GB..40MB", "--json")
        self.assertAlmostEqual(float(found["passes_at"].removesuffix("MB")), 168, delta=6)
        self.assertIn("never came up", str(found["answer"]))

    def test_a_fault_does_not_hide_an_overload(self):
        source = scenario('brokers = 3, controllers = 1, network.bandwidth = "1MB/s"', 'produce = "t", rate = "100KB/s", record_size = "10KB", buffer_size = "1MB"',
                          'fault = [{ at = "2s", crash = { node = "broker-1", for = "12s" } }]', duration="60s", topic="partitions = 3, replication = 3")
        found = self.limit(source, "rate=100KB/s..4MB/s", "--json")
        self.assertTrue(300 < float(found["passes_at"].removesuffix("KB/s")) < 1000)
        self.assertTrue(found["answer"]["recovery"]["ends_overloaded"])

    def test_an_overload_fails_without_a_bound_however_short_the_run(self):
        for duration, reason in ("8s", "overloaded at the end"), ("30s", "not recovered"):
            source = scenario('network.bandwidth = "1MB/s"', 'produce = "t", rate = "100KB/s", record_size = "10KB", buffer_size = "64MB"', duration=duration)
            self.assertEqual(self.limit(source, "rate=500KB/s..1500KB/s", "--json")["points"][-1]["check"], reason)

    def test_a_full_disk_fails_without_a_bound(self):
        source = scenario('disk_size = "1GB"', 'produce = "t", rate = "1MB/s", record_size = "50KB"', duration="40s")
        found = self.limit(source, "disk_size=200MB..20MB", "--json")
        self.assertAlmostEqual(float(found["passes_at"].removesuffix("MB")), 42, delta=4)
        self.assertEqual(found["points"][-1]["check"], "full disk")

    def test_followers_that_fall_behind_fail_without_a_bound(self):
        source = scenario('brokers = 3, controllers = 1, network.bandwidth = "1MB/s"', 'produce = "t", rate = "100KB/s", record_size = "10KB", acks = 1',
                          duration="150s", topic="replication = 3")
        found = self.limit(source, "rate=400KB/s..800KB/s", "--json")
        self.assertAlmostEqual(float(found["passes_at"].removesuffix("KB/s")), 1000 / 2, delta=75)
        self.assertEqual(found["points"][-1]["check"], "replicas fall behind")

    def test_the_ends_of_the_range(self):
        self.assertIn("passes over the whole range, to rate = 110KB/s", self.limit(self.LINK, "rate=100KB/s..110KB/s"))
        self.assertIn("fails at the start of the range", self.limit(self.LINK, "rate=2MB/s..3MB/s", code=1))

    def test_bad_usage_names_the_remedy(self):
        for arguments, message in [(["rate"], "is not KEY=A..B"), (["rate=0..5"], "above 0"), (["rate=1s..2MB"], "same unit"), (["rate=1..1"], "equal ends"),
                                   (["speed=1..2"], "speed"), (["rate=1/s..2/s", "--margin", "3"], "a percentage"),
                                   (["rate=1/s..2/s", "--margin", "300%"], "widen"), (["rate=1/s..2/s", "--vary", "acks=1"], "excludes")]:
            with self.subTest(arguments):
                self.assertIn(message, self.limit(self.LINK, *arguments, code=2))


if __name__ == "__main__":
    unittest.main()
