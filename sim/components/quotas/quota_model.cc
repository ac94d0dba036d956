#include "sim/components/quotas/quota_model.h"

#include <algorithm>
#include <cmath>
#include <set>

namespace squall::components::quotas_search {
namespace {

constexpr std::int64_t parts_per_unit = 4000;  // a quarter of a unit per second is one part per millisecond

// Either rounding is legal. A time of weeks may be cut, because the response has 32 bits for it.
Delay time_for(std::int64_t parts, std::int64_t rate) {
  if (parts <= 0) return {};
  return {std::min<std::int64_t>(parts / rate, INT32_MAX / 2), std::min<std::int64_t>((parts + rate - 1) / rate, INT32_MAX)};
}

bool is_valid_value(bool for_address, std::string_view key, double value) {
  const bool is_known = for_address ? key == connection_key : key == produce_key || key == fetch_key || takes_fractions(key);
  if (!is_known || !std::isfinite(value) || value <= 0) return false;
  return takes_fractions(key) || (std::floor(value) == value && (!for_address || value <= INT32_MAX));
}

bool is_valid(const Alteration& alteration) {
  const Entity& entity = alteration.entity;
  if (entity.empty() || filter_error(entity) != ErrorCode::none) return false;
  for (const auto& [type, name] : entity) {
    if (name.empty() || (type == "ip" && name != default_name && !name.contains('.') && !name.contains(':'))) return false;
  }
  std::set<std::string_view> keys;
  for (const auto& [key, value] : alteration.values) {
    if (!keys.insert(key).second || (value && !is_valid_value(entity.contains("ip"), key, *value))) return false;
  }
  return true;
}

// The lowest rank wins: the client's own name, the default, and then an entity without this type. None if the name differs.
std::optional<int> rank_of(const Entity& entity, std::string_view type, std::string_view name) {
  const auto part = entity.find(type);
  if (part == entity.end()) return 2;
  if (part->second == default_name) return 1;
  return part->second == name ? std::optional{0} : std::nullopt;
}

}  // namespace

bool takes_fractions(std::string_view key) { return key == request_key || key == mutation_key; }

// Kafka applies the first of two entries for an entity, and Squall neither (docs/reference/quotas.md).
std::map<Entity, ErrorCode> alter(Quotas& quotas, const std::vector<Alteration>& request, bool validate_only) {
  std::map<Entity, ErrorCode> errors;
  for (const Alteration& alteration : request) {
    const bool is_accepted = is_valid(alteration) && std::ranges::count(request, alteration.entity, &Alteration::entity) == 1;
    errors[alteration.entity] = is_accepted ? ErrorCode::none : ErrorCode::invalid_request;
    if (!is_accepted || validate_only) continue;
    auto& values = quotas[alteration.entity];
    for (const auto& [key, value] : alteration.values) {
      values.erase(key);
      if (value) values[key] = *value;
    }
    if (values.empty()) quotas.erase(alteration.entity);
  }
  return errors;
}

ErrorCode filter_error(const Entity& filter) {
  if (filter.size() > filter.count("user") + filter.count("client-id") + filter.count("ip"))
    return ErrorCode::unsupported_version;
  return filter.contains("ip") && filter.size() > 1 ? ErrorCode::invalid_request : ErrorCode::none;
}

Quotas matching(const Quotas& quotas, const Entity& filter, bool strict) {
  Quotas found;
  for (const auto& [entity, values] : quotas) {
    bool matches = !strict || entity.size() == filter.size();
    for (const auto& [type, name] : filter)
      matches = matches && entity.contains(type) && (name == any_name || entity.at(type) == name);
    if (matches) found.emplace(entity, values);
  }
  return found;
}

Delay Delay::at_most(std::int64_t limit) const { return {std::min(least, limit), std::min(most, limit)}; }

Delay Delay::at_least(Delay other) const { return {std::max(least, other.least), std::max(most, other.most)}; }

// A sample expires a window after its start, as in Squall and older Kafka releases. Kafka 4.4 counts from its last event.
Allowance& Allowance::at(std::int64_t now, double per_second) {
  now_ = now;
  rate_ = static_cast<std::int64_t>(per_second * parts_per_unit) / 1000;
  samples_.erase(samples_.begin(), samples_.upper_bound(now - window_.samples * window_.sample_ms));
  return *this;
}

void Allowance::record(std::int64_t units) {
  const auto current = samples_.upper_bound(now_ - window_.sample_ms);
  samples_[current == samples_.end() ? now_ : current->first] += units;
}

std::int64_t Allowance::used() const {
  std::int64_t sum = 0;
  for (const auto& sample : samples_) sum += sample.second;
  return sum;
}

// With a single sample, Kafka permits no burst at all, and Squall that of one sample.
std::int64_t Allowance::shortest_ms() const { return std::max<std::int64_t>(window_.samples - 1, 1) * window_.sample_ms; }

std::int64_t Allowance::burst() const { return rate_ * shortest_ms() / parts_per_unit; }

// Kafka pads a short history with whole samples, and Squall only up to the documented burst. Both are accepted.
Delay Allowance::delay(std::int64_t more_units) const {
  const std::int64_t history = samples_.empty() ? 0 : now_ - samples_.begin()->first;
  const auto measured_over = [&](std::int64_t padded) {
    return time_for((used() + more_units) * parts_per_unit - rate_ * std::max(history, padded), rate_);
  };
  return {measured_over(shortest_ms() + history % window_.sample_ms).least, measured_over(shortest_ms()).most};
}

// Squall pauses a withheld fetch for up to 100 ms while a retry cannot succeed.
Delay Allowance::retry_pause() const {
  const std::int64_t history = samples_.empty() ? 0 : now_ - samples_.begin()->first;
  const std::int64_t pause = std::clamp<std::int64_t>(shortest_ms() - history, 0, 100);
  return {pause, pause};
}

std::int64_t Allowance::capacity(std::int64_t rate) const { return rate * window_.samples * window_.sample_ms; }

std::int64_t Allowance::tokens(std::int64_t rate) const {
  // A bucket that has filled at its old rate counts as full at a new one. Kafka may still have to add the difference.
  if (rate != taken_rate_ && tokens(taken_rate_) == capacity(taken_rate_)) return capacity(rate);
  if (!tokens_ || now_ - taken_at_ > (capacity(rate) - *tokens_) / rate) return capacity(rate);
  return std::min(*tokens_ + (now_ - taken_at_) * rate, capacity(rate));
}

void Allowance::take_tokens(std::int64_t count) {
  tokens_ = tokens(rate_) - count * parts_per_unit;
  taken_at_ = now_;
  taken_rate_ = rate_;
}

Delay Allowance::debt() const { return time_for(-tokens(rate_), rate_); }

Allowance* UsageModel::find(const Quotas& quotas, std::string_view key, const Client& client, std::int64_t now) {
  const std::string_view owner_type = key == connection_key ? "ip" : "user";
  const std::string_view owner = key == connection_key ? client.address : client.user;
  std::map<std::pair<int, int>, const Quotas::value_type*> by_rank;
  for (const auto& quota : quotas) {
    if (!quota.second.contains(key)) continue;
    const auto owner_rank = rank_of(quota.first, owner_type, owner);
    const auto id_rank = rank_of(quota.first, "client-id", client.id);
    if (owner_rank && id_rank) by_rank[{*owner_rank, *id_rank}] = &quota;
  }
  if (by_rank.empty()) return nullptr;
  const auto& [entity, values] = *by_rank.begin()->second;
  const std::tuple sharers{key, entity.contains(owner_type) ? owner : "", entity.contains("client-id") ? client.id : ""};
  Allowance& allowance = allowances.try_emplace(sharers, key == mutation_key ? mutation_window : window).first->second;
  constexpr double ms_per_percent = 10;
  return &allowance.at(now, values.at(key) * (key == request_key ? ms_per_percent : 1));
}

Delay UsageModel::accept(std::string_view limit, std::int64_t rate, std::int64_t now) {
  if (rate == 0) return {};
  Allowance& allowance = allowances.try_emplace({limit, "", ""}, window).first->second;
  allowance.at(now, static_cast<double>(rate)).record(1);
  return allowance.delay().at_most(window.sample_ms);
}

}  // namespace squall::components::quotas_search
