// The topics that groups are coordinated for, as this broker's metadata has them; regular expressions by RE2 (docs/adr/0015).
#pragma once

#include "broker/control/control_plane.h"
#include "broker/groups/core/types.h"
#include "broker/node/metadata_source.h"

namespace squall::broker {

class MetadataTopics final : public GroupTopics {
 public:
  MetadataTopics(const AppliedMetadata& metadata, const ControlPlane& control) : metadata_{metadata}, control_{control} {}

  [[nodiscard]] std::optional<Topic> find(std::string_view name) const override;
  [[nodiscard]] std::optional<std::string> name_of(Uuid id) const override;
  // Internal topics match nothing: `.*` does not mean them.
  [[nodiscard]] std::expected<std::set<std::string>, std::string> matching(const std::string& regex) const override;
  [[nodiscard]] std::optional<Duration> group_setting(std::string_view group, std::string_view key) const override;
  [[nodiscard]] bool may_be_stale() const override { return control_.awaits_full_metadata(); }
  [[nodiscard]] bool had_id(std::string_view name, Uuid id) const override;

 private:
  const AppliedMetadata& metadata_;
  const ControlPlane& control_;
};

}  // namespace squall::broker
