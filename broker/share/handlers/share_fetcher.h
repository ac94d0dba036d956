// The fetching part of one ShareFetch request: it acquires records in the session's partitions, and waits if there are none.
#pragma once

#include <vector>

#include "broker/share/share_parts.h"
#include "core/protocol/messages/share_fetch.h"

namespace squall::broker::share {

struct FetchedShare {
  GroupPartition partition;
  std::shared_ptr<LeaderShare> share{};
  std::uint64_t awaited_read = 0;
  protocol::ErrorCode error = protocol::ErrorCode::none;
  log::FileRange records{};
  std::vector<StateBatch> acquired{};
};

// Why the client may not use the partition here, or else the partition.
[[nodiscard]] FoundPartition find_led_partition(const RequestContext& context, const ShareNode& node,
                                                const GroupPartition& partition);

// May wait, until `deadline`. Returns one result for each partition of the session.
[[nodiscard]] std::vector<FetchedShare> fetch_shares(RequestContext& context, ShareParts& parts, ShareSession& session,
                                                     const protocol::ShareFetchRequest& request, Instant deadline);

}  // namespace squall::broker::share
