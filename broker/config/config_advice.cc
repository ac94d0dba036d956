#include "broker/config/config_advice.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/config/config_keys.h"
#include "broker/config/local_checks.h"
#include "broker/config/spelling.h"
#include "broker/config/topic_config.h"
#include "core/base/quote.h"

namespace squall::broker {
namespace {

class ConfigAdviser {
 public:
  explicit ConfigAdviser(const BrokerConfig& config) : config_{config} {}

  [[nodiscard]] std::vector<ConfigAdvice> all() && {
    on_logs();
    on_connections();
    on_replication();
    on_groups();
    on_security();
    return std::move(advice_);
  }

 private:
  void rejected_by_kafka(bool applies, std::string_view key, std::string_view why) {
    if (applies) advice_.push_back({key, fmt::format("{}; Apache Kafka rejects this", why)});
  }

  void at_least(std::string_view key, std::int64_t minimum) {
    rejected_by_kafka(config_.integer(key) < minimum, key, fmt::format("is below {}", minimum));
  }

  // Names the key that was set.
  void ordered(std::string_view low, std::string_view high) {
    const bool blames_low = config_.given().contains(low);
    rejected_by_kafka(config_.integer(low) > config_.integer(high), blames_low ? low : high,
                      blames_low ? fmt::format("is above {}", high) : fmt::format("is below {}", low));
  }

  void on_logs() {
    const auto cordon = check_cordoned_dirs(config_.text("cordoned.log.dirs").value_or(""), config_);
    rejected_by_kafka(cordon.has_value(), "cordoned.log.dirs", cordon.value_or(""));
    for (const std::string_view key : {"log.cleaner.enable", "log.cleaner.threads"}) {
      if (key.ends_with("enable") ? config_.boolean(key) : config_.integer(key) > 0) continue;
      advice_.push_back({key, "the log cleaner is off, so __consumer_offsets and compacted topics grow without limit"});
    }
    constexpr std::string_view dedupe_key = "log.cleaner.dedupe.buffer.size";
    const std::int64_t cleaner_threads = config_.integer("log.cleaner.threads");
    rejected_by_kafka(cleaner_threads > 0 && config_.integer(dedupe_key) / cleaner_threads < std::int64_t{1} << 20,
                      config_.given().contains(dedupe_key) ? dedupe_key : "log.cleaner.threads",
                      "a cleaner thread has less than 1 MiB for its offset map, so cleaning takes many passes");
    const EffectiveValue retention = effective_value(*find_topic_config_key("retention.ms"), {}, config_);
    rejected_by_kafka(parse_integer(retention.value.value_or("")) == 0, retention.broker_key,
                      "0 deletes records at the next retention check, and -1 means no limit");
    rejected_by_kafka(config_.integer("compression.gzip.level") == 0, "compression.gzip.level", "level 0 does not compress");
    at_least("log.segment.bytes", std::int64_t{1} << 20);
    at_least("metadata.log.segment.bytes", std::int64_t{8} << 20);
    ordered("log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms");
  }

  void on_connections() {
    rejected_by_kafka(config_.max_connections_per_ip == 0 && config_.max_connections_by_address.empty(),
                      "max.connections.per.ip", "0 without max.connections.per.ip.overrides closes every connection");
    // Kafka's bound is its default delay after a failed authentication.
    if (config_.integer("connections.max.idle.ms") >= 0) at_least("connections.max.idle.ms", 101);
    if (config_.queued_max_request_bytes > 0) ordered("socket.request.max.bytes", "queued.max.request.bytes");
    for (const auto& [address, limit] : config_.max_connections_by_address) {
      if (address.contains(':') || address.find_first_not_of("0123456789.") == std::string::npos) continue;
      advice_.push_back({"max.connections.per.ip.overrides",
                         fmt::format("'{}' has no effect: host names are not resolved; write its IP address", quote(address))});
    }
    for (const auto* listeners : {&config_.listeners, &config_.controller_listeners}) {
      for (const ListenerConfig& listener : *listeners) {
        if (std::ranges::none_of(listener.name, [](char c) { return c >= 'a' && c <= 'z'; })) continue;
        advice_.push_back(
            {"listeners", fmt::format("'{}' is registered as written, but Apache Kafka nodes look for it in upper "
                                      "case; spell it the same way on all nodes",
                                      quote(listener.name))});
      }
    }
  }

  void on_replication() {
    ordered("replica.fetch.wait.max.ms", "replica.socket.timeout.ms");
    const std::string selector = config_.text("replica.selector.class").value_or("");
    if (selector.empty() || selector.ends_with("RackAwareReplicaSelector") || selector.ends_with(".LeaderSelector")) return;
    advice_.push_back({"replica.selector.class", "Java plug-ins are not supported, so consumers read from the leader"});
  }

  void on_groups() {
    for (const std::string_view timer : {"session.timeout.ms", "heartbeat.interval.ms"}) {
      const auto key = [&](std::string_view bound) {
        return find_broker_config_key(fmt::format("group.consumer.{}{}", bound, timer))->name;
      };
      ordered(key("min."), key(""));
      ordered(key(""), key("max."));
    }
    for (const std::string_view name : {"session.timeout.ms", "heartbeat.interval.ms", "record.lock.duration.ms",
                                        "delivery.count.limit", "partition.max.record.locks"}) {
      const auto key = [&](std::string_view bound) {
        return find_broker_config_key(fmt::format("group.share.{}{}", bound, name))->name;
      };
      ordered(key("min."), key(""));
      ordered(key(""), key("max."));
    }
    ordered("group.share.max.size", "group.share.max.share.sessions");
    rejected_by_kafka(config_.integer("group.share.heartbeat.interval.ms") >= config_.integer("group.share.session.timeout.ms"),
                      "group.share.heartbeat.interval.ms",
                      "is not below group.share.session.timeout.ms, so members expire between heartbeats");
    ordered("group.min.session.timeout.ms", "group.max.session.timeout.ms");
    rejected_by_kafka(
        config_.integer("group.consumer.heartbeat.interval.ms") >= config_.integer("group.consumer.session.timeout.ms"),
        "group.consumer.heartbeat.interval.ms",
        "is not below group.consumer.session.timeout.ms, so members expire between heartbeats");
  }

  void on_security() {
    for (const auto& [key, value] : config_.given()) {
      if (is_jaas_with_curly_quotes(key, value)) advice_.push_back({key, std::string{curly_quotes_warning}});
      if (key == "super.users" && (value.contains(",User:") || value.contains(", User:"))) {
        advice_.push_back({key, "a comma is part of a principal's name; separate super users with ';'"});
      }
    }
  }

  const BrokerConfig& config_;
  std::vector<ConfigAdvice> advice_;
};

}  // namespace

std::vector<ConfigAdvice> advice_on(const BrokerConfig& config) { return ConfigAdviser{config}.all(); }

}  // namespace squall::broker
