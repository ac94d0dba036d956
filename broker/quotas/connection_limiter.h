// Limits the rate of new connections to a broker, to a listener, and from an address (KIP-612).
#pragma once

#include <map>
#include <optional>
#include <string>

#include "broker/config/config.h"
#include "broker/network/request_quotas.h"
#include "broker/quotas/quota_table.h"
#include "core/runtime/world.h"

namespace squall::broker {

class ConnectionLimiter final : public ConnectionRates {
 public:
  ConnectionLimiter(runtime::World& world, const BrokerConfig& config);

  // Takes the quotas of addresses, and the dynamic value of max.connection.creation.rate.
  void follow(const raft::MetadataImage& image, bool settings_changed);
  // Takes the dynamic rates of single listeners.
  void follow_listeners(const raft::MetadataImage& image);

  Duration accept_delay(const ListenerState& listener, bool is_protected) override;
  std::optional<Duration> reject_after(std::string_view host) override;

 private:
  struct Limit {
    std::optional<QuotaRate> rate;
    SampledUsage usage;
  };
  Duration count_against(Limit& limit);

  runtime::World& world_;
  const BrokerConfig& config_;
  QuotaWindow window_;
  QuotaTable table_;
  Limit broker_;
  std::map<std::string, Limit, std::less<>> listeners_;
  std::map<std::string, SampledUsage, std::less<>> hosts_;
  Instant next_sweep_{};
  runtime::Counter& delayed_;
  runtime::Counter& rejected_;
};

}  // namespace squall::broker
