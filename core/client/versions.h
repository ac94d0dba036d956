// Which versions of each request both sides have.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>

namespace squall::client {

// From this version on Produce and Fetch name topics by id alone (KIP-516).
inline constexpr std::int16_t topic_ids_from = 13;

// From this version on, a transactional Produce adds its partitions to the transaction (KIP-890).
inline constexpr std::int16_t produce_adds_partitions_from = 12;

// The highest version of an API that a client uses.
struct VersionLimit {
  std::int16_t api_key = 0;
  std::int16_t version = 0;
};

// What the peer said in its ApiVersions answer.
class ApiVersions {
 public:
  void set(std::int16_t key, std::int16_t low, std::int16_t high) {
    if (key >= 0 && static_cast<std::size_t>(key) < ranges_.size()) ranges_[static_cast<std::size_t>(key)] = {low, high};
  }

  // The highest version of a request that both sides have, at most `version_max`, and none under development.
  template <class Request>
  [[nodiscard]] std::optional<std::int16_t> choose(std::int16_t version_max = INT16_MAX) const {
    const Range& peer = ranges_[static_cast<std::size_t>(Request::api_key)];
    const std::int16_t high = std::min({peer.high, Request::version_max_stable, version_max});
    const std::int16_t low = std::max(peer.low, Request::version_min);
    if (high < low) return std::nullopt;
    return high;
  }

  // The finalized level of the feature transaction.version (KIP-890); 0 if the peer reports none.
  std::int16_t transaction_version = 0;

 private:
  struct Range {
    std::int16_t low = 0;
    std::int16_t high = -1;
  };
  static constexpr std::size_t keys_max = 128;
  std::array<Range, keys_max> ranges_{};
};

}  // namespace squall::client
