#include "harness/features/quorum/history/metadata_linearizable.h"

#include <fmt/format.h>

namespace squall::scenarios {

bool is_indefinite_failure(protocol::ErrorCode code) {
  using enum protocol::ErrorCode;
  return code == request_timed_out || code == not_controller || code == unknown_server_error;
}

void MetadataLinearizable::done(const std::string& topic, TopicChange change, Instant at) {
  if (destroyed_) return;
  Known& known = topics_[topic];
  const bool creates = change == TopicChange::create;
  if (known.exists) {
    count();
    if (creates && *known.exists && !known.remove_may_come) {
      violated(at, fmt::format("topic {} was created, but it already existed", topic));
    } else if (!creates && !*known.exists && !known.create_may_come) {
      violated(at, fmt::format("topic {} was deleted, but it did not exist", topic));
    }
  }
  known.exists = creates;
}

void MetadataLinearizable::refused(const std::string& topic, TopicChange change, Instant begun, Instant at) {
  if (destroyed_ || !judged_from_ || begun < *judged_from_) return;
  Known& known = topics_[topic];
  const bool is_there = change == TopicChange::create;
  if (known.exists) {
    count();
    if (is_there && !*known.exists && !known.create_may_come) {
      violated(at, fmt::format("topic {} was deleted and acknowledged, but a response says that it exists", topic));
    } else if (!is_there && *known.exists && !known.remove_may_come) {
      violated(at, fmt::format("topic {} was created and acknowledged, but a response says that it does not exist", topic));
    }
  }
  known.exists = is_there;
}

void MetadataLinearizable::unanswered(const std::string& topic, TopicChange change) {
  Known& known = topics_[topic];
  (change == TopicChange::create ? known.create_may_come : known.remove_may_come) = true;
  known.exists.reset();
}

}  // namespace squall::scenarios
