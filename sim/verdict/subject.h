// What a comparison, a finding or a waiver is about.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/types.h"

namespace squall::scenarios {

// The offsets or sequences [from, to). The default is all of them.
struct SubjectRange {
  std::int64_t from = INT64_MIN;
  std::int64_t to = INT64_MAX;

  [[nodiscard]] bool contains(const SubjectRange& other) const { return from <= other.from && other.to <= to; }
  bool operator==(const SubjectRange&) const = default;
};

// A member that keeps its default does not narrow the subject. With all defaults, the subject is the whole cluster.
template <class Text>
struct BasicSubject {
  Text topic{};
  std::int32_t partition = -1;
  SubjectRange offsets{};
  NodeId server = no_node;  // a broker or controller; with a partition, its replica
  Text node{};              // the name of a client or a ZooKeeper server
  Text group{};
  std::int64_t producer = -1;  // a `ClientId`
  SubjectRange sequences{};
  std::int64_t transaction = -1;
  Text item{};  // anything else, such as a workload, a znode, a key or a user

  template <class Other>
  [[nodiscard]] BasicSubject<Other> as() const {
    return {Other{topic}, partition, offsets, server, Other{node}, Other{group}, producer, sequences, transaction, Other{item}};
  }
  bool operator==(const BasicSubject&) const = default;
};
using Subject = BasicSubject<std::string_view>;  // allocates nothing, so every comparison can have one
using StoredSubject = BasicSubject<std::string>;
inline constexpr Subject whole_cluster{};  // cheaper than a temporary

// Whether all of `subject` lies within `scope`.
[[nodiscard]] bool is_within(const Subject& subject, const StoredSubject& scope);
// The partition of a log directory's name, such as "orders-0". Refers to `name`.
[[nodiscard]] Subject log_subject(std::string_view name, NodeId server = no_node);
// Such as "offsets 10 to 19 of orders/0 on node 2".
[[nodiscard]] std::string to_string(const StoredSubject& subject);

}  // namespace squall::scenarios
