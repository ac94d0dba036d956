#include "broker/partition/possible_loss.h"

#include <string>
#include <string_view>

#include "core/protocol/internal_topics.h"
#include "core/runtime/events.h"

namespace squall::broker {

void report_possible_loss(runtime::World& world, const log::Log& log, LossCause cause) {
  const bool is_election = cause == LossCause::unclean_election;
  std::string remedy = is_election ? "this replica leads although it was not in the ISR"
                                   : "this replica leads after an unclean shutdown, as the last ISR member";
  remedy += ", so acknowledged records from this offset on may be lost, and their offsets used again; ";
  if (log.partition().topic == protocol::offsets_topic_name) {
    remedy += "committed offsets may have lost their value, so check the position of each group";
  } else if (log.config().cleanup_compact) {
    remedy += "the topic is compacted, so keys may have lost their value; write the current values again";
  } else {
    remedy += "produce them again if they are missing";
  }
  const std::string_view reason = is_election ? "unclean-election" : "unclean-shutdown";
  world.metrics().counter("squall_broker_possible_losses_total").add();
  world.emit(runtime::EventName::records_lost, {{"partition", log::directory_name(log.partition())},
                                                {"from", log.high_watermark().value()},
                                                {"reason", reason},
                                                {"remedy", remedy}});
}

}  // namespace squall::broker
