// Connects tiered storage to a broker's fetches and deletions. BrokerNode and the component searches share it.
#pragma once

#include "broker/fetch/fetch_service.h"
#include "broker/tiered/read/remote_reader.h"
#include "broker/tiered/tiered_storage.h"

namespace squall::broker {

// `fetch` points to the returned reader.
[[nodiscard]] inline std::unique_ptr<RemoteReader> connect_tiering(runtime::World& world, TieredStorage& tiered,
                                                                   const std::string& cluster_id, FetchService& fetch,
                                                                   LocalPartitions& partitions) {
  auto reader =
      std::make_unique<RemoteReader>(world, tiered.store(), tiered.metadata(), cluster_id, tiered.settings(),
                                     [&tiered](const PartitionRef& partition) { return tiered.fence_deletions(partition); });
  fetch.remote = reader.get();
  partitions.record_deletion = [&tiered](const PartitionRef& partition) { tiered.record_deletion(partition); };
  return reader;
}

}  // namespace squall::broker
