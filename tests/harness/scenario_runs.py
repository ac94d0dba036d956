"""Runs scenario files for the tests of regressions and known failures."""

import json
import re
import subprocess


def note(path, name):
    """Returns the text of the file's comment `# NAME: TEXT`, or None."""
    found = re.search(rf"^# {name}: (.+)$", path.read_text(), re.MULTILINE)
    return found and found[1]


def run(program, path, *options):
    """Returns the JSON result of one run."""
    done = subprocess.run([program, "run", path, "--json", *map(str, options)], capture_output=True, text=True, timeout=3600, check=False)
    if done.returncode not in (0, 1) or not done.stdout:
        raise AssertionError(f"{path}: exit code {done.returncode}\n{done.stderr}{done.stdout[:2000]}")
    return json.loads(done.stdout)


def describe(result):
    return f"seed {result['seed']}: {result['findings'][:1] or result['gates'] or 'passed'}"


def add_file_tests(test_class, paths):
    """Adds a test for each path, which calls the class's `check_file`."""
    paths = list(paths)
    assert paths, f"{test_class.__name__} has no scenario files"
    for path in paths:
        setattr(test_class, f"test_{path.stem}", lambda self, path=path: self.check_file(path))
