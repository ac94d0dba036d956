// Kafka's rules for one transactional id (KIP-98, KIP-360, KIP-890). "Squall:" marks a difference that
// docs/internals/transactions.md states.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "core/protocol/error_code.h"

namespace squall::components::transactions_search {

inline constexpr std::int32_t last_client_epoch = 32766;
inline constexpr std::int32_t timeout_ms_max = 5000;

// The values are those of TransactionLogValue.
enum class Phase : std::uint8_t { empty, ongoing, prepare_commit, prepare_abort, complete_commit, complete_abort };

struct Producer {
  std::int64_t id = -1;
  std::int32_t epoch = -1;  // wider than on the wire, so that the model does not overflow with the server
  bool operator==(const Producer&) const = default;
};

using Partitions = std::set<std::int32_t>;  // numbered across topics

struct IdState {
  Phase phase = Phase::empty;
  Producer producer{};
  std::int64_t previous_id = -1;
  std::int64_t next_id = -1;
  std::int32_t retry_epoch = -1;  // InitProducerId with this epoch repeats the last bump
  std::int32_t timeout_ms = 0;
  Partitions partitions{};
  std::int64_t start_ms = -1;
  std::int64_t update_ms = -1;
  bool new_protocol = false;  // transaction version 2

  [[nodiscard]] bool is_prepared() const { return phase == Phase::prepare_commit || phase == Phase::prepare_abort; }
  [[nodiscard]] bool is_idle() const { return phase != Phase::ongoing && !is_prepared(); }
  bool operator==(const IdState&) const = default;
};

enum class Api : std::uint8_t { init, add, verify, end, describe };

struct Request {
  Api api = Api::describe;
  std::optional<Producer> producer{};
  Partitions partitions{};
  std::int32_t timeout_ms = 0;
  bool commit = false;
  bool new_protocol = false;
  std::int64_t unused_id = -1;  // for a decision that needs a new producer id
};

struct Cluster {
  std::int64_t wall_ms = 0;
  std::int16_t version = 0;  // transaction.version
  std::int32_t initial_epoch = 0;
};

struct Decision {
  protocol::ErrorCode error = protocol::ErrorCode::none;
  std::optional<Producer> producer{};
  Partitions missing{};
  std::optional<IdState> next{};  // must be committed before the response
};

[[nodiscard]] Decision decide(const std::optional<IdState>& state, const Request& request, const Cluster& cluster);
// Squall: these requests may wait for the markers of a prepared transaction.
[[nodiscard]] bool may_be_held(const Request& request);
// The coordinator's own abort, after a timeout or for a new producer.
[[nodiscard]] IdState fenced(const IdState& state, const Cluster& cluster);
[[nodiscard]] IdState completed(const IdState& state, const Cluster& cluster);
// The state that a new coordinator loads from a record that is written now.
[[nodiscard]] IdState stored(IdState state, const Cluster& cluster);

[[nodiscard]] std::string_view text(Phase phase);
[[nodiscard]] std::string text(const Producer& producer);
[[nodiscard]] std::string text(const Partitions& partitions);
[[nodiscard]] std::string text(const std::optional<IdState>& state);
[[nodiscard]] std::string text(const Request& request);

}  // namespace squall::components::transactions_search
