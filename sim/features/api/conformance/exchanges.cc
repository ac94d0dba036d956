#include "sim/features/api/conformance/exchanges.h"

#include <array>

#include "broker/config/config.h"
#include "core/protocol/messages/api_versions.h"
#include "core/protocol/messages/find_coordinator.h"
#include "core/runtime/io.h"

namespace squall::scenarios::conformance {
namespace {

// The whole response, with its headers. Empty if it is incomplete.
std::string get_from_metrics_port(ApiClient& api, std::string_view path) {
  runtime::Endpoint endpoint = api.cluster.target.endpoint(api.broker().node, ListenerKind::client);
  endpoint.port = static_cast<std::uint16_t>(api.broker().config->integer("squall.metrics.port"));
  if (!api.is_active() || endpoint.port == 0 || api.cluster.inspector == nullptr) return {};
  const Instant deadline = api.world.now() + api.plan.request_timeout;
  const auto connection = api.world.connect(endpoint, deadline);
  if (!connection) return {};
  (*connection)->set_deadline(deadline);
  if (!runtime::write_all(**connection, as_bytes(fmt::format("GET {} HTTP/1.1\r\n\r\n", path)))) return {};
  std::string response;
  std::array<std::uint8_t, 4096> piece{};
  while (const std::size_t size = (*connection)->read(piece).value_or(0)) response += as_text(ByteView{piece}.first(size));
  const std::size_t body_bytes = response.size() - response.find("\r\n\r\n") - 4;
  return response.contains(fmt::format("Content-Length: {}\r", body_bytes)) ? response : "";
}

}  // namespace

Pipeline::~Pipeline() {
  for (const Pending& pending : pending_) channel_.connection->forget(pending);
}

// A broker responds in the order of the requests, so one more request waits for them all.
bool Pipeline::finish() {
  api_.use(channel_);
  if (!api_.call(protocol::ApiVersionsRequest{}, 0)) return false;
  for (const Pending& pending : pending_) {
    if (api_.is_active()) pending.check(pending.body.bytes);
  }
  return true;
}

bool poll_until(ApiClient& api, std::string_view outcome, const std::function<bool()>& is_done, Duration timer) {
  const Instant start = api.cluster.now();
  const Duration pause_max = std::min<Duration>(api.plan.request_timeout / 4, std::chrono::seconds{5});
  for (Duration pause = pause_max / 64; api.is_active(); pause = std::min(2 * pause, pause_max)) {
    if (is_done()) return api.is_active();
    if (!api.is_active()) break;
    const Duration waited = api.cluster.now() - start;
    if (waited > timer + (api.is_quiet() ? 4 * api.model.quiet.allowances().settle : api.plan.request_timeout)) {
      api.expect(!api.is_quiet(), "does not show {} after {} ms", outcome, to_ms(waited));
      api.end_round();
    } else {
      api.world.sleep_until(api.world.now() + pause);
    }
  }
  return false;
}

bool expect_codes(ApiClient& api, const std::vector<Code>& codes, const Expected& expected) {
  std::vector<Code> missing = expected.codes;
  std::optional<Code> surplus;
  for (const Code code : codes) {
    const auto found = std::ranges::find(missing, code);
    found == missing.end() ? static_cast<void>(surplus = code) : static_cast<void>(missing.erase(found));
  }
  const Code instead = missing.empty() ? Code::none : missing.front();
  if (surplus && !api.expect_code(protocol::to_wire(*surplus), instead, expected.subject, {expected.if_stale})) return false;
  return api.expect(codes.size() == expected.codes.size(), "for {} returned {} results instead of {}", expected.subject,
                    codes.size(), expected.codes.size());
}

ApiClient::Channel open_coordinator(ApiClient& api, CoordinatorOf type, const std::string& key) {
  if (type == CoordinatorOf::group) api.set_uses_groups(true);
  protocol::FindCoordinatorRequest request;
  request.key_type = static_cast<std::int8_t>(type);
  request.coordinator_keys = {key};
  const auto response = send_expecting(api, request, {.subject = "a new key", .lowest = 4});
  return api.open_channel(response ? NodeId{response->coordinators.front().node_id} : no_node);
}

MetricsScrape::MetricsScrape(ApiClient& api) : api_{api}, page_{get_from_metrics_port(api, "/metrics")} {
  if (!page_.starts_with("HTTP/1.1 200")) page_.clear();  // the number of concurrent scrapes is limited
  const std::string readiness = get_from_metrics_port(api, "/readyz");
  if (!readiness.empty() && api.is_quiet()) api.expect(readiness.starts_with("HTTP/1.1 200"), "was served, but /readyz fails");
}

void MetricsScrape::expect(const std::string& series, std::int64_t value) {
  if (page_.empty() || !api_.is_active()) return;
  api_.expect(page_.contains(fmt::format("\n{} {}\n", series, value)), "was followed by a scrape without `{} {}`", series,
              value);
}

}  // namespace squall::scenarios::conformance
