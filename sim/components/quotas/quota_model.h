// Kafka's rules for quotas: the admin API (KIP-546), precedence and sharing (KIP-55), sampled rates (KIP-13) and the token
// bucket (KIP-599). Times are in milliseconds. Every value is a multiple of 1/4, so all arithmetic is exact.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "core/protocol/error_code.h"

namespace squall::components::quotas_search {

using protocol::ErrorCode;

inline constexpr std::string_view produce_key = "producer_byte_rate";
inline constexpr std::string_view fetch_key = "consumer_byte_rate";
inline constexpr std::string_view request_key = "request_percentage";
inline constexpr std::string_view mutation_key = "controller_mutation_rate";
inline constexpr std::string_view connection_key = "connection_creation_rate";

// Stands for the null name of a default entity. A filter may also use `any_name`.
inline constexpr std::string_view default_name = "default";
inline constexpr std::string_view any_name = "any";

using Entity = std::map<std::string_view, std::string_view>;  // names by entity type
using Quotas = std::map<Entity, std::map<std::string_view, double>>;

struct Alteration {
  Entity entity;
  std::vector<std::pair<std::string_view, std::optional<double>>> values;  // no value removes the key
};

[[nodiscard]] bool takes_fractions(std::string_view key);
[[nodiscard]] std::map<Entity, ErrorCode> alter(Quotas& quotas, const std::vector<Alteration>& request, bool validate_only);
[[nodiscard]] ErrorCode filter_error(const Entity& filter);
[[nodiscard]] Quotas matching(const Quotas& quotas, const Entity& filter, bool strict);

// The legal throttle times.
struct Delay {
  std::int64_t least = 0;
  std::int64_t most = 0;

  [[nodiscard]] Delay at_most(std::int64_t limit) const;
  [[nodiscard]] Delay at_least(Delay other) const;
};

struct Window {
  std::int64_t samples;
  std::int64_t sample_ms;
};

// The usage of all clients that share a quota. It outlives changes of the quota's value.
class Allowance {
 public:
  explicit Allowance(Window window) : window_{window} {}
  // Must precede the other calls.
  Allowance& at(std::int64_t now, double per_second);

  void record(std::int64_t units);
  [[nodiscard]] std::int64_t used() const;
  [[nodiscard]] std::int64_t burst() const;
  [[nodiscard]] Delay delay(std::int64_t more_units = 0) const;
  [[nodiscard]] Delay retry_pause() const;

  void take_tokens(std::int64_t count);
  [[nodiscard]] Delay debt() const;

 private:
  [[nodiscard]] std::int64_t shortest_ms() const;
  [[nodiscard]] std::int64_t capacity(std::int64_t rate) const;
  [[nodiscard]] std::int64_t tokens(std::int64_t rate) const;

  Window window_;
  std::int64_t now_ = 0;
  std::int64_t rate_ = 1;                         // in parts of a unit per millisecond
  std::map<std::int64_t, std::int64_t> samples_;  // units by start time
  std::optional<std::int64_t> tokens_;            // in parts of a unit, at `taken_at_`; none before the first use
  std::int64_t taken_at_ = 0;
  std::int64_t taken_rate_ = 1;
};

struct Client {
  std::string_view user;
  std::string_view id;
  std::string_view address;
};

struct UsageModel {
  // Null if no quota applies. Squall measures no usage then, whereas Kafka does if another client has a quota.
  [[nodiscard]] Allowance* find(const Quotas& quotas, std::string_view key, const Client& client, std::int64_t now);
  // Counts a connection against the limit of a listener or of the broker (KIP-612). A rate of 0 stands for no limit.
  [[nodiscard]] Delay accept(std::string_view limit, std::int64_t rate, std::int64_t now);

  Window window;
  Window mutation_window;
  // By key, user or address, and client id.
  std::map<std::tuple<std::string_view, std::string_view, std::string_view>, Allowance> allowances{};
};

}  // namespace squall::components::quotas_search
