#include "broker/config/unsupported_keys.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/config/security_keys.h"

namespace squall::broker {
namespace {

// clang-format off
constexpr std::string_view delegation_token_key_names[] = {
    "delegation.token.expiry.check.interval.ms", "delegation.token.expiry.time.ms", "delegation.token.max.lifetime.ms",
    "delegation.token.secret.key",
};
constexpr std::string_view kerberos_key_names[] = {
    "sasl.kerberos.kinit.cmd", "sasl.kerberos.min.time.before.relogin", "sasl.kerberos.principal.to.local.rules",
    "sasl.kerberos.service.name", "sasl.kerberos.ticket.renew.jitter", "sasl.kerberos.ticket.renew.window.factor",
};
constexpr std::string_view assertion_key_names[] = {
    "sasl.oauthbearer.assertion.algorithm", "sasl.oauthbearer.assertion.claim.aud",
    "sasl.oauthbearer.assertion.claim.exp.seconds", "sasl.oauthbearer.assertion.claim.iss",
    "sasl.oauthbearer.assertion.claim.jti.include", "sasl.oauthbearer.assertion.claim.nbf.seconds",
    "sasl.oauthbearer.assertion.claim.sub", "sasl.oauthbearer.assertion.private.key.passphrase",
    "sasl.oauthbearer.assertion.template.file",
};
constexpr std::string_view login_refresh_key_names[] = {
    "sasl.login.refresh.buffer.seconds", "sasl.login.refresh.min.period.seconds", "sasl.login.refresh.window.factor",
    "sasl.login.refresh.window.jitter", "sasl.login.retry.backoff.max.ms", "sasl.login.retry.backoff.ms",
};
constexpr std::string_view java_security_key_names[] = {
    "security.providers", "ssl.keymanager.algorithm", "ssl.provider", "ssl.secure.random.implementation",
    "ssl.trustmanager.algorithm",
};
constexpr std::string_view two_phase_commit_key_names[] = {
    "transaction.two.phase.commit.enable",
};
constexpr std::string_view share_groups_key_names[] = {
    "group.share.assignment.interval.ms", "group.share.assignor.offload.enable", "group.share.assignors",
    "group.share.dlq.manager.class.name", "group.share.max.assignment.interval.ms", "group.share.min.assignment.interval.ms",
    "group.share.persister.class.name", "share.coordinator.append.linger.ms", "share.coordinator.cached.buffer.max.bytes",
    "share.coordinator.cold.partition.snapshot.interval.ms", "share.coordinator.load.buffer.size", "share.coordinator.threads",
    "share.fetch.purgatory.purge.interval.requests",
};
constexpr std::string_view streams_groups_key_names[] = {
    "group.streams.acceptable.recovery.lag", "group.streams.assignment.interval.ms", "group.streams.assignor.offload.enable",
    "group.streams.assignors", "group.streams.heartbeat.interval.ms", "group.streams.initial.rebalance.delay.ms",
    "group.streams.max.assignment.interval.ms", "group.streams.max.heartbeat.interval.ms",
    "group.streams.max.session.timeout.ms", "group.streams.max.size", "group.streams.max.standby.replicas",
    "group.streams.max.warmup.replicas", "group.streams.min.assignment.interval.ms", "group.streams.min.heartbeat.interval.ms",
    "group.streams.min.session.timeout.ms", "group.streams.min.task.offset.interval.ms", "group.streams.num.standby.replicas",
    "group.streams.num.warmup.replicas", "group.streams.rack.aware.assignment.tags", "group.streams.session.timeout.ms",
    "group.streams.task.offset.interval.ms", "group.streams.topology.description.plugin.class",
};
constexpr std::string_view tiered_storage_key_names[] = {
    "remote.log.index.file.cache.ttl.ms", "remote.log.manager.follower.thread.pool.size",
    "remote.log.manager.task.retry.jitter", "remote.log.manager.thread.pool.size",
    "remote.log.metadata.custom.metadata.max.bytes", "remote.log.metadata.manager.class.path",
    "remote.log.metadata.manager.listener.name", "remote.log.storage.manager.class.path",
};
constexpr std::string_view quota_plugin_key_names[] = {
    "client.quota.callback.class",
};
constexpr std::string_view java_metrics_key_names[] = {
    "kafka.metrics.polling.interval.secs", "kafka.metrics.reporters", "metric.reporters", "metrics.num.samples",
    "metrics.recording.level", "metrics.sample.window.ms", "telemetry.max.bytes",
};
constexpr std::string_view assignors_key_names[] = {
    "group.consumer.assignors",
};
constexpr std::string_view group_protocols_key_names[] = {
    "group.coordinator.rebalance.protocols",
};
constexpr std::string_view decompression_key_names[] = {
    "max.decompressed.message.bytes",
};
constexpr std::string_view tuning_key_names[] = {
    "alter.log.dirs.replication.quota.window.num", "alter.log.dirs.replication.quota.window.size.seconds",
    "controller.performance.always.log.threshold.ms", "controller.performance.sample.period.ms",
    "controller.quorum.fetch.max.bytes", "controller.quorum.fetch.snapshot.max.bytes", "controller.socket.timeout.ms",
    "delete.records.purgatory.purge.interval.requests", "group.consumer.assignment.interval.ms",
    "group.consumer.assignor.offload.enable", "group.consumer.max.assignment.interval.ms",
    "group.consumer.min.assignment.interval.ms", "group.consumer.regex.refresh.interval.ms",
    "group.coordinator.append.linger.ms", "group.coordinator.background.threads", "group.coordinator.cached.buffer.max.bytes",
    "group.coordinator.threads", "internal.metadata.delete.delay.millis", "internal.metadata.log.segment.bytes",
    "internal.metadata.max.batch.size.in.bytes", "log.initial.task.delay.ms", "num.replica.alter.log.dirs.threads",
    "producer.purgatory.purge.interval.requests", "server.max.startup.time.ms",
    "socket.connection.setup.timeout.max.ms", "socket.connection.setup.timeout.ms", "unstable.api.versions.enable",
    "unstable.feature.versions.enable",
};
constexpr std::string_view removed_key_names[] = {
    "auto.include.jmx.reporter", "control.plane.listener.name", "delegation.token.master.key", "inter.broker.protocol.version",
    "leader.imbalance.per.broker.percentage", "log.message.downconversion.enable", "log.message.format.version",
    "log.message.timestamp.difference.max.ms", "offsets.commit.required.acks", "zookeeper.clientCnxnSocket",
    "zookeeper.connection.timeout.ms", "zookeeper.metadata.migration.min.batch.size", "zookeeper.sync.time.ms",
};
// clang-format on

constexpr std::string_view built_in_tiering = "tiered storage is built in, and uses the inter-broker listener";
constexpr std::string_view removed_in_kafka_4 = "Kafka 4 no longer has this key";

constexpr IgnoredKeys ignored_key_table[] = {
    {"delegation tokens are not supported", delegation_token_key_names},
    {"Kerberos is not supported", kerberos_key_names},
    {"OAuth assertions are not supported", assertion_key_names},
    {"a token is fetched again in the background after 80% of its lifetime", login_refresh_key_names},
    {"it selects a Java security provider or algorithm, and Squall uses OpenSSL", java_security_key_names},
    {"two-phase commit is not supported", two_phase_commit_key_names},
    {"it selects or tunes a part of Kafka's share groups that Squall implements differently", share_groups_key_names},
    {"the streams group protocol is not supported", streams_groups_key_names},
    {built_in_tiering, tiered_storage_key_names},
    {"it needs a Java plug-in; the quotas in the cluster's metadata apply instead", quota_plugin_key_names},
    {"metrics are served at squall.metrics.port", java_metrics_key_names},
    {"the uniform and range assignors are always available, and uniform is the default", assignors_key_names},
    {"the classic and consumer protocols are always enabled", group_protocols_key_names},
    {"the decompression limit follows message.max.bytes", decompression_key_names},
    {"it tunes a part of Apache Kafka that Squall does not have", tuning_key_names},
    {removed_in_kafka_4, removed_key_names},
};

constexpr auto ignored_key_prefixes = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"listener.name.", "only TLS, SASL and connection limits can be per-listener settings"},
    {"rlmm.config.", "the built-in remote log metadata manager has no such setting; check the spelling"},
    {"zookeeper.ssl.", "TLS to ZooKeeper is not supported"},
    {"confluent.", "the features of Confluent Platform are not supported"},
    {"rest.", "the REST proxy is not included; run it as its own service"},
    {"cruise.control.", "metrics are served at squall.metrics.port"},
    {"password.encoder.", removed_in_kafka_4},
});

