#include "broker/share/sessions.h"

namespace squall::broker::share {

using protocol::ErrorCode;

std::expected<ShareSessions::SessionRef, ErrorCode> ShareSessions::open(const std::string& group, const std::string& member,
                                                                        const ConnectionInfo& connection) {
  const Key key{group, member};
  if (const auto earlier = sessions_.find(key); earlier != sessions_.end()) remove(*SessionRef{earlier->second});
  if (sessions_.size() >= capacity_) return std::unexpected(ErrorCode::share_session_limit_reached);
  const auto [keys, is_new] = by_connection_.try_emplace(connection.id);
  keys->second.insert(key);
  if (is_new) {
    connection.on_close.emplace_back([this, id = connection.id] {
      for (const std::set<Key>& left = by_connection_.at(id); !left.empty();) close(SessionRef{sessions_.at(*left.begin())});
      by_connection_.erase(id);
    });
  }
  const SessionRef& session = sessions_[key] = std::make_shared<ShareSession>();
  session->group = group;
  session->member_id = member;
  session->member = MemberId{member};
  session->connection = connection.id;
  return session;
}

std::expected<ShareSessions::SessionRef, ErrorCode> ShareSessions::resume(const std::string& group, const std::string& member,
                                                                          std::int32_t epoch) {
  const auto found = sessions_.find({group, member});
  if (found == sessions_.end()) return std::unexpected(ErrorCode::share_session_not_found);
  std::int32_t& next = found->second->next_epoch;
  if (epoch == last_session_epoch) return found->second;
  if (epoch != next) return std::unexpected(ErrorCode::invalid_share_session_epoch);
  next = next == INT32_MAX ? 1 : next + 1;
  return found->second;
}

void ShareSessions::remove(ShareSession& session) {
  const Key key{session.group, session.member_id};
  session.is_closed = true;
  session.closing.notify();
  by_connection_.at(session.connection).erase(key);
  sessions_.erase(key);
}

void ShareSessions::close(const SessionRef& session) {
  if (session->is_closed) return;
  remove(*session);
  for (const auto& [partition, slot] : session->partitions) {
    SharePartition* const state = slot.share == nullptr ? nullptr : slot.share->state();
    if (state == nullptr) continue;
    state->release_all(session->member, slot.share->settings());
    slot.share->changed();
  }
}

}  // namespace squall::broker::share
