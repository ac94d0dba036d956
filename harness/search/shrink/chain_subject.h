// Finds the subject of a violation, and rates how much each event says about it.
//
// The subject comes from the words of the violation and not from a list of checks, so a new check needs no change here.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "harness/search/shrink/chain_events.h"

namespace squall::scenarios {

struct Plan;

enum class Relevance : std::uint8_t { essential, important, context, none };

struct ChainSubject {
  enum class Kind : std::uint8_t { partition, group, topic, quorum, ensemble, cluster };
  Kind kind = Kind::cluster;
  std::string title;                          // see Chain::subject
  std::string name;                           // of the group or topic
  std::string partition;                      // the one that the violation names, if any
  std::string storage;                        // the partition that stores the subject's state
  std::set<std::string, std::less<>> topics;  // that the group consumes
  std::set<std::string> named_nodes;          // in the violation
  std::set<std::string> nodes;                // those, and the nodes that have events of the subject
};

// `message` is the violation. `hints` are searched for keywords if it names nothing: the check's name and guarantee.
[[nodiscard]] ChainSubject find_subject(std::string_view message, std::string_view hints, const ChainEvents& events,
                                        const Plan& plan);

// Record events and commits are rated `none`: only the few that concern the violation's offset matter.
[[nodiscard]] Relevance relevance_of(const ChainEvent& event, const ChainSubject& subject);

}  // namespace squall::scenarios
