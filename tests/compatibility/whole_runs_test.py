"""Every scenario that a release shipped still passes, with its first seed and to its end."""

import shutil
import tempfile
import unittest
from pathlib import Path

from interfaces import RELEASES, run


class ReleasedScenarios(unittest.TestCase):
    def test_each_passes(self):
        seen = set()  # most files are the same in every release
        for release in RELEASES:
            directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
            shutil.unpack_archive(release / "simulator.tar.xz", directory)
            paths = sorted(directory.glob("shipped/*/*.toml"))
            self.assertGreater(len(paths), 200)
            for path in paths:
                if path.read_bytes() in seen:
                    continue
                seen.add(path.read_bytes())
                with self.subTest(release=release.name, scenario=str(path.relative_to(directory))):
                    result = run(directory, "run", path, "--brief")
                    self.assertEqual(result.returncode, 0, result.stdout[-1500:] + result.stderr)


if __name__ == "__main__":
    unittest.main()
