// Links the attempts to write one record to one partition. A record has no identity on the wire, so it goes by a digest.
//
// A chain starts when an attempt fails or is slow. The next record with that digest from the same client.id is its retry.
// Any other record with the digest makes the chain ambiguous, and an ambiguous chain proves nothing.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "sim/features/applications/traffic/client_activity.h"

namespace squall::scenarios {

class RetryChains {
 public:
  static constexpr std::size_t chains_max = 100'000;

  // The batch that carries an attempt.
  struct Carrier {
    const ClientActivity* client = nullptr;
    std::uint64_t serial = 0;
    Instant sent{};
    bool is_idempotent = false;
  };

  struct Attempt {
    std::uint64_t serial = 0;
    std::int64_t offset = -1;  // if it was acknowledged
  };

  struct Chain {
    Carrier first;
    std::vector<Attempt> attempts;
    bool awaits_retry = true;
    bool is_ambiguous = false;
  };

  // If this is a retry, returns when the first attempt was sent.
  std::optional<Instant> sent(std::uint64_t digest, const Carrier& batch);
  // The client may retry this attempt. Call it at most once for each.
  void in_doubt(std::uint64_t digest, const Carrier& batch);
  void acknowledged(std::uint64_t digest, const Carrier& batch, std::int64_t offset);

  // Null unless the record was retried, and its chain is unambiguous.
  [[nodiscard]] const Chain* retried(std::uint64_t digest) const;
  // The records of which every attempt has failed, without the ambiguous ones.
  [[nodiscard]] std::int64_t count_failed(const std::function<bool(std::uint64_t serial)>& is_in_flight) const;
  [[nodiscard]] bool empty() const { return chains_.empty(); }
  [[nodiscard]] bool overflowed() const { return overflowed_; }

 private:
  std::map<std::uint64_t, Chain> chains_;
  bool overflowed_ = false;
};

}  // namespace squall::scenarios
