"""Scenarios with a [component], and the component searches of `squall fuzz`. components_test.py PROGRAM"""

import itertools
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

PROGRAM = os.path.abspath(sys.argv.pop(1)) if __name__ == "__main__" else ""
# Operations with the start of a result that takes several earlier operations to reach.
DEEP_CASES = {
    "acls": ["authorize mixed", "authorize loading", "create exists", "delete deleted"],
    "connections": ["produce pipelined", "produce rejected", "fetch stalled", "close closed with 2"],
    "controller": ["alter_partition NEW_LEADER_ELECTED", "controlled_shutdown shutting_down", "failover torn", "wait expired"],
    "coordinators": ["disturb truncated", "repeat_markers done", "settle settled"],
    "groups": ["commit STALE_MEMBER_EPOCH", "heartbeat FENCED_MEMBER_EPOCH", "join UNRELEASED_INSTANCE_ID", "failover Reconciling"],
    "leader": ["fetch proposes", "check_isr proposes", "wait retries", "respond committed"],
    "lifecycle": ["wait registered_directories", "shut_down stopped", "shut_down timed_out"],
    "log": ["clean_all removed_markers", "clean removed_aborted", "clean recovered", "apply_retention expired", "restart recovered_shorter",
            "move moved", "damage repaired", "copy_to_follower copied_cleaned"],
    "logins": ["login again; authenticated", "login timed_out", "request expired", "connect_tls OPS/AL"],
    "mirror": ["report failed", "report stale"],
    "producers": ["retry duplicate", "marker TRANSACTION_COORDINATOR_FENCED", "expire expired", "truncate truncated"],
    "quorum": ["run download", "run candidate", "run elected", "heal wiped", "run changed_voters", "remove_voter changed_voters",
               "run truncated", "run installed_snapshot"],
    "quotas": ["use throttled", "use withheld", "use exempt", "accept delayed"],
    "replicas": ["fetch redirected", "produce waited; NONE", "list_offsets OFFSET_NOT_AVAILABLE", "elect unclean"],
    "tier": ["fetch remote", "list_offsets remote", "retry remote", "elect unclean"],
    "tools": ["abort_uploads aborted", "format ignored", "format recovered", "put unknown_outcome"],
    "transactions": ["add held", "failover resumed", "failover lost", "wait timed_out", "wait expired"],
    "zookeeper": ["reassign predicted", "delete busy", "alter_isr dual_write", "migrate rolled_back"],
}
# Parts of the results of `overlap` operations.
OVERLAP_CASES = {
    "replicas": {"crashed", "lost_power", "reopened_shorter", "truncated", "deposed_leader_appended", "under_min_isr", "shrank", "expanded",
                 "alter_partition lose_request", "alter_partition lose_response", "alter_partition delay_request", "alter_partition delay_response",
                 "FENCED_LEADER_EPOCH", "INVALID_UPDATE_VERSION", "INELIGIBLE_REPLICA", "NEW_LEADER_ELECTED"},
    "zookeeper": {"pause", "kill", "disconnect", "misdirect", "write_isr"},
}


class ComponentsTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def squall(self, code, *arguments):
        run = subprocess.run([PROGRAM, *arguments], cwd=self.folder, capture_output=True, text=True, timeout=600, check=False)
        self.assertEqual(run.returncode, code, (run.stdout + run.stderr)[-2000:])
        return run

    def report(self, *arguments):
        return json.loads(self.squall(0, *arguments, "--json").stdout)

    def write(self, keys):
        (self.folder / "s.toml").write_text(f"title = 't'\n[component]\n{keys}\n")
        return "s.toml"

    def runs_by_group(self, *options):
        return {one["scenario"]: one["runs"] for one in self.report("fuzz", *options)["impact_by_scenario"]}

    def test_generated_sequences_pass_and_reach_deep_cases(self):
        for name, cases in DEEP_CASES.items():
            output = self.squall(0, "run", self.write(f"name = '{name}'"), "--seeds", "1..30", "--verbose", "--json").stdout
            steps = [step for line in output.splitlines() for step in json.loads(line)["component"]["steps"]]
            seen = {f"{step['operation'].split()[0]} {step['result']}" for step in steps}
            self.assertEqual([case for case in cases if not any(one.startswith(case) for one in seen)], [], name)
            parts = {part for step in steps if step["operation"].startswith("overlap") for part in step["result"].split("; ")}
            self.assertEqual(OVERLAP_CASES.get(name, set()) - parts, set(), name)

    def test_replication_passes_on_the_seeds_of_this_test_run(self):
        count = 3000 if os.environ.get("SQUALL_TEST_FULL") else 100
        first = count * int(os.environ.get("SQUALL_TEST_SEED", "1"))
        # Under sanitizers, one command for all seeds would exceed its time limit.
        for start in range(first, first + count, 100):
            self.squall(0, "fuzz", "--focus", "component:replicas", "--seeds", f"{start}..{start + 99}")

    def test_a_log_survives_a_stop_at_every_disk_call_of_a_cleaning_pass_and_another_in_its_recovery(self):
        history = ["append records=3", "append_in_transaction key=1 records=2", "append_in_transaction producer=2 codec=snappy",
                   "end_transaction abort=true", "roll", "become_leader", "append key=2 first_record=tombstone", "end_transaction producer=2",
                   "append batches=3 key=3", "append_in_transaction key=4", "end_transaction abort=true", "roll", "flush", "wait ms=100"]
        checks = ["restart how=power_cut", "read_all", "scrub", "copy_to_follower", "damage verify=true"]
        for call in itertools.count():
            results = []
            for stop in ("crash", "power_cut"):
                stops = [f"interrupt_recovery how=power_cut stop_after={call % 13}", f"clean stop={stop} stop_after={call}"]
                scenario = self.write(f"name = 'log'\nsettings = 'keys=5 segment_bytes_x100=20'\noperations = {history + stops + checks}")
                output = self.squall(0, "run", scenario, "--seeds", "1..2", "--verbose", "--json").stdout
                results += [json.loads(line)["component"]["steps"][len(history) + 1]["result"] for line in output.splitlines()]
            if not any("recovered" in result for result in results):
                break
        self.assertGreater(call, 20)
        self.assertIn("removed_aborted; removed_replaced", results[0])

    def test_a_background_pass_overlaps_later_operations(self):
        operations = ["append batches=4", "roll", "wait ms=100", "start_cleaner", "append", "commit", "append", "apply_retention"]
        steps = self.report("run", self.write(f"name = 'log'\noperations = {operations}"), "--verbose")["component"]["steps"]
        self.assertIn("removed_replaced", steps[-1]["result"])

    def test_listed_operations_and_a_bundle_repeat_the_generated_run(self):
        for name in DEEP_CASES:
            generated = self.report("run", self.write(f"name = '{name}'"), "--seed", "7", "--bundle", "b.json")
            self.assertNotIn("impact", generated)
            (self.folder / "shown.toml").write_text(self.squall(0, "fuzz", "--focus", f"component:{name}", "--show", "7").stdout)
            self.assertEqual(self.report("run", "shown.toml")["trace"], generated["trace"], name)
            self.assertEqual(self.report("replay", "b.json")["replay"]["trace"], "matches", name)

    def test_a_focus_runs_each_seed_of_its_shard_in_each_component_and_resumes(self):
        options = ["--focus", "components", "--seeds", "1..5", "--shard", "2/2", "--results", "r.db", "--verify", "100%"]
        self.assertEqual(self.runs_by_group(*options), {f"fuzz:component:{name}": 2 for name in DEEP_CASES})
        self.assertEqual(self.report("fuzz", *options)["known"], 2 * len(DEEP_CASES))

    def test_components_get_a_part_of_a_budget(self):
        options = ["--budget", "1h", "--seeds", "1..4", "--jobs", "1", "--without", "corpus"]
        mixed, clusters = self.runs_by_group(*options), self.runs_by_group(*options, "--no-components")
        self.assertEqual(self.runs_by_group(*options, "--without", "components"), clusters)
        self.assertEqual({name: runs for name, runs in mixed.items() if "component" not in name}, clusters)
        self.assertGreaterEqual(min(mixed[f"fuzz:component:{name}"] for name in DEEP_CASES), 1)

    def test_the_summary_counts_skipped_operations(self):
        scenario = self.write("name = 'quorum'\noperations = ['heal', 'crash node=1 stay_down=true', 'stall_disk node=1']")
        self.assertIn("in 3 operations (1 skipped)", self.squall(0, "run", scenario).stdout)

    def test_bad_input_names_its_place_and_the_remedy(self):
        for keys, message in [
            ("name = 'lgo'", r":3:8: component.name: unknown component.*log"),
            ("name = 'log'\nsettings = 'x=1'", r":4:12: component.settings: unknown parameter \"x\"; valid: "),
            ("name = 'log'\noperations = ['roll',\n'rol']", r":5:1: component.operations\[2\]: unknown operation.*roll"),
            ("name = 'log'\noperations = ['append records=-1']", r"write records=1\.\."),
            ("name = 'log'\noperations = ['append records=1 records=2']", "set twice"),
            ("name = 'log'\noperations = []", "one or more strings"),
            (f"name = 'log'\noperations = {['roll'] * 2001}", "limit of 2000"),
            ("name = 'log'\n[[topic]]\nname = 't'", "topic: .*no cluster"),
            ("name = 'log'\n[run]\nduration = '1s'", "run.duration: .*no cluster"),
        ]:
            self.assertRegex(self.squall(2, "run", self.write(keys)).stderr, message)

    def test_commands_and_options_that_need_a_cluster_are_rejected(self):
        file = self.write("name = 'log'")
        for arguments, remedy in [(["run", file, "--page", "p.html"], "--verbose"), (["run", file, "--target", "squall"], "remove --target"),
                                  (["serve", file], "use `squall run`"), (["test", file, "--", "true"], "use `squall run`")]:
            self.assertIn(remedy, self.squall(2, *arguments).stderr)


if __name__ == "__main__":
    unittest.main()
