// Causes that lock clients or nodes out: certificates, TLS handshakes, logins and ACLs.
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <limits>

#include "tools/doctor/diagnosis/failure_rules.h"
#include "tools/doctor/diagnosis/failure_signs.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

// A client that is locked out retries every second (Java), or at least every 10 s (librdkafka).
constexpr double retrying_client_rate = 0.08;
// Less than this, unchanged since the start of the window, is a forgotten client.
constexpr double stray_client_rate = 2;
constexpr double never_if_steady = std::numeric_limits<double>::infinity();

// Health checks and network faults end handshakes too.
bool is_interrupted_handshake(const Series& one) {
  return one.label("reason") == "closed" || one.label("reason") == "timed-out";
}

bool may_be_port_scan(const Series& one) {
  const std::string_view reason = one.label("reason");
  return reason == "not-tls" || reason == "protocol" || reason == "too-large";
}

bool is_rejected_handshake(const Series& one) { return !is_interrupted_handshake(one) && !may_be_port_scan(one); }
bool is_failed_node_handshake(const Series& one) { return one.label("side") == "client" && !is_interrupted_handshake(one); }
bool has_failed_result(const Series& one) { return one.label("result") == "failed"; }
bool has_good_result(const Series& one) { return !has_failed_result(one); }
bool is_login_error(const Series& one) { return one.label("error").contains("SASL"); }
bool is_denial(const Series& one) { return one.label("error").ends_with("AUTHORIZATION_FAILED"); }

bool is_denied_transfer(const Series& one) {
  const std::string_view api = one.label("api");
  return is_denial(one) && (api == "Produce" || api.starts_with("Fetch") || api == "OffsetCommit");
}

constexpr std::string_view handshake_remedy =
    "The event tls-handshake-failed names the peer and the reason. Compare the certificates, trust stores and host names of "
    "both sides (`openssl s_client -connect`).";

constexpr std::array tls_signs{
    FailureSign{.failures = {family::handshakes.family, is_failed_node_handshake},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::critical,
                .counts = "Failed handshakes with other nodes",
                .summary = "TLS connections from {} to other nodes fail.",
                .remedy = handshake_remedy,
                .named_label = "reason"},
    FailureSign{.failures = {family::handshakes.family, is_rejected_handshake},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::warning,
                .counts = "Failed handshakes",
                .summary = "Clients keep failing the TLS handshake with {}.",
                .remedy = handshake_remedy,
                .successes = {"squall_tls_handshakes_total"},
                .rate_min = retrying_client_rate,
                .steady_rate_min = stray_client_rate,
                .per_success_min = 0.05,
                .named_label = "reason"},
    FailureSign{.failures = {family::handshakes.family, may_be_port_scan},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::warning,
                .counts = "Connections without valid TLS",
                .summary = "Clients have begun to connect to a TLS listener of {} without TLS.",
                .remedy = "The event tls-handshake-failed names the peer. Check its security.protocol and port.",
                .rate_min = stray_client_rate,
                .steady_rate_min = never_if_steady,
                .named_label = "listener"},
};

constexpr std::array login_signs{
    FailureSign{.failures = {family::logins.family, has_failed_result},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::warning,
                .counts = "Failed logins",
                .summary = "Clients keep failing to authenticate with {}.",
                .remedy = "The broker's log names the peer and the reason. Look for a rotated password, an expired token or "
                          "certificate, or a new signing key.",
                .successes = {family::logins.family, has_good_result},
                .rate_min = retrying_client_rate,
                .steady_rate_min = stray_client_rate,
                .per_success_min = 0.05,
                .named_label = "listener"},
    FailureSign{.failures = {family::errors.family, is_login_error},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::warning,
                .counts = "Responses with a SASL error",
                .summary = "Clients keep failing to authenticate with {}.",
                .remedy = "Check the clients' credentials, and that sasl.enabled.mechanisms has their sasl.mechanism.",
                .successes = {family::logins.family, has_good_result},
                .rate_min = retrying_client_rate,
                .steady_rate_min = stray_client_rate,
                .per_success_min = 0.05,
                .named_label = "error"},
    FailureSign{.failures = {"squall_broker_sasl_expired_sessions_total"},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::warning,
                .counts = "Connections closed after their session",
                .summary = "Clients of {} do not re-authenticate before their sessions end.",
                .remedy = "Check that the clients can refresh their tokens and support re-authentication, or raise "
                          "connections.max.reauth.ms.",
                .rate_min = 1,
                .steady_rate_min = never_if_steady},
    FailureSign{
        {"squall_broker_jwks_loads_total", has_failed_result},
        SignTest::failed_last,
        SignImpact::risk,
        "Failed loads of the JWKS",
        "The keys for OAUTHBEARER cannot be loaded on {}, so tokens with a new key will be rejected.",
        "The event jwks-refresh-failed has the reason. Check sasl.oauthbearer.jwks.endpoint.url and the identity provider.",
        {"squall_broker_jwks_loads_total", has_good_result}},
};

constexpr std::string_view denial_remedy =
    "The authorizer's log names the principal, operation and resource. Compare them with `kafka-acls.sh --list`.";

