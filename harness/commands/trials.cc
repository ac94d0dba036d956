#include "harness/commands/trials.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <thread>

#include "harness/commands/trial.h"
#include "harness/host/child_runs.h"

namespace squall::tools {
namespace {

using scenarios::Failure;
using std::chrono::steady_clock;

// Of processor time: a candidate that takes longer is no smaller; the run that failed in a sweep may take as long here.
constexpr std::chrono::seconds candidate_limit{30};
constexpr std::chrono::milliseconds patience{100};

std::string run_name(const scenarios::Scenario& scenario, std::uint64_t seed) {
  return fmt::format("{}@{}", scenario.digest, seed);
}

// The seed that failed, then the others from 1 on.
std::uint64_t nth_seed(const Failure& wanted, std::size_t turn) {
  return turn == 0 ? wanted.seed : turn < wanted.seed ? turn : turn + 1;
}

}  // namespace

ProcessTrials::ProcessTrials(std::chrono::duration<double> budget)
    : end_{steady_clock::now() + std::chrono::duration_cast<steady_clock::duration>(budget)} {}

bool ProcessTrials::over() const { return steady_clock::now() >= end_; }

void ProcessTrials::run(const std::vector<Job>& jobs, std::optional<Duration> until, std::chrono::seconds limit,
                        const Ended& ended) {
  const std::size_t cores = std::max(1U, std::thread::hardware_concurrency());
  ChildRuns children{limit, small_runs, [&](const ChildJob& one) {
                       const Job& job = jobs[one.subject];
                       return run_trial(*job.scenario, job.seed, job.branches, until);
                     }};  // ends those that are left
  std::set<std::size_t> under_way;
  std::size_t next = 0;
  std::size_t wanted = jobs.size();
  while (!over()) {
    while (next < wanted && children.running() < cores) {
      if (!children.start({next, jobs[next].seed})) break;
      under_way.insert(next++);
      ++runs_;
    }
    // If there was no room for a process, the next turn tries again.
    if ((under_way.empty() ? next : *under_way.begin()) >= wanted) return;
    for (const EndedRun& one : children.wait(patience)) {
      under_way.erase(one.job.subject);
      if (!one.death.empty()) death_ = one.death;
      wanted = std::min(wanted, ended(one.job.subject, read_trial(one.output, one.job.seed)));
    }
  }
}

std::optional<scenarios::Trials::Hit> ProcessTrials::first_to_fail(const std::vector<scenarios::Scenario>& candidates,
                                                                   const Failure& wanted, std::size_t seeds) {
  std::vector<Job> jobs;
  for (std::size_t turn = 0; turn < seeds; ++turn) {
    const std::uint64_t seed = nth_seed(wanted, turn);
    for (std::size_t at = 0; at < candidates.size(); ++at) {
      if (!std::ranges::binary_search(in_vain_, run_name(candidates[at], seed))) jobs.push_back({&candidates[at], seed, at});
    }
  }
  std::optional<Hit> first;
  std::size_t job_of_first = jobs.size();
  std::vector<std::string> in_vain;
  // Later than before is no smaller; a little of it is allowed, for the smaller run that it may lead to.
  run(jobs, wanted.at + wanted.at / 4 + std::chrono::seconds{1}, candidate_limit,
      [&](std::size_t job, std::optional<Failure> failure) {
        if (!failure || !same_failure(*failure, wanted)) {
          in_vain.push_back(run_name(*jobs[job].scenario, jobs[job].seed));
          return jobs.size();
        }
        if (job < job_of_first) {  // those before it go on, and may take its place
          first = Hit{jobs[job].candidate, std::move(*failure)};
          job_of_first = job;
        }
        return job_of_first;
      });
  in_vain_.insert(in_vain_.end(), in_vain.begin(), in_vain.end());
  std::ranges::sort(in_vain_);
  return first;
}

std::optional<Failure> ProcessTrials::sooner(const scenarios::Scenario& scenario, const Failure& wanted, std::size_t seeds) {
  std::vector<Job> jobs;
  for (std::size_t turn = 1; turn <= seeds; ++turn) jobs.push_back({&scenario, nth_seed(wanted, turn), 0});
  std::vector<std::optional<Failure>> failures(jobs.size());
  run(jobs, wanted.at, candidate_limit, [&](std::size_t job, std::optional<Failure> failure) {
    failures[job] = std::move(failure);
    return jobs.size();
  });
  std::optional<Failure> best;
  for (std::optional<Failure>& one : failures) {
    if (one && same_failure(*one, wanted) && one->at < (best ? best->at : wanted.at)) best = std::move(one);
  }
  return best;
}

std::optional<Failure> ProcessTrials::fail(const scenarios::Scenario& scenario, std::uint64_t seed,
                                           const std::vector<scenarios::Branch>& branches) {
  std::optional<Failure> failure;
  run({{&scenario, seed, 0, branches}}, std::nullopt, run_limit, [&](std::size_t, std::optional<Failure> one) {
    failure = std::move(one);
    return std::size_t{1};
  });
  return failure;
}

}  // namespace squall::tools
