// Written by tools/checks/fuzz_coverage.py --distil.
""
