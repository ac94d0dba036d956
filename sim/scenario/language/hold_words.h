// The words in the parameters of message_hold.
#pragma once

#include <array>
#include <string_view>

namespace squall::scenarios {

// The `api` of a Fetch of the metadata log.
inline constexpr std::string_view metadata_fetch_word = "MetadataFetch";

inline constexpr auto hold_until_words =
    std::to_array<std::string_view>({"related", "leader", "isr", "registration", "fencing", "quorum_epoch", "controller",
                                     "transaction", "group", "coordinator"});

}  // namespace squall::scenarios
