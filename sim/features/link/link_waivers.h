// The waivers of the link's checks. They are in the destination's ledger, like those checks.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "sim/model/cluster_model.h"
#include "sim/verdict/check_list.h"

namespace squall::scenarios {

inline const WaiverRule link_source_loss_waiver{
    "link_source_loss", WaiverBasis::fault,
    "promotion_loses_nothing/records promotion_loses_nothing/group_offset mirror_catches_up/group_offset "
    "mirror_catches_up/failed mirror_is_prefix/gap_not_named failover_ends_transactions/abort_not_named",
    "the source lost committed records or group offsets, which its mirror may or may not have"};
inline const WaiverRule link_source_damage_waiver{"link_source_damage", WaiverBasis::fault, "mirror_catches_up",
                                                  "a fault corrupted the source, so the link may be unable to read it"};
inline const WaiverRule corrupt_header_mirrored_waiver{
    "corrupt_header_mirrored", WaiverBasis::fault,
    "mirror_is_prefix promotion_loses_nothing failover_ends_transactions responses_valid",
    "a damaged replica of the source has served the link, and no CRC covers a batch's offset and epoch"};
inline const WaiverRule mirror_loss_waiver{
    "mirror_loss", WaiverBasis::fault,
    "promotion_loses_nothing mirrored_offsets_valid/beyond_mirror failover_ends_transactions mirror_is_prefix/before_cutover "
    "mirror_is_prefix/lost_end mirror_is_prefix/deleted_key mirror_is_prefix/gap_not_named",
    "the destination may have lost mirrored records or group offsets, and cannot copy them again after a cutover"};
inline const WaiverRule mirror_damage_waiver{
    "mirror_damage", WaiverBasis::fault,
    "mirror_is_prefix mirror_read_only mirror_catches_up promotion_loses_nothing failover_ends_transactions "
    "destination_writes_survive",
    "a fault corrupted the files of a mirror, or destroyed the metadata that holds the link"};

class LinkWaivers {
 public:
  // `plan` is the destination's.
  LinkWaivers(const Plan& plan, ClusterModel& source, ClusterModel& destination, CheckList& checks);

  // Opens `rule` for the group while its partition of the offsets topic has a permitted loss.
  void follow_group(History& history, PartitionId stored_in, const WaiverRule& rule, const std::string& group);
  // A leader of the source lacks committed records of the partition.
  void source_lost_records(const Subject& partition);
  // Follows the corruption of a mirrored log in both clusters. Call it before a comparison of that log.
  void follow_damage(std::string_view log);

  // The subject of a mirror's state, which any of its partitions can make fail.
  [[nodiscard]] static Subject state_of(std::string_view topic) { return {.topic = topic, .item = "mirror state"}; }

 private:
  void follow_loss(const WaiverRule& rule, const Subject& scope, const WaiverRecord& loss);

  const Plan& plan_;
  const Atlas& source_;
  const Atlas& destination_;
  CheckList& checks_;
  std::multimap<WaiverRecord*, const WaiverRecord*> losses_;  // the permitted losses that keep each waiver open
};

}  // namespace squall::scenarios
