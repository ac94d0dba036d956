"""librdkafka's own load generator, for the benchmarks that need a real client.

The generator is compiled from the source that Debian's librdkafka-dev installs among its examples.
"""

import pathlib
import re
import subprocess
import sys

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests" / "clients"))

from harness import needs  # noqa: E402

SOURCE = pathlib.Path("/usr/share/doc/librdkafka-dev/examples/rdkafka_performance.c")
# What the example takes from librdkafka's private headers.
PRIVATE_HEADER = """#pragma once
#define _GNU_SOURCE
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>
typedef int64_t rd_ts_t;
#define rd_snprintf snprintf
#define RD_MIN(a, b) ((a) < (b) ? (a) : (b))
#define RD_MAX(a, b) ((a) > (b) ? (a) : (b))
static inline rd_ts_t rd_clock(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (rd_ts_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}
"""


def compile_c(source, program, *options):
    subprocess.run(["cc", "-O2", "-o", program, source, *options], check=True, timeout=120)
    return program


class Generator:
    """`rdkafka_performance`: each call is a run of it, and returns records per second by its own clock."""

    def __init__(self, directory):
        needs(SOURCE, SOURCE.is_file(), "install librdkafka-dev")
        for name in ("src/rd.h", "src/rdtime.h"):  # it includes ../src/rd.h, beside its own directory
            (directory / name).parent.mkdir(exist_ok=True)
            (directory / name).write_text(PRIVATE_HEADER)
        (directory / "examples").mkdir(exist_ok=True)
        self.program = compile_c(SOURCE, directory / "rdkafka_performance", "-w", "-I", directory / "examples", "-I", directory / "src",
                                 "-I", "/usr/include/librdkafka", "-lrdkafka")

    def run(self, pattern, *arguments, seconds=300):
        run = subprocess.run([self.program, *map(str, arguments)], capture_output=True, text=True, timeout=seconds)
        found = re.findall(pattern, run.stdout)
        # It exits with 1, too, if a statistics event waits when the last record has been delivered: what it counted is what counts.
        if run.returncode not in (0, 1) or not found:
            raise SystemExit(f"rdkafka_performance {arguments}: exit code {run.returncode}\n{run.stdout[-1500:]}{run.stderr[-1500:]}")
        return int(found[-1])

    def produce(self, servers, topic, records, size, acks=1, partition=None):
        chosen = [] if partition is None else ["-p", partition]
        return self.run(rf" {records} delivered \(offset \d+, 0 failed\) in \d+ms: (\d+) msgs/s", "-P", "-b", servers, "-t", topic,
                        "-c", records, "-s", size, "-a", acks, "-X", "linger.ms=5", *chosen)

    def fetch(self, servers, topic, partitions, records):
        chosen = [word for partition in range(partitions) for word in ("-p", partition)]
        return self.run(rf"% {records} messages .*consumed in \d+ms: (\d+) msgs/s", "-C", "-b", servers, "-t", topic,
                        *chosen, "-o", "beginning", "-c", records)
