"""Disk faults and power cuts reach server programs at their system calls."""

import unittest

from hosted import KAFKA, KAFKA_3, HostedTest

DROP_ALL = 'power_cut = { node = "broker.1", for = "100ms", kept = 0, torn = 0 }'
KEEP_ALL = 'power_cut = { node = "broker.1", for = "100ms", dropped = 0, torn = 0 }'


def one_broker(*faults, cluster="", duration="1500ms"):
    """The topic "safe" syncs each batch, and "lazy" none."""
    return f"""
        title = "Disk faults"
        cluster = {{ brokers = 1{cluster} }}
        topic = [{{ name = "lazy", partitions = 1, config = {{ index.interval.bytes = 100 }} }},
                 {{ name = "safe", partitions = 1, config = {{ flush.messages = 1, index.interval.bytes = 100 }} }}]
        workload = [{{ produce = "lazy", rate = "20/s" }}, {{ produce = "safe", rate = "20/s" }}]
        fault = [{", ".join("{ " + fault + " }" for fault in faults)}]
        run = {{ duration = "{duration}" }}
    """


FAILED_DIRECTORY = one_broker('at = "500ms", disk_eio = { op = "write", times = 1 }', cluster=", disks = 2")
SECOND_DISK_SEED = 2  # the first disk has the metadata log, so its failure ends the process


def lossy_partitions(result):
    return {loss["partition"] for loss in result["impact"]["losses"]}


def slowest_produce(result):
    return result["impact"]["produce_latency"]["max_s"]


class DiskTest(HostedTest):
    def assert_all_had_effect(self, result, count):
        self.assertEqual([fault["effects"] > 0 for fault in result["faults"]], [True] * count, result["faults"])

    def run_and_read_log(self, target, text, *options):
        kept = self.folder / f"kept{len(list(self.folder.iterdir()))}"
        result = self.run_on(target, text, "--keep", kept, *options)
        return result, next(kept.rglob("broker-1/server.log")).read_text()


