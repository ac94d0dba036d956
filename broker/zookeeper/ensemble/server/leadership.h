// What a server knows only while it leads.
#pragma once

#include "broker/zookeeper/ensemble/server/server.h"

namespace squall::zookeeper {

struct Server::Leadership {
  Leadership(Epoch its_epoch, const Tree& tree, Duration tick_time, Instant now)
      : epoch{its_epoch}, outlook{tree}, tracker{tick_time, tree.sessions(), now} {}

  Epoch epoch;
  Outlook outlook;
  SessionTracker tracker;
};

}  // namespace squall::zookeeper
