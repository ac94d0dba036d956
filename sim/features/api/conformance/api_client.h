// Sends single Kafka requests in random versions, and reports wrong responses to the check `api_conforms`.
//
// Work is divided into rounds. A round never reconnects, so it sees one process of each broker. It ends at the first request
// that gets no response or another error code than expected: later calls of that round send nothing.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/random.h"
#include "core/client/connection.h"
#include "core/protocol/error_code.h"
#include "sim/engine/cluster.h"
#include "sim/features/api/history/service_checks.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios::conformance {

using Code = protocol::ErrorCode;

class ApiClient {
 public:
  ApiClient(Cluster& its_cluster, ClusterModel& its_model, CheckList& checks, const ClientNode& node,
            runtime::World& its_world);

  Cluster& cluster;
  ClusterModel& model;
  runtime::World& world;
  const WorkloadPlan& plan;
  Random random;

  // ---- rounds ----
  // Each starts a round. May wait. False if there is no connection.
  [[nodiscard]] bool connect_to_any();
  [[nodiscard]] bool connect_to(NodeId broker);
  void disconnect();
  // Whether the rounds from now on depend on the offsets topic.
  void set_uses_groups(bool uses_groups) { uses_groups_ = uses_groups; }
  [[nodiscard]] bool is_active() const { return connection_ != nullptr && !ended_; }
  void end_round() { ended_ = true; }
  // Allows more requests on the round's connection, for cleaning up.
  void resume_round() { ended_ = false; }
  [[nodiscard]] const ServerNode& broker() const { return *broker_; }
  // Whether the whole round so far lies in a quiet period. Only then are stale metadata and retriable errors violations.
  [[nodiscard]] bool is_quiet() const { return model.quiet.covers(round_start_); }
  // In a quiet period, waits until every broker knows of all acknowledged metadata changes.
  void await_metadata();

  // ---- more connections in one round ----
  struct Channel {
    std::shared_ptr<client::Connection> connection{};
    const ServerNode* server = nullptr;
  };
  [[nodiscard]] Channel channel() const { return {connection_, broker_}; }
  // May wait. A failure ends the round.
  [[nodiscard]] Channel open_channel(NodeId server, ListenerKind listener = ListenerKind::client);
  // Later requests use `other`. A round that has lost one connection sends nothing on the others.
  void use(const Channel& other);

  // ---- requests ----
  // A random version of at least `lowest` that the broker supports. Negative if there is none; `call` then sends nothing.
  template <class Request>
  [[nodiscard]] std::int16_t version(std::int16_t lowest = 0) {
    const auto highest = connection_ == nullptr ? std::nullopt : connection_->versions().choose<Request>();
    if (!highest || *highest < lowest) return -1;
    const auto sampled = static_cast<std::int16_t>(random.between(std::max(lowest, Request::version_min), *highest));
    return connection_->versions().choose<Request>(sampled).value_or(*highest);
  }
  // May wait. Records in the response are valid until the next call.
  template <class Request>
  [[nodiscard]] std::optional<typename Request::Response> call(const Request& request, std::int16_t version) {
    if (is_out_of_time()) disconnect();
    if (!is_active() || version < 0) return std::nullopt;
    api_ = Request::api_key;
    version_ = version;
    auto response = connection_->call(request, body_, world.now() + plan.request_timeout, version);
    if (response) return std::move(*response);
    note_failure(response.error());
    return std::nullopt;
  }
  // For the timeout field of a request: the broker should give up before this client does.
  [[nodiscard]] std::int32_t timeout_ms() const { return static_cast<std::int32_t>(to_ms(plan.request_timeout * 3 / 4)); }

  // ---- verdicts on the last response ----
  // For a request that was not sent by `call`.
  void set_last_request(std::int16_t api, std::int16_t version) {
    api_ = api;
    version_ = version;
  }
  // Returns `holds`. If it is false, reports the text and ends the round.
  template <class... Arguments>
  bool expect(bool holds, fmt::format_string<Arguments...> text, Arguments&&... arguments) {
    if (holds) return passed();
    violated(fmt::format(text, std::forward<Arguments>(arguments)...));
    return false;
  }
  // Whether `code` is `expected`. Any other code ends the round. It is a violation unless a fault may explain it, which applies
  // to retriable errors and to those in `if_stale`. `subject` describes the request.
  bool expect_code(std::int16_t code, Code expected, std::string_view subject, std::initializer_list<Code> if_stale = {});
  // The only element of a list in a response. Null, after a violation, if it has another size.
  template <class Element>
  [[nodiscard]] const Element* only(const std::vector<Element>& list) {
    return expect(list.size() == 1, "has {} results for one item", list.size()) ? &list.front() : nullptr;
  }
  // Violations wait from now on, until `release_violations` reports them or, if their premise was wrong, drops them.
  void hold_violations() { holding_ = true; }
  void release_violations(bool confirmed);

  // ---- arguments ----
  // A name for a topic or group that no client has used.
  [[nodiscard]] std::string new_name() { return fmt::format("{}-{}", prefix_, ++names_); }
  template <class T>
  [[nodiscard]] T one_of(std::initializer_list<T> values) {
    return values.begin()[random.below(values.size())];
  }
  template <class T>
  [[nodiscard]] T& one_of(std::vector<T>& values) {
    return values[random.below(values.size())];
  }
  [[nodiscard]] std::int32_t between(std::int64_t low, std::int64_t high) {
    return static_cast<std::int32_t>(random.between(low, high));
  }
  // The brokers that are part of the cluster and not being removed, in random order.
  [[nodiscard]] std::vector<std::int32_t> broker_ids();

 private:
  [[nodiscard]] bool is_out_of_time();
  [[nodiscard]] Subject round_subject() const { return {.server = broker_->plan->id, .node = name_}; }
  bool passed();
  void violated(std::string_view problem);
  void note_failure(const client::Error& error);
  [[nodiscard]] bool may_be_transient(Code code) const;
  [[nodiscard]] bool may_use_log(std::string_view log) const;
  [[nodiscard]] bool has_damaged_log() const;
  [[nodiscard]] std::size_t count_damage() const;
  void waive_round();

  Check check_;
  const ClientNode& node_;
  std::string name_;
  std::string prefix_;
  std::uint64_t names_ = 0;
  std::shared_ptr<client::Connection> connection_;
  client::ResponseBody body_;
  const ServerNode* broker_ = nullptr;
  Instant round_start_{};
  std::optional<Instant> stop_by_;  // set once the workloads have been asked to stop
  std::int16_t api_ = 0;            // of the last request
  std::int16_t version_ = 0;
  std::size_t damage_at_start_ = 0;  // `count_damage` when the round began
  bool uses_groups_ = false;
  bool ended_ = false;
  bool holding_ = false;
  std::optional<std::pair<std::string_view, std::string>> held_;  // a code and a message
};

}  // namespace squall::scenarios::conformance