class Disks(DiskTest):
    def test_the_sync_of_a_new_file_commits_earlier_truncations(self):
        target = self.wrapped("[ -e started ] || (cd data/data1; printf ab | tee early > late; sync early late; truncate -s 1 early\n"
                              'touch new; sync new; sleep 1; truncate -s 1 late; echo CUT) &\nsleep 0.1; touch started; exec $broker "$@"')
        self.run_on(target, one_broker(f'on.log = "CUT", {DROP_ALL}'), "--keep", "kept")
        self.assertEqual([next(self.folder.rglob(name)).read_text() for name in ("early", "late")], ["a", "ab"])

    def test_mapped_pages_are_written_back_only_in_time_and_by_a_working_disk(self):
        store = self.scenario("""import mmap, os
file = os.open("data/data1/mapped", os.O_RDWR | os.O_CREAT)
os.write(file, b"old")
os.fsync(file)
mmap.mmap(file, 0)[:] = b"new"
print("STORED", flush=True)
""", "store.py")
        target = self.wrapped(f'[ -e started ] || (sleep 1; /usr/bin/python3 -IS {store}) &\nsleep 0.1; touch started; exec $broker "$@"')
        cluster = ', vm = { dirty_expire = "200ms", dirty_writeback = "150ms" }'
        for number, (delay, fault, survivor) in enumerate((("500ms", "", "new"), ("400ms", "", "old"),
                                                           ("500ms", 'disk_stall = { for = "1s" }', "old"),
                                                           ("500ms", 'disk_eio = { op = "sync", times = 99 }', "old"))):
            with self.subTest(delay=delay, fault=fault):
                faults = [f'on.log = "STORED", {one}' for one in (f'delay = "{delay}", {DROP_ALL}', fault) if one]
                self.run_on(target, one_broker(*faults, cluster=cluster), "--keep", number)
                self.assertEqual(next(self.folder.glob(f"{number}/**/mapped")).read_text(), survivor)

    def test_power_cut_loses_only_unsynced_records_and_repeats(self):
        result = self.run_on("squall-sim", one_broker(f'at = "1s", {DROP_ALL}'), "--verify")
        self.assertEqual(lossy_partitions(result), {"lazy/0"})

    def test_power_cut_that_keeps_every_write_permits_no_loss(self):
        result = self.run_on("squall-sim", one_broker(f'at = "1s", {KEEP_ALL}'))
        self.assertEqual((lossy_partitions(result), result["counts"]["records_excused"]), (set(), 0))

    def test_power_cut_after_a_crash_still_loses_unsynced_records(self):
        result = self.run_on("squall-sim", one_broker('at = "500ms", crash = { for = "500ms" }', f'at = "700ms", {DROP_ALL}'))
        self.assertEqual(lossy_partitions(result), {"lazy/0"})

    def test_crashes_within_disk_calls_lose_nothing(self):
        text = one_broker('on = { disk = "write", count = 10 }, crash = { for = "100ms" }',
                          'on = { disk = "rename" }, crash = { for = "100ms" }', f'at = "1300ms", {KEEP_ALL}')
        result = self.run_on("squall-sim", text)
        self.assert_all_had_effect(result, 3)
        self.assertEqual(lossy_partitions(result), set())

    def test_slow_disks_delay_acknowledgements(self):
        self.assertLess(slowest_produce(self.run_on("squall-sim", one_broker(duration="500ms"))), 0.05)
        for fault in ("disk_stall = {", "disk_hang = {", "disk_slow = { factor = 2000,", "disk_limit = { iops = 4,",
                      'disk_delay = { rate = "100%", max = "400ms",'):
            with self.subTest(fault):
                result = self.run_on("squall-sim", one_broker(f'at = "100ms", {fault} for = "400ms" }}', duration="500ms"))
                self.assert_all_had_effect(result, 1)
                self.assertGreater(slowest_produce(result), 0.2)

    def test_stall_holds_only_the_threads_that_sync(self):
        result = self.run_on("squall-sim", one_broker('at = "500ms", disk_stall = { for = "2s" }', duration="2s"))
        acknowledged = next(series["points"] for series in result["series"] if series["name"] == "acknowledged")
        self.assertAlmostEqual(acknowledged[1], 20, delta=2)

    def test_errors_reach_the_program(self):
        for fault, message in (('disk_eio = { op = "write", times = 1 }', "input/output error"), ("disk_fail_sync = { syncs = 1 }", "input/output error"),
                               ('disk_full = { for = "300ms" }', "no space"), ('disk_capacity = { bytes = "1KiB" }', "no space")):
            with self.subTest(fault):
                result, log = self.run_and_read_log("squall-sim", one_broker(f'at = "100ms", {fault}', duration="500ms"))
                self.assert_all_had_effect(result, 1)
                self.assertIn(message, log)

    def test_reads_can_be_cold_and_fail(self):
        text = one_broker('at = "200ms", crash = { for = "200ms" }', 'at = "300ms", drop_cache = { node = "broker.1" }',
                          'at = "300ms", disk_eio = { node = "broker.1", op = "read", times = 1 }')
        self.assert_all_had_effect(self.run_on("squall-sim", text), 3)

    def test_disk_size_and_page_cache_apply(self):
        text = one_broker('at = "0s", page_cache = { bytes = "64KiB" }', cluster=', disk_size = "1MiB"', duration="2s")
        result = self.run_on("squall-sim", text.replace("rate =", 'record_size = "16KiB", rate ='))
        self.assert_all_had_effect(result, 1)
        self.assertIn("its disk is full", [entry["text"] for entry in result["timeline"]])

    def test_heal_restarts_a_broker_with_a_failed_directory(self):
        _, log = self.run_and_read_log("squall-sim", FAILED_DIRECTORY, "--seed", SECOND_DISK_SEED)
        self.assertRegex(log, r"(?s)log-dir-failed dir=\S+/data2.*node-stopped.*node-started")

    def test_damage_reaches_the_files_of_a_program(self):
        restart = 'at = "1100ms", crash = { for = "100ms" }'
        self.assertEqual(self.run_on("squall-sim", one_broker(restart))["impact"]["losses"], [])
        rot = 'at = "1s", bit_rot = { file = "segment", field = "records" }'
        self.assertEqual(len(lossy_partitions(self.run_on("squall-sim", one_broker(rot, restart)))), 1)
        # Squall's broker keeps a partition offline until an operator accepts the loss of its only copy.
        lost = self.run_on("squall-sim", one_broker('at = "1s", lose_file = { file = "partition" }', restart), code=1)
        self.assertEqual(lost["findings"][0]["check"], "stays_available")

    def test_a_misdirected_write_is_rejected(self):
        done = self.squall("run", self.scenario(one_broker('at = "1s", misdirected_write = {}')), "--target", "squall-sim", code=2)
        self.assertIn("cannot inject misdirected_write", done.stderr)


