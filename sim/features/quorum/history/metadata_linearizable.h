// Operations on topics take effect one after the other, between their request and their answer, whichever broker was asked.
//
// A topic is created if it is not there and deleted if it is; a change that is answered with success was committed, so it is
// judged always. A refusal changes nothing, and a controller that does not know yet that it was deposed may refuse by what was
// true before, in Kafka too: refusals are judged only once nobody can be that late any more. A request whose answer got lost
// may take effect at any later time: from then on it explains a topic that is there, or one that is gone.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/protocol/error_code.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

enum class TopicChange : std::uint8_t { create, remove };

// Whether a change that failed with `code` may still take effect.
[[nodiscard]] bool is_indefinite_failure(protocol::ErrorCode code);

inline const CheckInfo metadata_linearizable_check{
    "metadata_linearizable", CheckKind::safety, Listed::always,
    "Creating a topic succeeds only if it does not exist, and deleting it only if it does."};

class MetadataLinearizable final : public Check {
 public:
  explicit MetadataLinearizable(CheckList& checks) : Check{checks, metadata_linearizable_check} {}

  // Asked for at `begun` and answered now: with success, or that the topic is there already (is not there).
  void done(const std::string& topic, TopicChange change, Instant when);
  void refused(const std::string& topic, TopicChange change, Instant begun, Instant when);
  // A request for it was sent and its answer is not known: also one that was sent again until it was answered.
  void unanswered(const std::string& topic, TopicChange change);
  // Refusals of what is asked for from `from` on are by what is true.
  void judge_refusals(Instant from) { judged_from_ = from; }

 private:
  struct Known {
    std::optional<bool> exists;  // nothing: not known
    bool create_may_come = false;
    bool remove_may_come = false;

    [[nodiscard]] bool may_be(bool is_there) const {
      return exists == is_there || (is_there ? create_may_come : remove_may_come);
    }
  };
  std::map<std::string, Known> topics_;
  std::optional<Instant> judged_from_;
};

}  // namespace squall::scenarios
