// `squall sweep`: many runs, on all cores.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace squall::tools {

struct SweepArguments {
  std::vector<std::string> scenarios;     // folders, files, names; none: all shipped ones
  std::string seeds;                      // "A..B"; else each scenario's own
  std::uint64_t jobs = 0;                 // processes at a time; 0: one a core
  std::string shard;                      // "i/n"
  std::string budget;                     // of real time
  std::string cpu_budget;                 // of the CPU time of all processes
  std::optional<std::uint64_t> failures;  // stop after so many; 0: never. Default 1; with `vary` 0, and counted per variant
  std::string verify = "0%";              // so many of the runs are made twice and compared
  bool explore = false;                   // spends the budget where new coverage appears
  std::string reach = "0%";               // of all marked places, or the sweep fails
  std::string label;                      // of this program
  std::string results;                    // the database; what is in it already is not run again
  bool timelines = false;                 // of every run
  bool faults = false;                    // tells what each kind of fault struck
  std::string junit;                      // a file
  std::string out;                        // the folder for the files of failed runs; empty: next to `results`
  std::vector<std::string> vary;          // each "KEY=a,b,c"
  std::string limit;                      // "KEY=A..B"
  std::string margin;                     // that `limit` must find
  std::string target;                     // the value of --target
  std::string keep;                       // a directory for the logs and data of a real target
  std::string time;                       // of applications
  std::string date;
  std::string against;              // the baseline of a differential run, as a value of --target
  std::uint64_t against_seeds = 7;  // runs on the baseline for each run on the target
  bool json = false;
  std::string command = "squall";
};

// 0 all held; 1 a run failed; 2 bad usage, or results that cannot be written; 3 a run was not deterministic.
[[nodiscard]] int sweep_command(const SweepArguments& arguments);

}  // namespace squall::tools
