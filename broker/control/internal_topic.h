// A coordinator's topic, which brokers create when a client first asks for that kind of coordinator.
//
// A configured replication factor is never lowered. The default is capped at the number of registered brokers, with a warning,
// so that a cluster of one or two brokers needs no setting.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "broker/config/config.h"
#include "broker/control/control_plane.h"
#include "core/protocol/messages/create_topics.h"
#include "core/runtime/mutex.h"

namespace squall::broker {

class InternalTopic {
 public:
  struct Definition {
    std::string_view name;
    std::string_view replication_key;
    protocol::CreateTopicsRequest::CreatableTopic (*describe)(const BrokerConfig& config, std::int64_t replicas) = nullptr;
  };

  InternalTopic(runtime::World& world, const BrokerConfig& config, ControlPlane& control, Definition definition)
      : world_{world}, config_{config}, control_{control}, definition_{definition}, turn_{world} {}

  // May wait, for the controller: creates the topic if it does not exist. Returns the number of its partitions, or the reason
  // why it cannot be created, which is also logged.
  std::expected<std::int32_t, std::string> partitions();

 private:
  // Waits until this broker knows of the topic. Returns the reason if it does not exist then.
  [[nodiscard]] std::optional<std::string> create();

  runtime::World& world_;
  const BrokerConfig& config_;
  ControlPlane& control_;
  Definition definition_;
  runtime::Mutex turn_;
  Instant next_warning_{};
};

}  // namespace squall::broker