constexpr RejectedKey rejected_key_table[] = {
    {"alter.config.policy.class.name", "", "Java plug-ins are not supported, so any client could change any setting"},
    {"create.topic.policy.class.name", "", "Java plug-ins are not supported, so any client could create any topic"},
    {"zookeeper.set.acl", "false", "ZooKeeper ACLs are not supported, so any ZooKeeper client could change the metadata"},
    {"zookeeper.ssl.client.enable", "false", "TLS to ZooKeeper is not supported, so the connection would be unencrypted"},
};

}  // namespace

std::span<const IgnoredKeys> ignored_broker_keys() { return ignored_key_table; }
std::span<const RejectedKey> rejected_broker_keys() { return rejected_key_table; }

std::optional<std::string_view> reason_to_ignore(std::string_view name) {
  if (find_rejected_key(name) != nullptr || find_broker_config_key(name) != nullptr) return std::nullopt;
  const std::string_view key = key_after_listener_prefix(name).value_or(name);
  for (const IgnoredKeys& keys : ignored_key_table) {
    if (std::ranges::find(keys.names, key) != keys.names.end()) return keys.reason;
  }
  for (const auto& [prefix, reason] : ignored_key_prefixes) {
    if (name.starts_with(prefix)) return reason;
  }
  return std::nullopt;
}

const RejectedKey* find_rejected_key(std::string_view name) {
  const auto* found = std::ranges::find(rejected_key_table, name, &RejectedKey::name);
  return found == std::end(rejected_key_table) ? nullptr : found;
}

}  // namespace squall::broker
