#include "broker/config/passive_keys.h"

#include <re2/re2.h>

#include <algorithm>
#include <set>

#include "broker/config/key_effect.h"
#include "broker/config/security_keys.h"

namespace squall::broker {
namespace passive {
namespace {

constexpr ConfigKey row(std::string_view name, ConfigType type, std::int64_t min = INT64_MIN, std::int64_t max = INT64_MAX,
                        std::optional<std::string_view> fallback = std::nullopt) {
  return no_effect({name, type, fallback, min, max, {}, "Stored; no effect."});
}

constexpr std::array broker_keys{
    row("group.consumer.assignment.interval.ms", ConfigType::int32, 0, 15'000),
    row("group.consumer.assignor.offload.enable", ConfigType::boolean),
    row("group.coordinator.cached.buffer.max.bytes", ConfigType::int32, 524'288),
    row("group.share.assignment.interval.ms", ConfigType::int32, 0, 15'000),
    row("group.share.assignor.offload.enable", ConfigType::boolean),
    row("group.streams.assignment.interval.ms", ConfigType::int32, 0, 15'000),
    row("group.streams.assignor.offload.enable", ConfigType::boolean),
    row("metric.reporters", ConfigType::list),
    row("remote.log.manager.follower.thread.pool.size", ConfigType::int32, 1),
    row("sasl.kerberos.kinit.cmd", ConfigType::string),
    row("sasl.kerberos.min.time.before.relogin", ConfigType::int64),
    row("sasl.kerberos.principal.to.local.rules", ConfigType::list),
    row("sasl.kerberos.service.name", ConfigType::string),
    row("sasl.kerberos.ticket.renew.jitter", ConfigType::decimal),
    row("sasl.kerberos.ticket.renew.window.factor", ConfigType::decimal),
    row("sasl.login.refresh.buffer.seconds", ConfigType::int16, INT16_MIN, INT16_MAX),
    row("sasl.login.refresh.min.period.seconds", ConfigType::int16, INT16_MIN, INT16_MAX),
    row("sasl.login.refresh.window.factor", ConfigType::decimal),
    row("sasl.login.refresh.window.jitter", ConfigType::decimal),
    row("share.coordinator.cached.buffer.max.bytes", ConfigType::int32, 524'288),
};
constexpr ConfigKey listener_threads = row("num.network.threads", ConfigType::int32, 1);

constexpr std::array subscription_keys{
    row("interval.ms", ConfigType::int32, 100, 3'600'000, "300000"),
    row("match", ConfigType::list, 0, 0, ""),
    row("metrics", ConfigType::list, 0, 0, ""),
};

const ConfigKey* find_in(std::span<const ConfigKey> keys, std::string_view name) {
  const auto found = std::ranges::find(keys, name, &ConfigKey::name);
  return found == keys.end() ? nullptr : &*found;
}

bool is_client_selector(const std::string& entry) {
  std::string pattern;
  return RE2::FullMatch(entry,
                        R"(client_(?:id|instance_id|software_name|software_version|source_address|source_port)\s*=\s*([^=]+))",
                        &pattern) &&
         RE2{pattern, RE2::Quiet}.ok();
}

bool is_reset_strategy(const std::string& text) {
  return RE2::FullMatch(
             text, R"(earliest|latest|by_duration:(?i:P(\d{1,9}D)?(T(\d{1,9}H)?(\d{1,9}M)?(\d{1,9}([.,]\d{0,9})?S)?)?))") &&
         !RE2::PartialMatch(text, ":.*[PpTt]$");
}

std::optional<std::string> check_list(std::string_view key, std::string_view text) {
  const std::vector<std::string> entries = parse_list(text);
  if (!text.empty() && std::ranges::count(text, ',') >= std::ssize(entries)) return "must not have an empty entry";
  if (key == "match" && !std::ranges::all_of(entries, is_client_selector)) {
    return "must list entries such as client_id=PATTERN, with a client selector of KIP-714 and an RE2 pattern";
  }
  if (key == "streams.rack.aware.assignment.tags" && std::set(entries.begin(), entries.end()).size() < entries.size()) {
    return "must not list a tag twice";
  }
  if (key == "metric.reporters" && !text.empty() && text != "org.apache.kafka.common.metrics.JmxReporter") {
    return "Java plug-ins are not supported; metrics are served at squall.metrics.port";
  }
  return std::nullopt;
}

}  // namespace
}  // namespace passive

std::span<const ConfigKey> passive_broker_keys() { return passive::broker_keys; }
std::span<const ConfigKey> client_metrics_keys() { return passive::subscription_keys; }
const ConfigKey* find_client_metrics_key(std::string_view name) { return passive::find_in(passive::subscription_keys, name); }

const ConfigKey* find_passive_broker_key(std::string_view name) {
  if (name.starts_with("listener.name.") && name.ends_with(".num.network.threads")) return &passive::listener_threads;
  return passive::find_in(passive::broker_keys, key_after_listener_prefix(name).value_or(name));
}

std::optional<std::string> check_passive_value(const ConfigKey& key, std::string_view text) {
  if (auto wrong = check_value(key, text)) return wrong;
  text = trim(text);
  if (key.type == ConfigType::list) return passive::check_list(key.name, text);
  if (key.name == "errors.deadletterqueue.topic.name" && text.starts_with("__")) return "must not start with '__'";
  if (key.name == "share.auto.offset.reset" && !passive::is_reset_strategy(std::string{text})) {
    return "must be earliest, latest, or by_duration: with an ISO 8601 duration such as PT1H";
  }
  return std::nullopt;
}

}  // namespace squall::broker
