#include "sim/features/applications/traffic/retry_chains.h"

#include <algorithm>

namespace squall::scenarios {

std::optional<Instant> RetryChains::sent(std::uint64_t digest, const Carrier& batch) {
  const auto found = chains_.find(digest);
  if (found == chains_.end()) return std::nullopt;
  Chain& chain = found->second;
  if (!chain.awaits_retry || chain.first.client != batch.client) chain.is_ambiguous = true;
  if (chain.is_ambiguous) return std::nullopt;
  chain.awaits_retry = false;
  chain.attempts.push_back({batch.serial});
  return chain.first.sent;
}

void RetryChains::in_doubt(std::uint64_t digest, const Carrier& batch) {
  const auto found = chains_.find(digest);
  if (found == chains_.end()) {
    overflowed_ = overflowed_ || chains_.size() == chains_max;
    if (chains_.size() < chains_max) chains_.emplace(digest, Chain{batch, {{batch.serial}}});
    return;
  }
  Chain& chain = found->second;
  if (chain.awaits_retry || chain.attempts.back().serial != batch.serial) chain.is_ambiguous = true;
  chain.awaits_retry = true;
}

void RetryChains::acknowledged(std::uint64_t digest, const Carrier& batch, std::int64_t offset) {
  const auto found = chains_.find(digest);
  if (found == chains_.end()) return;
  Chain& chain = found->second;
  const auto attempt = std::ranges::find(chain.attempts, batch.serial, &Attempt::serial);
  if (attempt == chain.attempts.end()) {
    chain.is_ambiguous = true;
  } else if (chain.attempts.size() == 1) {
    chains_.erase(found);  // it was only slow
  } else {
    // An idempotent producer does not repeat a request that is only slow, so the application has sent two equal records.
    if (chain.first.is_idempotent && attempt == chain.attempts.begin()) chain.is_ambiguous = true;
    attempt->offset = offset;
    if (attempt + 1 == chain.attempts.end()) chain.awaits_retry = false;
  }
}

std::int64_t RetryChains::count_failed(const std::function<bool(std::uint64_t serial)>& is_in_flight) const {
  const auto has_failed = [&](const Attempt& attempt) { return attempt.offset < 0 && !is_in_flight(attempt.serial); };
  return std::ranges::count_if(chains_, [&](const auto& entry) {
    const Chain& chain = entry.second;
    return chain.awaits_retry && !chain.is_ambiguous && std::ranges::all_of(chain.attempts, has_failed);
  });
}

const RetryChains::Chain* RetryChains::retried(std::uint64_t digest) const {
  const auto found = chains_.find(digest);
  return found == chains_.end() || found->second.is_ambiguous || found->second.attempts.size() < 2 ? nullptr : &found->second;
}

}  // namespace squall::scenarios
