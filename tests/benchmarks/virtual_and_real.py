#!/usr/bin/python3
"""Runs `squall compare --target squall`: the same failovers on real processes and in the simulator.

In ZooKeeper mode the controller is killed, which is also a broker. With KRaft a broker is killed.
"""

import argparse
import os
import pathlib
import subprocess
import sys

TOP = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("SQUALL_BUILD", TOP / "build"))
FAULTS = {"zookeeper": "controller-crash", "kraft": "broker-loss"}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--planes", nargs="+", choices=list(FAULTS), default=list(FAULTS))
    parser.add_argument("--partitions", type=int, nargs="+", default=[1_000, 10_000])
    parser.add_argument("--brokers", type=int, default=3)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--profile", default="squall")
    parser.add_argument("--ensemble", choices=["debian", "squall"], default="squall", help="both run Squall's ZooKeeper server")
    parser.add_argument("--dir", default="/var/tmp", help="for the servers' data")
    options = parser.parse_args()
    if options.ensemble == "debian" and "zookeeper" in options.planes:
        print("note: the target squall runs Squall's ZooKeeper server; `squall compare --target kafka:PATH` runs Apache ZooKeeper", file=sys.stderr)
    for plane in options.planes:
        command = [BUILD / "tools/squall", "compare", "--target", "squall", "--planes", plane, "--faults", FAULTS[plane],
                   "--partitions", ",".join(map(str, options.partitions)), "--brokers", str(options.brokers), "--seeds", f"1..{options.rounds}",
                   "--profile", options.profile, "--shared-cores", str(len(os.sched_getaffinity(0)))]
        if code := subprocess.run(command, env={**os.environ, "TMPDIR": options.dir}, check=False).returncode:
            sys.exit(code)


if __name__ == "__main__":
    main()
