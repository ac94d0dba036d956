// Share sessions: the partitions that one member fetches from this broker. When a session ends, its locks are released.
#pragma once

#include <expected>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "broker/groups/core/partition_set.h"
#include "broker/network/request_context.h"
#include "broker/share/leader_share.h"

namespace squall::broker::share {

inline constexpr std::int32_t first_session_epoch = 0;
inline constexpr std::int32_t last_session_epoch = -1;

struct ShareSession {
  struct Slot {
    std::shared_ptr<LeaderShare> share{};  // null until a fetch has found this broker to be the leader
    std::uint64_t awaited_read = 0;
    bool must_report = true;  // it is new, or its last result was an error
  };

  std::string group;
  std::string member_id;
  MemberId member;
  std::int64_t connection = 0;  // that opened it
  std::int32_t next_epoch = 1;
  bool is_closed = false;
  std::map<GroupPartition, Slot> partitions;
  CachedSettings settings;
  WatchList closing;
};

class ShareSessions {
 public:
  using SessionRef = std::shared_ptr<ShareSession>;

  explicit ShareSessions(const BrokerConfig& config)
      : capacity_{static_cast<std::size_t>(config.integer("group.share.max.share.sessions"))} {}

  // Replaces the member's earlier session, whose locks remain. The new one ends with `connection` at the latest.
  [[nodiscard]] std::expected<SessionRef, protocol::ErrorCode> open(const std::string& group, const std::string& member,
                                                                    const ConnectionInfo& connection);
  // `epoch` must be the next one, or `last_session_epoch`.
  [[nodiscard]] std::expected<SessionRef, protocol::ErrorCode> resume(const std::string& group, const std::string& member,
                                                                      std::int32_t epoch);
  void close(const SessionRef& session);
  [[nodiscard]] std::size_t size() const { return sessions_.size(); }

 private:
  using Key = std::pair<std::string, std::string>;  // the group and the member

  void remove(ShareSession& session);

  std::size_t capacity_;
  std::map<Key, SessionRef> sessions_;
  std::map<std::int64_t, std::set<Key>> by_connection_;  // has an entry until the connection closes
};

}  // namespace squall::broker::share
