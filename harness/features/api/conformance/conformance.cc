#include "harness/features/api/conformance/conformance.h"

#include "harness/features/api/conformance/group_round.h"
#include "harness/features/api/conformance/record_round.h"
#include "harness/features/api/conformance/topic_requests.h"

namespace squall::scenarios {

struct ConformanceClient::State {
  State(RunContext& run, const ClientNode& node, runtime::World& world) : api{run, node, world} {}

  conformance::ApiClient api;
  conformance::UnusedTopics unused;
  std::optional<conformance::RecordTopic> record_topic;
};

ConformanceClient::ConformanceClient(RunContext& run, const ClientNode& node, runtime::World& world)
    : state_{std::make_unique<State>(run, node, world)} {}

ConformanceClient::~ConformanceClient() = default;

void ConformanceClient::test_records() {
  if (state_->api.connect_to_any()) conformance::run_record_round(state_->api, state_->record_topic, state_->unused);
  finish_round();
}

void ConformanceClient::test_topics() {
  if (state_->api.connect_to_any()) conformance::run_topic_round(state_->api, state_->unused);
  finish_round();
}

void ConformanceClient::test_cluster() {
  if (state_->api.connect_to_any()) conformance::run_cluster_round(state_->api, state_->unused);
  finish_round();
}

void ConformanceClient::test_groups() {
  state_->api.set_uses_groups(true);
  if (state_->api.connect_to_any()) conformance::run_group_round(state_->api);
  finish_round();
  state_->api.set_uses_groups(false);
}

void ConformanceClient::finish_round() {
  conformance::ApiClient& api = state_->api;
  Tally& tally = api.run.checks.tally();
  ++(api.is_active() ? tally.operations : tally.client_errors);
  api.resume_round();
  conformance::delete_unused_topics(api, state_->unused);
  api.disconnect();
}

}  // namespace squall::scenarios