constexpr std::array denial_signs{
    FailureSign{.failures = {family::errors.family, is_denied_transfer},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::warning,
                .counts = "Denied reads, writes and commits",
                .summary = "ACLs keep denying reads or writes on {}.",
                .remedy = denial_remedy,
                .rate_min = retrying_client_rate,
                .named_label = "api"},
    FailureSign{.failures = {family::errors.family, is_denial},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::warning,
                .counts = "Denied requests",
                .summary = "ACLs keep denying requests on {}.",
                .remedy = denial_remedy,
                .rate_min = 0.25,
                .steady_rate_min = stray_client_rate,
                .named_label = "error"},
};

constexpr std::array reload_signs{
    FailureSign{
        .failures = {"squall_tls_reload_failing"},
        .test = SignTest::stays_set,
        .impact = SignImpact::risk,
        .counts = "Listeners with invalid stores",
        .summary = "New TLS stores cannot be loaded on {}, so the old certificates stay in use.",
        .remedy =
            "The event tls-reload-failed has the reason. Fix the files before the certificates expire or the node restarts.",
        .named_label = "listener"},
};

// The metrics lack a certificate's lifetime, but it is at least the time left plus the time in use. Automatic renewal comes
// with a third or a fifth of the lifetime left, so only the last tenth counts.
bool is_renewal_overdue(const ClusterView& view, const NodeView& node, const Series& expiry, double seconds_left) {
  constexpr double notice_seconds_max = 7 * 86400;
  constexpr double notice_seconds_min = 300;
  const double reloads =
      view.time.max(view.series_of(node, "squall_tls_reloads_total", {{"listener", expiry.label("listener")}})).latest();
  const double seconds_in_use = or_zero(node.uptime_seconds) / (or_zero(reloads) + 1);
  const bool was_renewed = expiry.last().value > expiry.first().value;
  return !was_renewed && seconds_left < std::clamp(seconds_in_use / 9, notice_seconds_min, notice_seconds_max);
}

Candidates find_certificates(const ClusterView& view, bool are_expired) {
  const Window window = view.time.window();
  Candidate one{.finding = {}, .is_risk = !are_expired};
  std::vector<const NodeView*> nodes;
  double seconds_left_min = std::numeric_limits<double>::infinity();
  for (const NodeView& node : view.nodes) {
    for (const Series* expiry : view.series_of(node, family::certificates.family)) {
      const double left = view.time.level(*expiry).latest() - static_cast<double>(expiry->last().time_ms) / 1000;
      if (!(are_expired ? left <= 0 : is_renewal_overdue(view, node, *expiry, left))) continue;
      if (nodes.empty() || nodes.back() != &node) nodes.push_back(&node);
      if (left >= seconds_left_min) continue;
      seconds_left_min = left;
      one.finding.evidence = {{.text = fmt::format("The certificate of listener {} on {} {} {}{}.", expiry->label("listener"),
                                                   node.name(), are_expired ? "expired" : "expires in",
                                                   duration_text(std::abs(left)), are_expired ? " ago" : ""),
                               .metric = std::string{family::certificates.family},
                               .value = expiry->last().value}};
    }
  }
  if (nodes.empty()) return {};
  Finding& finding = one.finding;
  finding.summary = fmt::format("The TLS certificate of {} {}.", assign_nodes(one, nodes),
                                are_expired ? "has expired, so new connections fail" : "expires soon");
  finding.severity = are_expired ? Severity::critical : Severity::warning;
  finding.remedy =
      "Renew it and overwrite the key store, which the node reloads. Open connections keep working, so restart nothing until "
      "then.";
  const double expiry_ms = finding.evidence.front().value * 1000;
  if (are_expired && expiry_ms > static_cast<double>(window.from_ms)) finding.since_ms = std::llround(expiry_ms);
  return {std::move(one)};
}

// Makes a client the subject if it gets nearly all denials.
void name_denied_client(const ClusterView& view, Candidate& one) {
  std::vector<const Series*> denials = view.metrics.select("squall_client_errors_total");
  std::erase_if(denials, [](const Series* series) { return !is_denial(*series); });
  const double total = view.time.growth(denials).sum(view.time.recent());
  for (const auto& [client, series] : by_label(denials, "client")) {
    const double count = view.time.growth(series).sum(view.time.recent());
    if (!(count > 0.1 * total)) continue;
    if (count >= 0.9 * total) one.finding.subject = fmt::format("client:{}", client);
    one.finding.evidence.push_back({.text = fmt::format("Recent denials of client {}: {}.", client, number_text(count)),
                                    .metric = "squall_client_errors_total",
                                    .value = count});
    add_topics_of_client(view, client, one);
  }
}

}  // namespace

Candidates find_certificate_expiry(const ClusterView& view) {
  Candidates found = find_certificates(view, true);
  if (found.empty()) found = find_certificates(view, false);
  Candidates reloads = find_signs(view, reload_signs);
  if (found.empty()) return reloads;
  for (const Candidate& reload : reloads) {
    found.front().finding.evidence.push_back(reload.finding.evidence.front());
    found.front().finding.remedy = "The node cannot load its new stores. The event tls-reload-failed has the reason.";
  }
  return found;
}

Candidates find_tls_failures(const ClusterView& view) { return find_signs(view, tls_signs); }

Candidates find_authentication_failures(const ClusterView& view) { return find_signs(view, login_signs); }

Candidates find_authorization_failures(const ClusterView& view) {
  Candidates found = find_signs(view, denial_signs);
  for (Candidate& one : found) {
    // ACLs are the same on every node.
    one.node = nullptr;
    one.finding.subject = "cluster";
    name_denied_client(view, one);
  }
  return found;
}

}  // namespace squall::doctor
