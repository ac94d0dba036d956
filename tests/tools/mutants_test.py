"""Locating the hunks of a mutant by content."""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools/checks"))
from hunks import Source, apply_patch, tokens_of

FLUSH = "void flush() {\n  write_indexes();\n  sync(segment, true);\n  advance();\n}\n"
CLOSE = "void close() {\n  trim();\n  sync(segment, true);\n  release();\n}\n"
HEADER = "diff --git a/log/flush.cc b/log/flush.cc\nindex 1..2 100644\n--- a/log/flush.cc\n+++ b/log/flush.cc\n"
REPLACE = "@@ -1,4 +1,4 @@\n void flush() {\n   write_indexes();\n-  sync(segment, true);\n+  skip();  // mutant\n   advance();\n"
INSERT = "@@\n   write_indexes();\n+  return;\n   sync(segment, true);\n"
MUTATED = FLUSH.replace("sync(segment, true)", "skip()")


def patched(hunks: str, files: dict[str, str]) -> dict[str, list[str]]:
    sources = {name: Source(name, text) for name, text in files.items()}
    return {name: tokens_of(text) for name, text in apply_patch(HEADER + hunks, sources).items()}


class Hunks(unittest.TestCase):
    def test_a_moved_and_reformatted_function_is_found(self) -> None:
        moved = "// sync(segment, true);\nvoid flush() { write_indexes(); sync(segment,  // why\n     true); advance(); }\n"
        self.assertEqual(patched(REPLACE, {"store/sync.cc": moved}), {"store/sync.cc": tokens_of(MUTATED)})

    def test_the_same_line_in_another_function_does_not_match(self) -> None:
        with self.assertRaisesRegex(ValueError, "does not apply"):
            patched(REPLACE, {"log/flush.cc": CLOSE})

    def test_the_context_on_one_side_is_enough(self) -> None:
        text = FLUSH.replace("advance", "publish")
        self.assertEqual(patched(REPLACE, {"a.cc": text}), {"a.cc": tokens_of(MUTATED.replace("advance", "publish"))})

    def test_context_outranks_the_path(self) -> None:
        self.assertEqual(patched(REPLACE, {"log/flush.cc": CLOSE, "a.cc": CLOSE + FLUSH}), {"a.cc": tokens_of(CLOSE + MUTATED)})

    def test_the_path_and_then_the_file_name_break_a_tie(self) -> None:
        files = {"a.cc": FLUSH, "store/flush.cc": FLUSH}
        self.assertEqual(list(patched(REPLACE, files)), ["store/flush.cc"])
        self.assertEqual(list(patched(REPLACE, {**files, "log/flush.cc": FLUSH})), ["log/flush.cc"])

    def test_a_tie_is_an_error_that_lists_the_matches(self) -> None:
        with self.assertRaisesRegex(ValueError, "line 8: is ambiguous: it matches log/flush.cc:3, log/flush.cc:8"):
            patched(REPLACE, {"log/flush.cc": FLUSH + FLUSH})

    def test_changed_code_strings_and_longer_names_do_not_match(self) -> None:
        for text in ("sync(segment, false);", 'log("sync(segment, true);");', "fsync(segment, true);"):
            with self.subTest(text), self.assertRaisesRegex(ValueError, "line 8: does not apply.*log/flush.cc"):
                patched(REPLACE, {"log/flush.cc": FLUSH.replace("sync(segment, true);", text)})

    def test_a_trivial_line_does_not_match_without_its_context(self) -> None:
        with self.assertRaisesRegex(ValueError, "does not apply"):
            patched("@@\n   sync(segment, true);\n-  return;\n", {"log/flush.cc": "void other() { return; }"})

    def test_an_insertion_needs_both_neighbours(self) -> None:
        self.assertEqual(patched(INSERT, {"a.cc": CLOSE + FLUSH}), {"a.cc": tokens_of(CLOSE + FLUSH.replace("sync", "return; sync"))})
        with self.assertRaisesRegex(ValueError, "does not apply"):
            patched(INSERT, {"a.cc": FLUSH.replace("sync", "trim(); sync")})

    def test_hunks_may_end_up_in_different_files(self) -> None:
        result = patched(REPLACE + "@@\n void close() {\n-  trim();\n", {"a.cc": FLUSH, "b.cc": CLOSE})
        self.assertEqual(result, {"a.cc": tokens_of(MUTATED), "b.cc": tokens_of(CLOSE.replace("trim();", ""))})

    def test_overlapping_edits_and_empty_patches_are_errors(self) -> None:
        for hunks, message in ((REPLACE + REPLACE, "overlaps"), ("@@\n+// a comment\n advance();\n", "changes no code")):
            with self.subTest(message), self.assertRaisesRegex(ValueError, message):
                patched(hunks, {"a.cc": FLUSH})


if __name__ == "__main__":
    unittest.main()
