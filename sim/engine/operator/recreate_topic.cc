// Deletes a declared topic, and creates it again with the same name and settings.
#include <algorithm>
#include <array>

#include "core/protocol/messages/delete_topics.h"
#include "sim/engine/operator/procedures.h"

namespace squall::scenarios {
namespace {

constexpr Duration topic_deletion_timeout = std::chrono::seconds{5};

// A broker may still forward an attempt that has timed out. A deletion by name would then delete the topic's successor.
StepResult delete_topic_by_id(RunningStep& step, Uuid id) {
  const auto is_deleted = [&] { return step.image()->find(id) == nullptr; };
  const client::Outcome outcome = step.request("the deletion", [&](Instant deadline) -> client::Result<client::Outcome> {
    if (is_deleted()) return client::Outcome{};
    protocol::DeleteTopicsRequest request;
    request.timeout_ms = static_cast<std::int32_t>(to_ms(topic_deletion_timeout));
    auto& topic = request.topics.emplace_back();
    topic.name.reset();
    topic.topic_id = id;
    const auto connection = step.admin().cluster().controller_connection(deadline);
    if (!connection) return std::unexpected(connection.error());
    const auto response = (*connection)->call(request, deadline);
    if (!response) {
      (*connection)->close();
      return std::unexpected(response.error());
    }
    const auto& result = response->responses.at(0);
    return client::Outcome{.name = step.spec.step.topic,
                           .code = protocol::error_from_wire(result.error_code),
                           .message = result.error_message.value_or("")};
  });
  if (!outcome.done()) return std::unexpected(error_text(outcome));
  step.wait_until("the deletion", is_deleted);
  return {};
}

}  // namespace

StepResult change_topic(RunningStep& step, const std::string& what, protocol::ErrorCode repeated,
                        const std::function<client::Result<client::Outcome>(Instant)>& send) {
  while (true) {
    bool is_repeat = false;
    const client::Outcome outcome = step.request(what, [&](Instant deadline) {
      auto result = send(deadline);
      is_repeat = result && result->code == repeated;
      return is_repeat ? client::Outcome{} : result;
    });
    if (outcome.done()) return {};
    if (outcome.code != protocol::ErrorCode::invalid_replication_factor) return std::unexpected(error_text(outcome));
    step.wait("enough brokers");
  }
}

StepResult replace_topic(RunningStep& step, Uuid id, std::int32_t partitions, const std::function<void()>& between) {
  const TopicPlan& plan = *std::ranges::find(step.cluster.plan.topics, step.spec.step.topic, &TopicPlan::name);
  const auto only = [](const client::Result<std::vector<client::Outcome>>& outcomes) -> client::Result<client::Outcome> {
    if (!outcomes) return std::unexpected(outcomes.error());
    return outcomes->front();
  };
  StepResult result = delete_topic_by_id(step, id);
  if (!result) return result;
  if (between) between();
  const std::array again{client::NewTopic{
      .name = plan.name, .partitions = partitions, .replication_factor = plan.replication, .configs = plan.config}};
  // ZooKeeper mode reports that the topic exists until its deletion is complete.
  while (result && (step.image()->find(plan.name) == nullptr || step.image()->find(id) != nullptr)) {
    // A server that was still replaying its metadata may have made the topic look deleted.
    if (step.image()->find(id) != nullptr) result = delete_topic_by_id(step, id);
    if (!result) break;
    result = change_topic(step, "the new topic", protocol::ErrorCode::topic_already_exists,
                          [&](Instant deadline) { return only(step.admin().create_topics(again, deadline)); });
    step.wait("the new topic");
  }
  return result;
}

StepResult run_recreate_topic(RunningStep& step, Duration pause, const std::function<void(const std::string&)>& on_deleted) {
  const std::string& name = step.spec.step.topic;
  return step.exclusively([&] {
    step.begin("delete and re-create " + name, {"brokers"});
    auto topic = step.image()->find(name);
    for (; topic == nullptr; topic = step.image()->find(name)) step.wait("the topic " + name);
    return replace_topic(step, topic->id, static_cast<std::int32_t>(topic->partitions.size()), [&] {
      on_deleted(name);
      step.sleep(pause);
    });
  });
}

}  // namespace squall::scenarios
