#include "harness/scenario/language/client_profile.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "harness/scenario/language/client_properties.h"
#include "harness/scenario/language/parse_internal.h"
#include "harness/scenario/language/settings.h"

namespace squall::scenarios {
namespace {

constexpr std::int64_t client_ms = 1'000'000;
constexpr std::int64_t client_hour = 3'600'000 * client_ms;

constexpr auto shared_client_keys = [] {
  using enum ClientKey::Scope;
  return std::to_array<ClientKey>({
      {"retry_backoff", &WorkloadSpec::retry_backoff, all, client_ms, client_hour},
      {"retry_backoff_max", &WorkloadSpec::retry_backoff_max, all, client_ms, client_hour},
      {"reconnect_backoff", &WorkloadSpec::reconnect_backoff, all, client_ms, client_hour},
      {"reconnect_backoff_max", &WorkloadSpec::reconnect_backoff_max, all, client_ms, client_hour},
      {"connect_timeout", &WorkloadSpec::connect_timeout, all, client_ms, INT64_MAX},
      {"metadata_max_age", &WorkloadSpec::metadata_max_age, all, client_ms, INT64_MAX},
      {"buffer_size", &WorkloadSpec::buffer_size, writers, 1, INT64_MAX},
      {"request_size", &WorkloadSpec::request_size, writers, 1, INT32_MAX},
      {"ack_timeout", &WorkloadSpec::ack_timeout, writers, 0, client_hour},
      {"buffer_records", &WorkloadSpec::buffer_records, produce, 0, INT32_MAX},
      {"max_block", &WorkloadSpec::max_block, produce_and_table, client_ms, INT64_MAX},
      {"retries", &WorkloadSpec::retries, produce, 0, INT32_MAX},
      {"sticky_linger", &WorkloadSpec::sticky_linger, produce, 0, client_hour},
      {"fetch_size", &WorkloadSpec::fetch_size, consume, 1, INT32_MAX},
      {"fetch_backoff", &WorkloadSpec::fetch_backoff, consume, 0, client_hour},
  });
}();

// Kafka 4.4 and librdkafka 2.16. Empty: the default of `WorkloadSpec`.
struct ProfileDefault {
  std::string_view key;
  std::string_view java;
  std::string_view librdkafka;
};
constexpr auto profile_defaults = std::to_array<ProfileDefault>({
    {"request_timeout", "30s", "60s"}, {"ack_timeout", "", "30s"},          {"delivery_timeout", "2m", "5m"},
    {"connect_timeout", "", "30s"},    {"reconnect_backoff", "", "100ms"},  {"reconnect_backoff_max", "", "10s"},
    {"idempotence", "", "false"},      {"in_flight", "", "1000"},           {"partition", "default", "default"},
    {"linger", "5ms", "5ms"},          {"batch_size", "", "1000000"},       {"request_size", "", "1000000"},
    {"buffer_size", "", "1GiB"},       {"buffer_records", "", "100000"},    {"max_block", "1m", "5m"},
    {"fetch_backoff", "", "500ms"},    {"transaction_timeout", "1m", "1m"}, {"session_timeout", "45s", "45s"},
    {"max_poll_interval", "5m", "5m"},
});

}  // namespace

bool ClientKey::applies_to(WorkloadKind kind) const {
  switch (scope) {
    case Scope::produce: return kind == WorkloadKind::produce;
    case Scope::produce_and_table: return kind == WorkloadKind::produce || kind == WorkloadKind::table;
    case Scope::consume: return kind == WorkloadKind::consume;
    case Scope::writers: return has_client_profile(kind) && kind != WorkloadKind::consume;
    case Scope::all: break;
  }
  return has_client_profile(kind);
}

std::span<const ClientKey> client_keys() { return shared_client_keys; }

std::optional<Value> profile_default(const WorkloadSpec& workload, std::string_view key, Unit unit) {
  if (workload.client == ClientProfile::squall) return std::nullopt;
  // librdkafka lowers its default to Java's for an idempotent producer.
  if (key == "in_flight" && workload.idempotence != Value::word("false")) return std::nullopt;
  const auto row = std::ranges::find(profile_defaults, key, &ProfileDefault::key);
  if (row == profile_defaults.end()) return std::nullopt;
  const std::string_view text = workload.client == ClientProfile::java ? row->java : row->librdkafka;
  if (text.empty()) return std::nullopt;
  auto value = Value::parse(text, unit);
  SQUALL_ASSERT(value.has_value(), "the defaults of the client profiles are valid");
  return std::move(*value);
}

ClientProfile parse_client_profile(Section& section) {
  const auto given = section.value("client", Unit::word, {}, client_profile_names);
  if (given && !given->is_fixed())
    section.fail("client", "must be one client, not a distribution; compare clients with --vary");
  if (!given || !given->is_fixed()) return section.has("properties") ? ClientProfile::java : ClientProfile::squall;
  return static_cast<ClientProfile>(std::ranges::find(client_profile_names, given->to_string()) - client_profile_names.begin());
}

void parse_client(Section& section, WorkloadSpec& into) {
  into.client = parse_client_profile(section);
  const ClientValues from_file = read_client_properties(section, into.kind, into.client);
  if (into.client != ClientProfile::squall || !from_file.empty()) {
    for (const WorkloadSetting& setting : workload_settings()) {
      if (!setting.belongs_to(into.kind)) continue;
      const auto found = from_file.find(setting.key);
      into.*setting.member = found != from_file.end() ? found->second : setting.fallback(into);
      // The default of `in_flight`, which comes later, depends on it.
      if (setting.key == "idempotence") section.read(setting.key, Unit::word, into.idempotence, {}, truths);
    }
  }
  for (const ClientKey& key : shared_client_keys) {
    if (key.applies_to(into.kind)) section.read(key.name, (into.*key.member).unit(), into.*key.member, {key.least, key.most});
  }
}

void check_client(Section& section, WorkloadSpec& workload) {
  const auto has = [&](std::string_view key) { return section.raw().contains(key); };
  if (workload.kind == WorkloadKind::consume) return;
  const bool may_be_idempotent = workload.idempotence != Value::word("false") && workload.in_flight.least() <= 5 &&
                                 (!workload.acks.is_fixed() || workload.acks == Value::word("all"));
  // A workload's `acks` overrides a file's enable.idempotence.
  if (!may_be_idempotent && has("properties")) workload.idempotence = Value::word("false");
  if (workload.churn && !may_be_idempotent) {
    section.fail("churn", R"(needs idempotence = true and acks = "all": other producers have no producer id)");
  }
  for (const auto& [key, limit] :
       {std::pair{"request_size", workload.request_size.least()}, std::pair{"buffer_size", workload.buffer_size.least()}}) {
    if ((workload.client == ClientProfile::squall && !has(key)) || workload.record_size.greatest() <= limit) continue;
    section.fail("record_size",
                 fmt::format("exceeds the client's `{}` of {}, so the client would reject the record; raise `{}`", key,
                             show_quantity(limit, Unit::bytes), key));
  }
}

}  // namespace squall::scenarios
