#include "tools/doctor/sources/admin_sampler.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/client/client_properties.h"
#include "core/runtime/linux/linux_world.h"
#include "tools/doctor/sources/http.h"

namespace squall::doctor {
namespace {

// Settings are by far the largest response, and rarely change.
constexpr TimeMs settings_interval_ms = 10'000;

std::expected<runtime::Endpoint, std::string> parse_bootstrap_server(std::string_view text) {
  for (const std::string_view protocol : {"PLAINTEXT://", "SSL://", "SASL_PLAINTEXT://", "SASL_SSL://"}) {
    if (text.starts_with(protocol)) text.remove_prefix(protocol.size());
  }
  if (text.contains('/') || text.contains('@') || !text.contains(':') || text.ends_with(']')) {
    return std::unexpected{"expected HOST:PORT of a broker's listener"};
  }
  const auto url = HttpUrl::parse(text);
  if (!url) return std::unexpected{url.error()};
  return runtime::Endpoint{.host = url->host, .port = url->port};
}

}  // namespace

std::expected<AdminSampler, std::string> AdminSampler::create(const SourceOptions& options) {
  AdminSampler sampler;
  for (const std::string& text : options.bootstrap_servers) {
    const auto endpoint = parse_bootstrap_server(text);
    if (!endpoint)
      return std::unexpected{fmt::format("--bootstrap-server number {}: {}", sampler.seeds_.size() + 1, endpoint.error())};
    sampler.seeds_.push_back(*endpoint);
  }
  sampler.bootstrap_ = sampler.seeds_;
  sampler.timeout_ = options.timeout.value_or(default_request_timeout);
  if (options.client_properties.empty()) return sampler;
  runtime::LinuxOptions quiet;
  quiet.least_level = runtime::EventLevel::off;
  sampler.secured_world_ = std::make_shared<runtime::LinuxWorld>(quiet);
  std::expected<std::shared_ptr<client::Security>, std::string> security;
  sampler.secured_world_->run([&] {
    security = client::security_from_properties(*sampler.secured_world_, options.client_properties, options.jaas_file);
  });
  if (!security) return std::unexpected{"--command-config: " + security.error()};
  sampler.security_ = *std::move(security);
  return sampler;
}

std::vector<SampleFailure> AdminSampler::sample() {
  std::vector<SampleFailure> failures;
  std::optional<AdminSnapshot> snapshot;
  const auto owned_world = secured_world_ ? secured_world_ : std::make_shared<runtime::LinuxWorld>();
  runtime::LinuxWorld& world = *owned_world;
  const TimeMs now_ms = to_ms(world.wall_now());
  const SnapshotOptions options{.timeout = timeout_,
                                .with_settings = std::abs(now_ms - settings_read_ms_) >= settings_interval_ms,
                                .security = security_};
  world.run([&] { snapshot = take_admin_snapshot(world, seeds_, options, failures); });
  if (!snapshot) return failures;
  if (history_.latest() && history_.cluster().id != snapshot->cluster_id) {
    const std::string why =
        fmt::format("{} now belongs to cluster {}", runtime::to_string(seeds_.front()), snapshot->cluster_id);
    std::ranges::rotate(seeds_, seeds_.begin() + 1);
    return {{.spot = {"the admin API of the cluster", why}}};
  }
  if (options.with_settings) settings_read_ms_ = now_ms;

  std::vector<runtime::Endpoint> wanted = bootstrap_;
  for (const auto& [id, broker] : snapshot->brokers) wanted.push_back(broker.endpoint);
  std::erase_if(seeds_, [&wanted](const runtime::Endpoint& seed) { return std::ranges::count(wanted, seed) == 0; });
  for (const runtime::Endpoint& endpoint : wanted) {
    if (std::ranges::count(seeds_, endpoint) == 0) seeds_.push_back(endpoint);
  }
  history_.add(*std::move(snapshot));
  return failures;
}

}  // namespace squall::doctor
