// Finds the members of consumer groups that lose their partitions because the application does not poll in time.
//
// Only Java's classic consumer says why it leaves. For other clients the reason is inferred, and a doubtful case is not
// reported.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "sim/features/applications/traffic/client_activity.h"

namespace squall::scenarios {

struct GroupMemberName {
  std::string group;
  std::string member;

  auto operator<=>(const GroupMemberName&) const = default;
};

class OutsideMembers {
 public:
  explicit OutsideMembers(FindingLog& findings) : findings_{findings} {}

  // The client asks to join, or to join again.
  void joining(const std::string& group, TrafficConnectionId connection);
  // `session_timeout` is empty in the consumer protocol, where heartbeats do not depend on the application.
  void joined(const GroupMemberName& name, const ClientActivity& client, Duration poll_interval,
              std::optional<Duration> session_timeout, Instant now);
  // The member sends a heartbeat or a commit. Returns its silence before, if that exceeded its session timeout for no reason
  // that the cluster gave.
  [[nodiscard]] std::optional<Duration> calling(const GroupMemberName& name, Instant now);
  // The coordinator responded to that request.
  void answered(const GroupMemberName& name, bool is_unknown, std::optional<Duration> silence, Instant now);
  // The member sends a commit that differs from the last one.
  void progressed(const GroupMemberName& name, Instant now);
  void leaving(const GroupMemberName& name, const std::optional<std::string>& reason, bool has_backlog,
               TrafficConnectionId connection, Instant now);
  // Call it before anything that disturbs the client, which excuses the silence that follows.
  void check_silence(const ClientActivity& client, Instant now);
  void disconnected(TrafficConnectionId connection) { departures_.erase(connection); }

 private:
  struct Member {
    const ClientActivity* client = nullptr;
    Duration poll_interval{};
    std::optional<Duration> session_timeout;
    Instant heard_at{};
    Instant progressed_at{};
    Instant joined_at{};
    bool was_silent = false;  // for a whole session timeout since `heard_at`
  };

  // A member that left while it seemed stuck. If it joins again on the same connection, it did not close.
  struct Departure {
    std::string group;
    const ClientActivity* client = nullptr;
    Duration poll_interval{};
    Instant at{};
  };

  static void note_silence(Member& member, Instant now);

  FindingLog& findings_;
  std::map<GroupMemberName, Member> members_;
  std::map<TrafficConnectionId, Departure> departures_;
};

}  // namespace squall::scenarios
