// Requests that reach a group's coordinator from outside the membership protocol: those of an administrator, and late ones from
// earlier generations or members. The coordinator checks validate the responses, so nothing here reads them.
#pragma once

#include <optional>
#include <string>

#include "core/base/random.h"
#include "core/client/cluster.h"
#include "core/client/group_member.h"

namespace squall::scenarios {

struct StraySender {
  std::string group;
  std::string topic;
  std::optional<std::string> instance_id;
  bool uses_consumer_protocol = false;
  client::Membership current;  // the last that received an assignment; generation -1 if there is none
  client::Membership ended;    // likewise, of a member that has left or crashed, and so owns nothing
};

// May wait, until `deadline`. Sends one random request over new connections.
void send_stray_request(runtime::World& world, client::ClusterOptions options, const StraySender& sender, Random& random,
                        Instant deadline);

}  // namespace squall::scenarios
