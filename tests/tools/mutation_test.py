"""The mutation operators, the sampling, and mutate.py on a small tree."""

import json
import subprocess
import sys
import tempfile
import tomllib
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools/checks"))
import planting
from hunks import Source, apply_patch, tokens_of
from mutation_sample import POOLS, patch_text, sample_order
from mutation_sites import OPERATORS, all_sites

CHECKS = Path(__file__).resolve().parents[2] / "tools/checks"


def sites(text, name="raft/a.cc"):
    return all_sites({name: Source(name, text)})


def mutations(operator, body):
    return [site.mutated for site in sites(f"void Quorum::step() {{\n  {body}\n}}\n") if site.operator == operator]


class Operators(unittest.TestCase):
    def check(self, operator, cases):
        for body, expected in cases.items():
            with self.subTest(body):
                self.assertEqual(mutations(operator, body), expected)

    def test_dropped_guard(self):
        self.check("dropped_guard", {
            "if (a || f(b || c)) return;": ["((a) && false)", "((f(b || c)) && false)"],
            "if (auto done = f(); !done) { undo(); continue; }": ["((!done) && false)"],
            "if (a && b) act();": ["((a) || true)", "((b) || true)"],
            "if (a) act(); if (auto* p = find()) return; if constexpr (x) return;": []})

    def test_off_by_one(self):
        self.check("off_by_one", {
            "if (a.end() < b + 1 && c >= d) act();": ["a.end() <= b + 1", "c > d"],
            "if (x) { act(); }\n  return Offset{0} <= end;": ["Offset{0} < end"],
            'std::vector<int> v = f<int>(a->b << 1, "a < b");  // a < b\n  for (int i = 0; i < n; ++i) act();': []})

    def test_skipped_sync(self):
        self.check("skipped_sync", {
            "if (auto done = (*file)->sync(); !done) fail();": ["decltype((*file)->sync())()"],
            "if (dirty) (void)world.sync_dir(parent(path));": ["decltype(world.sync_dir(parent(path)))()"],
            "use(in_sync(), flushed_end());": []})
        self.assertEqual(sites("void f() { sync_group(); }", "broker/groups/sync.cc"), [])

    def test_stale_epoch(self):
        self.check("stale_epoch", {
            "if (request.epoch < epoch_) return;": ["((request.epoch < epoch_) && false)"],
            "return a.leader_epoch.value() == b;": ["((a.leader_epoch.value() == b) || true)"],
            "if (x) ++state->generation; else epoch_ = e;": ["false ? (void)(++state->generation) : (void)0", "false ? (void)(epoch_ = e) : (void)0"],
            "enter(epoch_ + 1);": ["epoch_ + 0"],
            "const Epoch epoch = f(); send({.epoch = e}); if (epoch.start != end) act();": []})

    def test_a_guard_on_an_epoch_is_listed_once(self):
        self.assertEqual(mutations("dropped_guard", "if (epoch != epoch_) return;"), [])

    def test_assertions_logging_probes_and_other_code_are_left_alone(self):
        for body in ('SQUALL_ASSERT(epoch < b, "x");', 'if (a < b && c) reached<"x">();', "world.emit(name, {{key, a < b}});"):
            self.assertEqual(sites(f"void f() {{ {body} }}"), [], body)
        self.assertEqual(sites("constexpr bool f() { return a < b; }"), [])
        for name in ("broker/config/a.cc", "broker/metrics/a.cc", "harness/a.cc"):
            self.assertEqual(sites("bool f() { return a < b; }", name), [], name)


class Sampling(unittest.TestCase):
    TEXT = "".join(f"void Log::f{i}() {{\n  if (a < b) return;\n  sync();\n  ++epoch;\n}}\n\n" for i in range(30))

    def test_the_pools_share_no_function_and_hold_every_site(self):
        tuning, held_out = (sample_order(sites(self.TEXT), pool, 1) for pool in POOLS)
        self.assertTrue(tuning and held_out)
        self.assertFalse({site.function for site in tuning} & {site.function for site in held_out})
        self.assertEqual(len({site.name() for site in tuning + held_out}), 30 * 4)

    def test_operators_take_turns_in_an_order_that_depends_only_on_seed_and_content(self):
        def names(text, seed):
            return [site.name() for site in sample_order(sites(text), "tuning", seed)]

        self.assertEqual([name.split("-")[0] for name in names(self.TEXT, 1)[:8]], [*OPERATORS] * 2)
        self.assertEqual(names(self.TEXT, 1), names("// moved\n" + self.TEXT.replace("a < b", "a <\n b"), 1))
        self.assertNotEqual(names(self.TEXT, 1), names(self.TEXT, 2))

    def test_a_patch_changes_its_own_site_among_equal_ones(self):
        site = next(site for site in sites(self.TEXT) if (site.function, site.operator) == ("Log::f7", "off_by_one"))
        sources = {site.file: Source(site.file, self.TEXT)}
        patch = patch_text(site, sources)
        self.assertTrue(patch.startswith("Bug: off_by_one in raft/a.cc, Log::f7: `a < b` becomes `a <= b`\n"))
        self.assertEqual(tokens_of(apply_patch(patch, sources)[site.file]), tokens_of(self.TEXT.replace("f7() {\n  if (a <", "f7() { if (a <=")))


class Command(unittest.TestCase):
    # The guard compiles in every form, but `a <= b` does not.
    TEXT = "struct Id { bool operator<(Id) const; };\n" + "".join(
        f"int f{i}(Id a, Id b) {{\n  if (a < b) return {i};\n  return -1;\n}}\n" for i in range(12))

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.sample = self.root / "sample"
        (self.root / "log").mkdir()
        (self.root / "log/ids.cc").write_text(self.TEXT)
        command = "g++ -Wall -Wextra -Werror -std=c++2b -MD -MQ a.o -MF a.d -o a.o -c a.cc"
        (self.root / "compile_commands.json").write_text(json.dumps([{"directory": str(self.root), "command": command, "output": "log/lib.p/a.o"}]))

    def mutate(self, *arguments):
        return subprocess.run([sys.executable, CHECKS / "mutate.py", self.sample, "--root", self.root, "--pool", "tuning", *arguments],
                              capture_output=True, text=True)

    def entries(self):
        return {name: entry for name, entry in tomllib.loads((self.sample / "labels.toml").read_text()).items() if isinstance(entry, dict)}

    def test_a_mutant_that_does_not_compile_is_dropped_with_the_error(self):
        self.assertEqual(self.mutate("--count", "2", "--check", self.root).returncode, 0)
        guard, comparison = self.entries().values()
        self.assertEqual((guard["label"], comparison["label"]), ("", "dropped"))
        self.assertIn("operator<=", comparison["reason"])
        patches = list(self.sample.glob("*.patch"))
        self.assertEqual([patch.stem for patch in patches], list(self.entries())[:1])
        self.assertIn("((a < b) && false)", planting.plant(self.root, patches)["log/ids.cc"])

    def test_extending_keeps_the_labels_and_needs_the_same_seed(self):
        self.mutate("--count", "1", "--no-check")
        labels = self.sample / "labels.toml"
        labels.write_text(labels.read_text().replace('label = ""', 'label = "excluded"'))
        self.mutate("--count", "3", "--no-check")
        self.assertEqual([entry["label"] for entry in self.entries().values()], ["excluded", "", ""])
        self.assertEqual(len(list(self.sample.glob("*.patch"))), 2)
        self.assertIn("with seed 1", self.mutate("--seed", "2", "--no-check").stderr)


if __name__ == "__main__":
    unittest.main()
