// One step of a coordinator, as the audits of one group see it.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "broker/groups/core/group_step.h"
#include "sim/features/groups/nodes/coordinator_checks.h"
#include "sim/features/groups/nodes/logged_group.h"

namespace squall::scenarios {

struct MemberTimeout {
  bool is_session = true;  // otherwise the rebalance timeout
  Duration overdue{};      // since the session ended
  Duration silence{};      // since this coordinator last accepted a request from the member
};

// The surroundings of an audit: where it reports violations, and the legal decisions that other checks depend on.
class AuditHost {
 public:
  // The coordinator's replica of the offsets topic, and the group if it is not empty.
  [[nodiscard]] virtual Subject subject(std::string_view group) const = 0;
  virtual void fail(const Check& check, std::string_view code, std::string_view group, const std::string& what) = 0;
  // A comparison that concerns no single group.
  template <class... Arguments>
  bool expect(const Check& check, bool holds, std::string_view code, fmt::format_string<Arguments...> message,
              Arguments&&... arguments) {
    if (check.try_pass(holds)) return true;
    holds ? check.pass(code, subject({})) : fail(check, code, {}, fmt::format(message, std::forward<Arguments>(arguments)...));
    return holds;
  }
  // By retention, or on request.
  virtual void offset_expired(const std::string& /*group*/, const CommitKey& /*key*/) {}
  // The group's generations may start again at 0.
  virtual void group_deleted(const std::string& /*group*/) {}
  // A consumer group evicted a member that uses the classic protocol.
  virtual void classic_member_evicted(const std::string& /*group*/, const std::string& /*client_id*/) {}
  // A consumer group added a classic member that still claims partitions. It may have been evicted before the group's upgrade.
  virtual void classic_owner_rejoined(const std::string& /*group*/, const std::string& /*client_id*/) {}
  // A consumer group accepted a classic member's commit for a partition that the member neither has nor is revoking.
  virtual void classic_member_committed_unowned(const std::string& /*group*/, const std::string& /*client_id*/,
                                                const CommitKey& /*key*/, std::int32_t /*generation*/,
                                                std::int64_t /*offset*/) {}
  // A classic group in this generation was converted to a consumer group.
  virtual void group_upgraded(const std::string& /*group*/, std::int32_t /*generation*/) {}
  // Not called for a member that this coordinator knows only from its log.
  virtual void member_timed_out(const std::string& /*group*/, const std::string& /*client_id*/,
                                const MemberTimeout& /*timeout*/) {}
  // A generation or group epoch began, or a member joined or was fenced.
  virtual void membership_work(const std::string& /*group*/) {}

 protected:
  ~AuditHost() = default;
};

struct AuditStep {
  const broker::GroupStep& step;
  const broker::GroupConfig& config;
  const CoordinatorChecks& checks;
  AuditHost& host;
  const std::string& group_id;
  const broker::GroupCoordinator::Group& state;  // the coordinator's, after the step; default values if it has no such group
  const LoggedGroup& log;                        // after the step
  const LogChange& change;
  protocol::ErrorCode error = protocol::ErrorCode::none;  // of the response to this step's request; none while it waits

  [[nodiscard]] Instant now() const { return step.at.now; }
  [[nodiscard]] bool is_tick() const { return std::holds_alternative<broker::GroupStep::Tick>(step.input); }
  // Only in the step of a request.
  [[nodiscard]] const broker::GroupCall& call() const { return *std::get<broker::GroupStep::Request>(step.input).call; }

  // Null unless the step handles a request of this type.
  template <class Request>
  [[nodiscard]] const Request* request() const {
    const auto* const input = std::get_if<broker::GroupStep::Request>(&step.input);
    const auto* const body = input == nullptr ? nullptr : std::get_if<const Request*>(&input->body);
    return body == nullptr ? nullptr : *body;
  }
  // Also null if the request failed.
  template <class Request>
  [[nodiscard]] const Request* accepted() const {
    return error == protocol::ErrorCode::none ? request<Request>() : nullptr;
  }
  // Null unless the step responds to request `id`.
  template <class Response>
  [[nodiscard]] const Response* response(broker::GroupRequestId id) const {
    const auto found = std::ranges::find(step.effects.replies, id, &broker::GroupReply::request);
    return found == step.effects.replies.end() ? nullptr : std::get_if<Response>(&found->answer);
  }
  // Whether an accepted LeaveGroup request lists the member.
  [[nodiscard]] bool leaves(std::string_view member, const std::optional<std::string>& instance) const {
    const auto* const leave = accepted<protocol::LeaveGroupRequest>();
    return leave != nullptr && std::ranges::any_of(leave->members, [&](const auto& one) {
             if (one.group_instance_id && one.group_instance_id != instance) return false;
             return one.member_id == member || (one.member_id.empty() && one.group_instance_id.has_value());
           });
  }
  // Whether a record of the group could exceed the size limit of the offsets topic.
  [[nodiscard]] bool record_may_not_fit() const {
    constexpr std::size_t member_bytes_max = 4096;
    const auto* const sync = request<protocol::SyncGroupRequest>();
    const auto is_oversized = [&](const auto& one) { return one.assignment.size() > config.record_bytes_max; };
    if (sync != nullptr && std::ranges::any_of(sync->assignments, is_oversized)) return true;
    return config.record_bytes_max < (state.classic.members.size() + 1) * member_bytes_max;
  }

  // The message continues `group "billing" ...`.
  template <class... Arguments>
  void expect(const Check& check, bool holds, fmt::format_string<Arguments...> message, Arguments&&... arguments) const {
    if (holds) return pass(check);
    fail(check, fmt::format(message, std::forward<Arguments>(arguments)...));
  }
  void pass(const Check& check) const {
    if (!check.try_pass(true)) check.pass({}, host.subject(group_id));
  }
  // The finding's code is the step's input, such as "join_group_request" or "timer".
  void fail(const Check& check, const std::string& problem) const;
};

// A timeout from a request or record. The coordinator treats less than a millisecond as one.
[[nodiscard]] inline Duration member_timeout(std::int32_t ms) { return std::chrono::milliseconds{std::max(ms, 1)}; }

}  // namespace squall::scenarios
