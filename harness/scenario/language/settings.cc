#include "harness/scenario/language/settings.h"

#include <array>

#include "base/assert.h"
#include "harness/scenario/language/client_profile.h"

namespace squall::scenarios {
namespace {

constexpr auto produce = WorkloadKind::produce;
constexpr auto consume = WorkloadKind::consume;
constexpr auto admin = WorkloadKind::admin;
constexpr auto znodes = WorkloadKind::znodes;
constexpr auto keyed_table = WorkloadKind::table;

constexpr auto settings = std::to_array<WorkloadSetting>({
    {"clients", &WorkloadSpec::clients, produce, true},
    {"start", &WorkloadSpec::start, produce, true},
    {"request_timeout", &WorkloadSpec::request_timeout, produce, true},
    {"api_versions", &WorkloadSpec::api_versions, produce, true},
    {"acks", &WorkloadSpec::acks, produce},
    {"idempotence", &WorkloadSpec::idempotence, produce},
    {"compression", &WorkloadSpec::compression, produce},
    {"record_size", &WorkloadSpec::record_size, produce, false, true},
    {"keys", &WorkloadSpec::keys, produce, false, true},
    {"partition", &WorkloadSpec::partition, produce},
    {"batch_size", &WorkloadSpec::batch_size, produce},
    {"linger", &WorkloadSpec::linger, produce},
    {"in_flight", &WorkloadSpec::in_flight, produce},
    {"first_sequence", &WorkloadSpec::first_sequence, produce},
    {"headers", &WorkloadSpec::headers, produce},
    {"delivery_timeout", &WorkloadSpec::delivery_timeout, produce},
    {"records", &WorkloadSpec::records, produce},
    {"from", &WorkloadSpec::from, consume},
    {"max_wait", &WorkloadSpec::max_wait, consume},
    {"min_bytes", &WorkloadSpec::min_bytes, consume},
    {"max_bytes", &WorkloadSpec::max_bytes, consume},
    {"think", &WorkloadSpec::think, consume, false, true},
    {"rewind", &WorkloadSpec::rewind, consume, false, true},
    {"protocol", &WorkloadSpec::protocol, consume},
    {"assignor", &WorkloadSpec::assignor, consume},
    {"instance_ids", &WorkloadSpec::instance_ids, consume},
    {"regex", &WorkloadSpec::regex, consume},
    {"commit", &WorkloadSpec::commit, consume},
    {"commit_interval", &WorkloadSpec::commit_interval, consume},
    {"session_timeout", &WorkloadSpec::session_timeout, consume},
    {"heartbeat_interval", &WorkloadSpec::heartbeat_interval, consume},
    {"max_poll_interval", &WorkloadSpec::max_poll_interval, consume},
    {"poll_records", &WorkloadSpec::poll_records, consume},
    {"work", &WorkloadSpec::work, consume, false, true},
    {"work_start", &WorkloadSpec::work_start, consume},
    {"rewind_at", &WorkloadSpec::rewind_at, consume},
    {"poison", &WorkloadSpec::poison, consume},
    {"stay", &WorkloadSpec::stay, consume, false, true},
    {"away", &WorkloadSpec::away, consume, false, true},
    {"abandon", &WorkloadSpec::abandon, consume},
    {"lose_response", &WorkloadSpec::lose_response, consume},
    {"zombie_commit", &WorkloadSpec::zombie_commit, consume},
    {"resubscribe", &WorkloadSpec::resubscribe, consume},
    {"stray_request", &WorkloadSpec::stray_request, consume},
    {"assign_time", &WorkloadSpec::assign_time, consume, false, true},
    {"topics", &WorkloadSpec::topics, admin},
    {"topic_replication", &WorkloadSpec::topic_replication, admin},
    {"paths", &WorkloadSpec::znodes, znodes},
    {"data_size", &WorkloadSpec::data_size, znodes, false, true},
    {"in_flight", &WorkloadSpec::znode_requests, znodes},
    {"session_timeout", &WorkloadSpec::znode_session, znodes},
    {"keys", &WorkloadSpec::table_keys, keyed_table, false, true},
    {"deletes", &WorkloadSpec::deletes, keyed_table},
    {"record_size", &WorkloadSpec::record_size, keyed_table, false, true},
    {"compression", &WorkloadSpec::compression, keyed_table},
    {"batch_size", &WorkloadSpec::batch_size, keyed_table},
    {"linger", &WorkloadSpec::linger, keyed_table},
    {"in_flight", &WorkloadSpec::in_flight, keyed_table},
    {"delivery_timeout", &WorkloadSpec::delivery_timeout, keyed_table},
    {"restore_interval", &WorkloadSpec::restore_interval, keyed_table, false, true},
    {"max_bytes", &WorkloadSpec::max_bytes, keyed_table},
    {"think", &WorkloadSpec::think, keyed_table, false, true},
    {"transaction_size", &WorkloadSpec::table_transaction_size, keyed_table, false, true},
    {"abort", &WorkloadSpec::table_abort, keyed_table},
    {"transaction_timeout", &WorkloadSpec::table_transaction_timeout, keyed_table},
    {"transaction_size", &WorkloadSpec::transaction_size, WorkloadKind::transactions, false, true},
    {"transaction_timeout", &WorkloadSpec::transaction_timeout, WorkloadKind::transactions},
    {"transaction_protocol", &WorkloadSpec::transaction_protocol, WorkloadKind::transactions},
    {"work", &WorkloadSpec::work, WorkloadKind::transactions, false, true},
    {"abort", &WorkloadSpec::abort, WorkloadKind::transactions},
    {"abandon", &WorkloadSpec::abandon, WorkloadKind::transactions},
    {"zombie", &WorkloadSpec::zombie, WorkloadKind::transactions},
    {"hold", &WorkloadSpec::hold, WorkloadKind::transactions},
    {"readers", &WorkloadSpec::readers, WorkloadKind::transactions},
    {"max_bytes", &WorkloadSpec::max_bytes, WorkloadKind::transactions},
    {"compression", &WorkloadSpec::compression, WorkloadKind::transactions},
    {"record_size", &WorkloadSpec::record_size, WorkloadKind::transactions, false, true},
    {"batch_size", &WorkloadSpec::batch_size, WorkloadKind::transactions},
    {"linger", &WorkloadSpec::linger, WorkloadKind::transactions},
    {"delivery_timeout", &WorkloadSpec::delivery_timeout, WorkloadKind::transactions},
    {"protocol", &WorkloadSpec::protocol, WorkloadKind::transactions},
    {"poll_records", &WorkloadSpec::poll_records, WorkloadKind::transactions},
    {"session_timeout", &WorkloadSpec::pipeline_session, WorkloadKind::transactions},
    {"max_poll_interval", &WorkloadSpec::pipeline_poll_interval, WorkloadKind::transactions},
});

}  // namespace

std::span<const WorkloadSetting> workload_settings() {
  static const std::vector<WorkloadSetting> all = [] {
    std::vector<WorkloadSetting> list{settings.begin(), settings.end()};
    for (const ClientKey& key : client_keys()) {
      for (const WorkloadKind kind : {produce, consume, keyed_table, WorkloadKind::transactions}) {
        if (key.applies_to(kind)) list.push_back({key.name, key.member, kind});
      }
    }
    return list;
  }();
  return all;
}

const WorkloadSetting* find_workload_setting(WorkloadKind kind, std::string_view key) {
  for (const WorkloadSetting& setting : workload_settings()) {
    if (setting.belongs_to(kind) && setting.key == key) return &setting;
  }
  return nullptr;
}

Value WorkloadSetting::fallback(const WorkloadSpec& workload) const {
  static const WorkloadSpec defaults;
  return profile_default(workload, key, (defaults.*member).unit()).value_or(defaults.*member);
}

Value fallback_of(const ParameterInfo& parameter) {
  auto value = Value::parse(parameter.fallback, parameter.unit);
  SQUALL_ASSERT(value.has_value(), "the defaults in the table of faults are valid");
  return std::move(*value);
}

}  // namespace squall::scenarios
