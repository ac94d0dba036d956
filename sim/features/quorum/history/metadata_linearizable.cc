#include "sim/features/quorum/history/metadata_linearizable.h"

namespace squall::scenarios {

bool is_indefinite_failure(protocol::ErrorCode code) {
  using enum protocol::ErrorCode;
  return code == request_timed_out || code == not_controller || code == unknown_server_error;
}

void MetadataLinearizable::done(const std::string& topic, TopicChange change, Instant when) {
  Known& known = topics_[topic];
  const bool creates = change == TopicChange::create;
  if (known.exists) {
    at(when).expect(known.may_be(!creates), "success", {topic}, "topic {} was {}", topic,
                    creates ? "created, but it already existed" : "deleted, but it did not exist");
  }
  known.exists = creates;
}

void MetadataLinearizable::refused(const std::string& topic, TopicChange change, Instant begun, Instant when) {
  if (!judged_from_ || begun < *judged_from_) return;
  Known& known = topics_[topic];
  const bool is_there = change == TopicChange::create;
  if (known.exists) {
    at(when).expect(known.may_be(is_there), "rejection", {topic},
                    "topic {} was {} and acknowledged, but a response says that it {}", topic, is_there ? "deleted" : "created",
                    is_there ? "exists" : "does not exist");
  }
  known.exists = is_there;
}

void MetadataLinearizable::unanswered(const std::string& topic, TopicChange change) {
  Known& known = topics_[topic];
  (change == TopicChange::create ? known.create_may_come : known.remove_may_come) = true;
  known.exists.reset();
}

}  // namespace squall::scenarios
