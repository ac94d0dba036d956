#include "broker/zookeeper/ignored_keys.h"

#include <algorithm>
#include <array>
#include <ranges>

namespace squall::zookeeper {
namespace {

enum class KeyApplies : std::uint8_t { always, if_true, if_true_with_peers, with_peers };

struct KeyGroup {
  std::string_view keys;  // separated by spaces; a trailing '*' matches any ending
  IgnoredKey::Kind kind;
  KeyApplies applies;  // otherwise the keys are harmless
  std::string_view reason;
};

// The first match counts.
constexpr auto key_groups = std::to_array<KeyGroup>({
    {"sslQuorum", IgnoredKey::Kind::unsafe, KeyApplies::if_true_with_peers,
     "TLS is not supported, so traffic between servers would be unencrypted"},
    {"quorum.auth.serverRequireSasl quorum.auth.learnerRequireSasl", IgnoredKey::Kind::unsafe, KeyApplies::if_true_with_peers,
     "SASL is not supported, so servers would not be authenticated"},
    {"sessionRequireClientSASLAuth enforce.auth.enabled", IgnoredKey::Kind::unsafe, KeyApplies::if_true,
     "authentication is not supported, so every client would be admitted"},
    {"enforceQuota", IgnoredKey::Kind::unsafe, KeyApplies::if_true, "quotas are not supported, so none would be enforced"},
    {"group.* weight.*", IgnoredKey::Kind::unsafe, KeyApplies::with_peers,
     "hierarchical quorums are not supported, so any majority of the servers would commit a write"},

    {"secureClientPort secureClientPortAddress ssl.*", IgnoredKey::Kind::unsupported, KeyApplies::always,
     "TLS is not supported"},
    {"portUnification client.portUnification", IgnoredKey::Kind::unsupported, KeyApplies::if_true, "TLS is not supported"},
    {"quorum.auth.enableSasl", IgnoredKey::Kind::unsupported, KeyApplies::if_true, "SASL is not supported"},
    {"authProvider.* kerberos.* superUser* DigestAuthenticationProvider.* X509AuthenticationProvider.* enforce.auth.schemes "
     "allowSaslFailedClients requireClientAuthScheme jaasLoginRenew sasl.*",
     IgnoredKey::Kind::unsupported, KeyApplies::always, "authentication is not supported"},
    {"dataLogDir", IgnoredKey::Kind::unsupported, KeyApplies::always, "the transaction log is stored in dataDir"},
    {"reconfigEnabled", IgnoredKey::Kind::unsupported, KeyApplies::if_true, "reconfiguration is not supported"},
    {"readonlymode.enabled", IgnoredKey::Kind::unsupported, KeyApplies::if_true, "read-only mode is not supported"},
    {"extendedTypesEnabled emulate353TTLNodes", IgnoredKey::Kind::unsupported, KeyApplies::if_true,
     "TTL znodes are not supported"},
    {"audit.enable", IgnoredKey::Kind::unsupported, KeyApplies::if_true, "there is no audit log"},
    {"skipACL", IgnoredKey::Kind::unsupported, KeyApplies::always, "permissions are always checked"},
    {"admin.enableServer", IgnoredKey::Kind::unsupported, KeyApplies::if_true, "there is no admin server"},
    {"metricsProvider.*", IgnoredKey::Kind::unsupported, KeyApplies::always,
     "metrics providers are not supported; use mntr, or squall.metrics.port"},
    {"observerMasterPort", IgnoredKey::Kind::unsupported, KeyApplies::always, "observers are not supported"},
    {"oraclePath", IgnoredKey::Kind::unsupported, KeyApplies::always, "a quorum is always a majority"},
    {"multiAddress.enabled", IgnoredKey::Kind::unsupported, KeyApplies::if_true, "each server has one address"},
    {"maxCnxns connection_throttle_* largeRequest*", IgnoredKey::Kind::unsupported, KeyApplies::always,
     "only maxClientCnxns and jute.maxbuffer limit clients"},

    {"admin.* advancedFlowControlEnabled audit.impl.class autopurge.purgeInterval clientPortListenBacklog "
     "closeSessionTxn.enabled "
     "cnxTimeout commitLogCount commitProcessor.* connectToLearnerMasterLimit db.autocreate digest.enabled electionAlg "
     "electionPortBindRetry fastleader.* flushDelay follower.* forceSync fsync.warningthresholdms globalOutstandingLimit "
     "intBufferStartingSizeBytes jute.maxbuffer.extrasize jvm.pause.* leader.* leaderConnectDelayDuringRetryMs leaderServes "
     "learner.* localSessionsEnabled localSessionsUpgradingEnabled maxBatchSize maxGetChildrenResponseCacheSize "
     "maxResponseCacheSize maxWriteQueuePollTime messageTracker.* multiAddress.* netty.* nio.* observer.* "
     "outstandingHandshake.limit pathStats.* peerType preAllocSize quorum.auth.* quorum.cnxn.threads.size quorumCnxnTimeoutMs "
     "request_stale_* request_throttle_* request_throttler.* serializeLastProcessedZxid.enabled serverCnxnFactory "
     "snapSizeLimitInKb snapshot.* snapshotSizeFactor sslQuorumReloadCertFiles standaloneEnabled syncEnabled tcpKeepAlive "
     "clientTcpKeepAlive throttled_op_wait_time traceFile txnLogSizeLimitInKb watchManagerName watcherCleanIntervalInSeconds "
     "watcherCleanThreadsNum watcherCleanThreshold maxInProcessingDeadWatchers bitHashCacheSize znode.container.*",
     IgnoredKey::Kind::harmless, KeyApplies::always, ""},
});

bool group_has_key(const KeyGroup& group, std::string_view key) {
  return std::ranges::any_of(std::views::split(group.keys, ' '), [&](const auto& word) {
    const std::string_view pattern{word.begin(), word.end()};
    return pattern.ends_with('*') ? key.starts_with(pattern.substr(0, pattern.size() - 1)) : key == pattern;
  });
}

}  // namespace

IgnoredKey classify_ignored_key(std::string_view key, std::string_view value, bool has_peers) {
  const auto* const group = std::ranges::find_if(key_groups, [&](const KeyGroup& one) { return group_has_key(one, key); });
  if (group == key_groups.end()) return {.kind = IgnoredKey::Kind::unknown, .reason = "unknown key"};
  const bool needs_true = group->applies == KeyApplies::if_true || group->applies == KeyApplies::if_true_with_peers;
  const bool needs_peers = group->applies == KeyApplies::with_peers || group->applies == KeyApplies::if_true_with_peers;
  if ((needs_true && !is_true_flag(value)) || (needs_peers && !has_peers))
    return {.kind = IgnoredKey::Kind::harmless, .reason = ""};
  return {.kind = group->kind, .reason = group->reason};
}

bool is_true_flag(std::string_view value) {
  constexpr char lower_case_bit = 0x20;
  return std::ranges::equal(value, std::string_view{"true"},
                            [](char given, char wanted) { return (given | lower_case_bit) == wanted; });
}

}  // namespace squall::zookeeper
