// The scenario for the next run without faults: the request, with the topics and input that earlier runs showed a need for.
#pragma once

#include <set>
#include <span>
#include <string>
#include <string_view>

#include "tools/squall/test/learned_facts.h"

namespace squall::tools {

[[nodiscard]] scenarios::ExpectSpec expectations_for_any_fault(const scenarios::ExpectSpec& written);

class ScenarioDraft {
 public:
  // All arguments must outlive it. It reads the latest run from `baseline`, and records there which topics it feeds.
  ScenarioDraft(const TestArguments& arguments, const TestRequest& request, Baseline& baseline);

  // Call it before each run.
  void complete();
  // Call it after each run in which a program sent a request. A discovery run has no input.
  void adapt(bool is_discovery);
  // For a draft that needs no more `adapt`. `restore` returns false if the state is not valid.
  [[nodiscard]] Json save() const;
  [[nodiscard]] bool restore(JsonView saved);

  [[nodiscard]] scenarios::Scenario& scenario() { return draft_; }
  [[nodiscard]] const scenarios::Scenario& scenario() const { return draft_; }
  [[nodiscard]] const std::set<std::string>& written_topics() const { return written_; }
  [[nodiscard]] std::set<std::string> input_topics() const;
  [[nodiscard]] bool should_always_restart(const scenarios::TrafficProfile& profile) const;

 private:
  [[nodiscard]] const scenarios::RunResult& result() const { return baseline_.result; }
  [[nodiscard]] std::span<const scenarios::TrafficProfile> profiles() const { return profiles_of(result()); }
  void declare_topic(const std::string& name);
  void add_feed(const std::string& topic, scenarios::FeedSpec feed);
  void adapt_topics();
  void adopt_requested_settings();
  void adapt_state_topics();
  void choose_fed_topics(const std::set<std::string>& read);
  [[nodiscard]] std::span<scenarios::HttpFeedSpec> requests_of_options();
  [[nodiscard]] bool gets_requests(const scenarios::TrafficProfile& profile) const;
  [[nodiscard]] std::set<std::string> services_with_own_work() const;
  // Returns false if the user has asked for that feed, or if there is none.
  bool remove_chosen_feed(const std::string& topic);
  void remove_harmful_feeds();
  void separate_feed_numbers();
  void adapt_duration();
  void adapt_to_offset_resets();
  [[nodiscard]] bool is_undecided(std::string_view finding) const;
  [[nodiscard]] bool commits_one_too_low(const scenarios::TrafficProfile& profile) const;
  void adapt_to_commits();
  [[nodiscard]] bool is_own_input(const scenarios::FeedSpec& feed, const scenarios::TrafficProfile& profile) const;
  [[nodiscard]] bool needs_slower_input(const scenarios::TrafficProfile& profile) const;
  [[nodiscard]] scenarios::Value sustainable_rate(const scenarios::TrafficProfile& profile) const;
  void adapt_request_rates();
  void adapt_to_consumers();
  void add_outcome_of_options();

  const TestArguments& arguments_;
  const TestRequest& request_;
  Baseline& baseline_;
  scenarios::Scenario draft_;
  std::set<std::string> written_;  // topics, in any run so far
  std::set<std::string> created_;
  bool has_slowed_down_ = false;
  bool has_slowed_requests_ = false;
};

}  // namespace squall::tools
