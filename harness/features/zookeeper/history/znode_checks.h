// The checks on the history of ZooKeeper clients, in one place. `HistoryChecks` owns them.
#pragma once

#include "harness/features/zookeeper/history/ensemble_recovers.h"
#include "harness/features/zookeeper/history/ephemerals_end_with_sessions.h"
#include "harness/features/zookeeper/history/no_lost_update.h"
#include "harness/features/zookeeper/history/session_order_kept.h"
#include "harness/features/zookeeper/history/watches_tell_once.h"
#include "harness/features/zookeeper/history/znodes_survive.h"
#include "harness/features/zookeeper/history/zxids_in_order.h"

namespace squall::scenarios {

struct ZnodeChecks {
  ZxidsInOrder* zxids = nullptr;
  NoLostUpdate* updates = nullptr;
  SessionOrderKept* sessions = nullptr;
  ZnodesSurvive* survive = nullptr;
  EphemeralsEndWithSessions* ephemerals = nullptr;
  WatchesTellOnce* watches = nullptr;
  EnsembleRecovers* recovers = nullptr;

  // A fault destroyed what a server had stored: a majority may know less than was acknowledged.
  void forget_all() const {
    zxids->forget_all();
    updates->forget_all();
    sessions->forget_all();
    survive->forget_all();
    ephemerals->forget_all();
    watches->forget_all();
  }
};

}  // namespace squall::scenarios
