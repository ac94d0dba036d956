// Recent grants to Produce and Fetch requests. A pipelined Produce request takes about a microsecond, so even an indexed
// decision would be a large part of it.
//
// The key is the connection, whose principal and host are fixed once it has authenticated. Do not use it for forwarded
// requests.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/uuid.h"

namespace squall::broker {

// A topic has either an id or a name, as in the request.
struct TopicUse {
  std::int64_t connection = 0;
  std::int16_t api_key = 0;
  Uuid topic_id;
  std::string_view topic;
};

// Direct-mapped: a collision only costs a decision.
class GrantCache {
 public:
  // `version` is that of the ACLs, and is never 0.
  [[nodiscard]] bool contains(const TopicUse& use, std::uint64_t version) const {
    const Entry& entry = entries_[slot_of(use)];
    return entry.version == version && entry.connection == use.connection && entry.api_key == use.api_key &&
           entry.topic_id == use.topic_id && entry.topic == use.topic;
  }
  void add(const TopicUse& use, std::uint64_t version) {
    constexpr std::size_t topic_bytes_max = 249;
    if (use.topic.size() > topic_bytes_max) return;
    entries_[slot_of(use)] = {version, use.connection, use.api_key, use.topic_id, std::string{use.topic}};
  }

 private:
  static constexpr unsigned slot_bits = 12;

  struct Entry {
    std::uint64_t version = 0;
    std::int64_t connection = 0;
    std::int16_t api_key = 0;
    Uuid topic_id;
    std::string topic;
  };

  // Names usually differ in their last characters.
  [[nodiscard]] static std::size_t slot_of(const TopicUse& use) {
    constexpr std::size_t hashed_bytes = 4;
    std::uint64_t key = use.topic.size();
    for (const char c : use.topic.substr(use.topic.size() - std::min(use.topic.size(), hashed_bytes))) {
      key = (key << 8U) | static_cast<std::uint8_t>(c);
    }
    key += use.topic_id.least_significant + (static_cast<std::uint64_t>(use.connection) << 40U) +
           static_cast<std::uint64_t>(use.api_key);
    return (key * 0x9e37'79b9'7f4a'7c15U) >> (64 - slot_bits);
  }

  std::vector<Entry> entries_ = std::vector<Entry>(std::size_t{1} << slot_bits);
};

}  // namespace squall::broker
