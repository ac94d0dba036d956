// The nodes of a run: servers under a supervisor that starts them again when they end, clients, and the run's own client.
#pragma once

#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "harness/context/context.h"
#include "raft/metadata/metadata_image.h"

namespace squall::scenarios {

// How long the supervisor waits before it starts a process that ended by itself again.
inline constexpr Duration supervisor_delay = std::chrono::milliseconds{500};

// The configuration of a server of the plan in one of its modes. The error is as below.
[[nodiscard]] std::expected<broker::BrokerConfig, LanguageError> configure_server(const Scenario& scenario, const Plan& plan,
                                                                                  const ServerPlan& server, MetadataMode mode);
// The configuration of each server of the plan at its first start; later ones are tried as well. The error is of the scenario:
// a property that a server or a topic refuses.
[[nodiscard]] std::expected<std::vector<broker::BrokerConfig>, LanguageError> configure_servers(const Scenario& scenario,
                                                                                                const Plan& plan);
// Adds the nodes and starts the servers; but the controllers of a migration are absent.
[[nodiscard]] std::expected<void, LanguageError> build_cluster(RunContext& run);
// Starts the process of a server for the first time: it is part of the cluster from now on.
void start_server(RunContext& run, std::size_t index);
// Starts the processes of all client nodes.
void start_clients(RunContext& run);
// Starts a server's or a client's process after it was killed. Does nothing while it runs, nor for one that is absent.
void start_again(RunContext& run, sim::Node& node);

// The same but for the offset: what brokers know that were told in different steps can be compared then.
[[nodiscard]] std::shared_ptr<const raft::MetadataImage> at_no_offset(const raft::MetadataImage& image);

// The newest that one of those servers has that count, be there one or many. Null: none has one.
[[nodiscard]] std::shared_ptr<const raft::MetadataImage> newest_image(
    const RunContext& run, const std::function<bool(const ServerNode&)>& counts = RunContext::is_up);

[[nodiscard]] ServerNode* server_at(RunContext& run, const sim::Node& node);
[[nodiscard]] ClientNode* client_at(RunContext& run, const sim::Node& node);

}  // namespace squall::scenarios
