// The topics that groups are coordinated for, as this broker's metadata has them; regular expressions by RE2 (docs/adr/0015).
#pragma once

#include "broker/groups/core/types.h"

namespace squall::broker {

struct BrokerState;

class MetadataTopics final : public GroupTopics {
 public:
  explicit MetadataTopics(const BrokerState& broker) : broker_{broker} {}

  [[nodiscard]] std::optional<Topic> find(std::string_view name) const override;
  [[nodiscard]] std::optional<std::string> name_of(Uuid id) const override;
  // Internal topics match nothing: `.*` does not mean them.
  [[nodiscard]] std::expected<std::set<std::string>, std::string> matching(const std::string& regex) const override;

 private:
  const BrokerState& broker_;
};

}  // namespace squall::broker
