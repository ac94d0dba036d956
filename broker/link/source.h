// How a broker connects to a link's source cluster.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "core/client/cluster.h"
#include "core/runtime/world.h"
#include "raft/metadata/links.h"

namespace squall::broker {

// May wait: it reads key stores. `purpose` is part of the client id. An error names the setting and contains no secret.
[[nodiscard]] std::expected<client::ClusterOptions, std::string> source_options(runtime::World& world,
                                                                                const raft::LinkImage& link,
                                                                                std::string_view purpose);

// A failed request to the source, as a sentence for the operator. Call it before the next wait.
[[nodiscard]] std::string explain_source_error(const client::ClusterOptions& options, const client::Error& error);

}  // namespace squall::broker
