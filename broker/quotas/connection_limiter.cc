#include "broker/quotas/connection_limiter.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/config/config_keys.h"
#include "broker/config/security_keys.h"
#include "broker/config/stored_settings.h"
#include "broker/node/node_identity.h"
#include "broker/quotas/client_quotas.h"
#include "core/base/config_text.h"
#include "core/base/reached.h"

namespace squall::broker {
namespace {

constexpr std::string_view creation_rate_key = "max.connection.creation.rate";

std::optional<QuotaRate> creation_rate_from(const std::optional<std::string>& text) {
  const std::int64_t rate = parse_integer(text.value_or("")).value_or(INT32_MAX);
  return rate < INT32_MAX ? std::optional{QuotaRate{static_cast<double>(rate)}} : std::nullopt;
}

}  // namespace

ConnectionLimiter::ConnectionLimiter(runtime::World& world, const BrokerConfig& config)
    : world_{world},
      config_{config},
      window_{quota_window(config, "quota")},
      broker_{creation_rate_from(config.text(creation_rate_key)), {}},
      delayed_{world.metrics().counter("squall_quota_delayed_accepts_total")},
      rejected_{world.metrics().counter("squall_quota_rejected_connections_total")} {
  for (const auto* listeners : {&config.listeners, &config.controller_listeners}) {
    for (const ListenerConfig& listener : *listeners) {
      const auto own = config.given().find(fmt::format("listener.name.{}.{}", lower_case(listener.name), creation_rate_key));
      if (own != config.given().end()) listeners_[listener.name].rate = creation_rate_from(own->second);
    }
  }
}

void ConnectionLimiter::follow(const raft::MetadataImage& image, bool settings_changed) {
  table_.follow(image);
  if (!settings_changed) return;
  broker_.rate = creation_rate_from(dynamic_value(creation_rate_key, node_settings(image, config_),
                                                  image.config_of(raft::ConfigResource::broker, ""), config_));
}

void ConnectionLimiter::follow_listeners(const raft::MetadataImage& image) {
  for (const auto* listeners : {&config_.listeners, &config_.controller_listeners}) {
    for (const ListenerConfig& listener : *listeners) {
      const std::string key = listener_prefix(listener.name).append(creation_rate_key);
      listeners_[listener.name].rate = creation_rate_from(dynamic_value(key, image, config_));
    }
  }
}

Duration ConnectionLimiter::count_against(Limit& limit) {
  if (!limit.rate) return {};
  const QuotaRate rate = *limit.rate;
  const Instant now = world_.now();
  limit.usage.record(window_, now, 1);
  return std::min(limit.usage.excess(window_, now, rate), window_.sample);
}

// Replication and the quorum must not wait because clients connect too often.
Duration ConnectionLimiter::accept_delay(const ListenerState& listener, bool is_protected) {
  Duration delay = is_protected || listener.kind == ListenerKind::controller ? Duration{} : count_against(broker_);
  if (const auto own = listeners_.find(listener.config.name); own != listeners_.end()) {
    delay = std::max(delay, count_against(own->second));
  }
  if (delay > Duration{}) delayed_.add();
  return delay;
}

std::optional<Duration> ConnectionLimiter::reject_after(std::string_view host) {
  const std::optional<QuotaRate> rate = table_.connection_rate(host);
  if (!rate) return std::nullopt;
  const Instant now = world_.now();
  if (now >= next_sweep_) {
    next_sweep_ = now + window_.whole();
    for (auto entry = hosts_.begin(); entry != hosts_.end();) {
      entry = entry->second.total(window_, now) == 0 ? hosts_.erase(entry) : std::next(entry);
    }
  }
  SampledUsage& usage = hosts_[std::string{host}];
  const Duration excess = usage.excess(window_, now, *rate, 1);
  if (excess == Duration{}) {
    usage.record(window_, now, 1);
    return std::nullopt;
  }
  reached<"quotas: an address connects too often">();
  rejected_.add();
  return std::min(excess, window_.sample);
}

}  // namespace squall::broker