class OnKafka(DiskTest):
    def test_stall_and_power_cut_repeat(self):
        text = one_broker('at = "500ms", disk_hang = { for = "1s" }', f'at = "2s", {DROP_ALL}', duration="3s")
        result = self.run_on(KAFKA, text, "--verify")
        self.assert_all_had_effect(result, 2)
        self.assertEqual(lossy_partitions(result), {"lazy/0"})

    def test_heal_restarts_a_broker_with_a_failed_directory(self):
        _, log = self.run_and_read_log(KAFKA, FAILED_DIRECTORY, "--seed", SECOND_DISK_SEED)
        self.assertIn("Input/output error", log)
        self.assertRegex(log, r"(?s)Stopping serving logs in dir \S+/data2.*Kafka Server started")

    def test_full_disk(self):
        result, log = self.run_and_read_log(KAFKA, one_broker('at = "1s", disk_full = { for = "300ms" }'))
        self.assertIn("No space left on device", log)
        self.assertEqual(lossy_partitions(result), set())

    def test_mapped_pages_survive_by_sync_or_by_weight(self):
        for cut, survivors in ((DROP_ALL, {"safe-0"}), (KEEP_ALL, {"lazy-0", "safe-0"})):
            with self.subTest(cut):
                # The run ends before Kafka can rebuild its indexes.
                text = one_broker(f'at = "1s", {cut.replace("100ms", "9s")}', duration="9s")
                kept = self.folder / str(len(survivors))
                self.squall("run", self.scenario(text), "--target", KAFKA, "--keep", kept, "--until", "4s")
                with_entries = {index.parent.name for index in kept.rglob("*.index") if any(index.read_bytes()[:8])}
                self.assertEqual(with_entries & {"lazy-0", "safe-0"}, survivors)

    def test_mapped_pages_are_written_back(self):
        text = one_broker(f'at = "37s", {DROP_ALL.replace("100ms", "9s")}', duration="41s").replace("20/s", "2/s")
        self.squall("run", self.scenario(text), "--target", KAFKA, "--keep", "kept", "--until", "40s")
        (index,) = self.folder.rglob("lazy-0/*.index")
        self.assertTrue(any(index.read_bytes()[:8]))

    def test_zookeeper_needs_the_write_back_of_its_first_snapshot(self):
        cut = DROP_ALL.replace("broker.1", "all.zookeepers")
        early = self.scenario(one_broker(f'at = "200ms", {cut}', cluster=", ensemble = 1"))
        self.assertIn("No snapshot found", self.squall("run", early, "--target", KAFKA_3, "--until", "1500ms", "--details").stdout)
        late = one_broker(f'at = "40s", {cut}', cluster=", ensemble = 1", duration="41s").replace("20/s", "1/s")
        self.assert_all_had_effect(self.run_on(KAFKA_3, late), 1)


if __name__ == "__main__":
    unittest.main()
