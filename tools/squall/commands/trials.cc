#include "tools/squall/commands/trials.h"

#include <algorithm>
#include <set>
#include <thread>

#include "tools/squall/commands/trial.h"
#include "tools/squall/host/child_runs.h"

namespace squall::tools {
namespace {

using scenarios::Failure;
using std::chrono::steady_clock;

// Of processor time: a candidate that takes longer is no smaller; the run that failed in a sweep may take as long here.
constexpr std::chrono::seconds candidate_limit{30};
constexpr std::chrono::milliseconds patience{100};

std::size_t trial_processes() { return std::max(1U, std::thread::hardware_concurrency()); }

}  // namespace

ProcessTrials::ProcessTrials(std::chrono::duration<double> budget, std::size_t processes)
    : budget_{budget}, processes_{processes != 0 ? processes : trial_processes()} {}

std::size_t ProcessTrials::batch_size() const { return 4 * processes_; }

double ProcessTrials::spent() const {
  if (stop_ != nullptr && *stop_ != 0) return 1;
  return (steady_clock::now() - begun_) / budget_;
}

void ProcessTrials::run_jobs(const std::vector<Job>& jobs, std::chrono::seconds limit, const Ended& ended) {
  ChildRuns children{limit, small_runs, [&](const ChildJob& one) {
                       const Job& job = jobs[one.subject];
                       return run_trial(*job.scenario, job.seed, job.branches, job.until);
                     }};  // ends those that are left
  std::set<std::size_t> under_way;
  std::size_t next = 0;
  std::size_t wanted = jobs.size();
  while (!over()) {
    while (next < wanted && children.running() < processes_) {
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

std::vector<std::optional<Failure>> ProcessTrials::run(const std::vector<scenarios::Trial>& trials, const Failure& like,
                                                       Wanted wanted) {
  std::vector<Job> jobs;
  for (const scenarios::Trial& trial : trials) jobs.push_back({&trial.scenario, trial.seed, trial.until});
  std::vector<std::optional<Failure>> failures(jobs.size());
  run_jobs(jobs, candidate_limit, [&](std::size_t job, std::optional<Failure> failure) {
    if (!failure || !same_failure(*failure, like)) return jobs.size();
    failures[job] = std::move(failure);
    return wanted == Wanted::first ? job : jobs.size();  // those before it go on, and may take its place
  });
  return failures;
}

std::optional<Failure> ProcessTrials::fail(const scenarios::Scenario& scenario, std::uint64_t seed,
                                           const std::vector<scenarios::Branch>& branches) {
  std::optional<Failure> failure;
  run_jobs({{&scenario, seed, std::nullopt, branches}}, run_limit, [&](std::size_t, std::optional<Failure> one) {
    failure = std::move(one);
    return std::size_t{1};
  });
  if (failure) failure->forked = !branches.empty();
  return failure;
}

}  // namespace squall::tools
