// Logs `setting-ignored` for stored topic and broker settings that this broker does not honour.
#pragma once

#include <map>
#include <string>

#include "broker/config/config.h"
#include "broker/node/metadata_image.h"
#include "core/runtime/world.h"
#include "raft/shell/metadata_loader.h"

namespace squall::broker {

class SettingWarnings {
 public:
  SettingWarnings(runtime::World& world, NodeId self) : world_{world}, self_{self} {}

  // Never waits. A warning is logged once, and again only after its reason has changed.
  void update(const MetadataImage& image, const raft::MetadataDelta& change);

 private:
  void update_resource(const MetadataImage& image, ConfigResource resource, const std::string& name);

  runtime::World& world_;
  NodeId self_;
  std::map<MetadataImage::ConfigName, ConfigValues> logged_;  // reasons by key
};

}  // namespace squall::broker
