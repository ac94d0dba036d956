// The metadata images of a controller and of a broker that may lag. Every record is encoded and decoded before it is replayed.
#pragma once

#include <memory>
#include <utility>

#include "core/protocol/framing.h"
#include "raft/controller/decision.h"
#include "raft/metadata/image_builder.h"
#include "raft/metadata/image_records.h"
#include "raft/metadata/record_version.h"
#include "sim/components/framework/component.h"

namespace squall::components::acls_search {

class MetadataReplicas {
 public:
  explicit MetadataReplicas(ComponentRun& run) : run_{run} { set_version(raft::metadata_version_default); }

  [[nodiscard]] const raft::MetadataImage& controller() const { return *controller_; }
  [[nodiscard]] const raft::MetadataImage& broker() const { return *broker_; }

  void commit(const raft::Records& records) {
    controller_ = replay(*controller_, records);
    for (const auto& record : records) unfetched_.push_back(record);
  }
  void set_version(std::int16_t level) {
    commit({protocol::FeatureLevelRecord{std::string{raft::metadata_version_feature}, level}});
  }
  void reload_controller() { controller_ = load_snapshot(); }
  void catch_up(bool from_snapshot) {
    broker_ = from_snapshot ? load_snapshot() : replay(*broker_, unfetched_);
    unfetched_.clear();
  }

 private:
  using Image = std::shared_ptr<const raft::MetadataImage>;

  Image load_snapshot() {
    raft::Records records;
    raft::visit_records(*controller_, [&](const protocol::MetadataRecord& record) { records.push_back(record); });
    return replay({}, records);
  }

  Image replay(const raft::MetadataImage& base, const raft::Records& records) {
    raft::ImageBuilder builder{base};
    const auto version = raft::MetadataVersion::of(*controller_);
    for (const auto& record : records) {
      ByteBuffer bytes;
      protocol::Writer writer{bytes};
      const auto encoded = protocol::encode_metadata_record(writer, raft::record_version(record, version), record);
      writer.finish();
      const auto decoded = protocol::decode_metadata_record(bytes);
      run_.expect(encoded && decoded && builder.replay(*decoded, Offset{next_offset_++}), "record-replay",
                  "a record of type {} cannot be replayed", protocol::type_of(record));
    }
    return builder.finish(Offset{next_offset_});
  }

  ComponentRun& run_;
  Image controller_ = std::make_shared<raft::MetadataImage>();
  Image broker_ = controller_;
  raft::Records unfetched_;
  std::int64_t next_offset_ = 0;
};

}  // namespace squall::components::acls_search
