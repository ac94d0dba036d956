// Follows one link's source: creates mirror topics, copies new partitions, settings and group offsets, measures the lag, and
// completes promotions. The partitions' leaders copy the records (mirror/).
//
// It works in passes, and keeps nothing between them that another broker would need. An object serves one epoch of its link.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/link_settings.h"
#include "broker/control/controller_channel.h"
#include "broker/link/cluster_reader.h"
#include "broker/link/topic_settings.h"
#include "broker/node/metadata_source.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "raft/metadata/links.h"

namespace squall::broker {

// The result of a pass.
struct LinkStatus {
  std::int64_t epoch = -1;    // of the link
  std::string error;          // empty: the pass succeeded
  bool is_connected = false;  // the source responded, and is the link's
  std::map<std::string, std::int64_t> lag;
  std::map<std::string, std::string> problems;  // by topic: why it is not mirrored, followed or drained
};

class LinkCoordinator {
 public:
  using Report = std::function<ControllerResult<protocol::IncrementalAlterConfigsResponse>(
      const protocol::IncrementalAlterConfigsRequest&)>;

  // `link` is that of `metadata.image()`. `report` sends a request to the controller, and may wait.
  LinkCoordinator(runtime::World& world, const BrokerConfig& config, const MetadataSource& metadata, raft::LinkImage link,
                  Report report);

  // Whether the link has nothing to follow. Then it does not contact its source.
  [[nodiscard]] static bool is_idle(const MetadataImage& image, const raft::LinkImage& link);

  // May wait.
  [[nodiscard]] LinkStatus run_pass();
  [[nodiscard]] Duration time_to_next_pass() const;
  [[nodiscard]] std::int64_t epoch() const { return epoch_; }
  [[nodiscard]] const std::string& source_cluster_id() const { return source_->cluster_id(); }

 private:
  struct Pass {
    ImageRef image;
    raft::LinkImage link;
    std::map<std::string, raft::MirrorImage> mirrors;
    bool is_draining = false;         // the link, or one of its mirrors
    bool is_full = false;             // also looks for new topics and changed settings
    bool has_changed = false;         // it reported a change that `image` lacks
    std::set<std::string> present;    // mirrors whose source topic exists
    std::set<std::string> unsettled;  // topics that are not yet as their source is
    LinkedOffsets source_ends;
    LinkedOffsets mirror_ends;
    LinkStatus status;

    void note(const std::string& topic, std::string problem);
  };

  [[nodiscard]] Pass begin_pass();
  [[nodiscard]] LinkOutcome<void> connect(Pass& pass);
  [[nodiscard]] std::set<std::string> classify_topics(Pass& pass) const;
  void follow_topics(Pass& pass);
  void check_group_access();
  [[nodiscard]] raft::ConfigValues observations(const std::string& topic, const SourceSettings& settings) const;
  void annotate_mirror(Pass& pass, const std::string& topic, const SourceSettings& settings);
  void create_mirror(Pass& pass, const std::string& topic, const SourceSettings& settings, const LinkedOffsets& starts);
  void await_mirrors(const Pass& pass, const std::set<std::string>& created);
  void update_mirror(Pass& pass, const std::string& topic, std::string_view action, raft::ConfigValues fields);
  void measure_lag(Pass& pass);
  [[nodiscard]] LinkOutcome<void> copy_offsets(Pass& pass);
  [[nodiscard]] bool has_caught_up(const Pass& pass, const std::string& topic);
  [[nodiscard]] LinkOutcome<void> finish_drain(Pass& pass, const std::optional<raft::ConfigValues>& before);
  [[nodiscard]] LinkOutcome<void> report(std::string_view action, const raft::ConfigValues& fields);

  // stalled_mirrors.cc
  void report_stalls(Pass& pass);
  [[nodiscard]] std::string stall_cause(const Pass& pass, const client::TopicPartition& name, std::int64_t offset);

  // stale_mirrors.cc
  void replace_stale_mirrors(Pass& pass);
  [[nodiscard]] std::string_view replace_stale_mirror(Pass& pass, const std::string& topic);
  [[nodiscard]] bool may_copy_again(const Pass& pass, const std::string& topic);
  void discard_copy(Pass& pass, const std::string& copy);

  runtime::World& world_;
  const BrokerConfig& config_;
  const MetadataSource& metadata_;
  raft::LinkImage link_;
  std::int64_t epoch_;
  Report report_;
  LinkFilter topics_;
  LinkFilter groups_;
  std::optional<ClusterReader> source_;
  ClusterReader destination_;
  Instant next_full_pass_ = Instant::min();
  bool is_urgent_ = false;
  std::optional<bool> are_groups_hidden_;  // nothing until the source has responded
  Instant next_group_access_check_ = Instant::min();
  std::map<std::string, std::string> lasting_problems_;  // those that only a full pass sees
  std::map<std::string, Instant> next_gap_check_;        // of compacted topics whose source had more batches
  // The end offsets of the topics that were drained in the previous pass, if that pass was complete.
  std::optional<raft::ConfigValues> drained_;
  struct SourceEnds {
    std::vector<std::int64_t> offsets;
    Instant since;
  };
  std::map<std::string, SourceEnds> stale_source_ends_;  // by topic, while its next copy waits for an idle source
  struct Waiting {
    std::int64_t offset = 0;
    Instant since;
  };
  std::map<client::TopicPartition, Waiting> waiting_;  // the high watermarks of the mirror partitions that lag
};

}  // namespace squall::broker
