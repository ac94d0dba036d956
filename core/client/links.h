// Administers the cluster links of a destination cluster. Every call may wait until its deadline, and is safe to repeat.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/client/admin.h"
#include "core/protocol/cluster_link.h"
#include "core/protocol/mirror_notes.h"

namespace squall::client {

// `bootstrap.servers`, `topics`, `topics.pattern`, `groups.pattern`, `sync.interval.ms`, Kafka's security properties, and the
// other keys of broker/config/link_settings.h. No value removes the key, or stands for a hidden secret.
using LinkSettings = std::map<std::string, std::optional<std::string>>;

struct LinkError {
  enum class Kind : std::uint8_t {
    unreachable,  // the destination did not respond; the change may have been made
    rejected,     // the destination rejected the request
    source,       // the link cannot use its source, or a mirror has failed
    timed_out,    // the change was accepted, but did not complete in time
  };
  Kind kind = Kind::rejected;
  protocol::ErrorCode code{};  // with `rejected`
  std::string message;
};

template <class T>
using LinkResult = std::expected<T, LinkError>;

struct MirrorDescription {
  std::string topic;
  std::optional<protocol::MirrorState> state;  // nothing: the link selects the topic, but cannot mirror it; see `reason`
  std::int32_t partitions = 0;
  std::optional<std::int64_t> lag;  // in offsets, over all partitions, at the coordinator's last pass
  std::string reason;
  std::vector<protocol::MirrorWarning> warnings{};
};

struct LinkDescription {
  std::string name;
  protocol::LinkState state = protocol::LinkState::active;
  std::string source_cluster_id;
  NodeId coordinator = no_node;
  // "connecting", "ok", "degraded" (a step of the last pass failed) or "error" (the source cannot be used); "unknown" if the
  // coordinator did not respond or the link is idle.
  std::string health;
  std::int64_t epoch = -1;
  std::string error;
  LinkSettings settings;
  std::vector<MirrorDescription> mirrors;  // by topic
};

class LinkAdmin {
 public:
  // `admin` is connected to the destination, and must outlive this object.
  explicit LinkAdmin(Admin& admin) : admin_{admin} {}

  // Returns when the link is stored. The source is contacted afterwards.
  [[nodiscard]] LinkResult<void> create(const std::string& link, const LinkSettings& settings, Instant deadline);
  // Waits for the coordinator's first pass with the present settings. Its error is returned as `source`.
  [[nodiscard]] LinkResult<LinkDescription> wait_until_connected(const std::string& link, Instant deadline);
  [[nodiscard]] LinkResult<void> alter(const std::string& link, const LinkSettings& changes, Instant deadline);
  // Rejected while the link has a read-only mirror.
  [[nodiscard]] LinkResult<void> remove(const std::string& link, Instant deadline);

  [[nodiscard]] LinkResult<std::vector<std::string>> list(Instant deadline);
  [[nodiscard]] LinkResult<LinkDescription> describe(const std::string& link, Instant deadline);

  // No `topics` means the link itself and all of its mirrors.
  [[nodiscard]] LinkResult<void> pause(const std::string& link, std::span<const std::string> topics, Instant deadline);
  // Also retries failed mirrors, and cancels a promotion that is still draining.
  [[nodiscard]] LinkResult<void> resume(const std::string& link, std::span<const std::string> topics, Instant deadline);
  // Both return when the topics are writable. After `timed_out` the operation continues; `resume` cancels a drain.
  [[nodiscard]] LinkResult<LinkDescription> promote(const std::string& link, std::span<const std::string> topics,
                                                    Instant deadline);
  [[nodiscard]] LinkResult<LinkDescription> fail_over(const std::string& link, std::span<const std::string> topics,
                                                      Instant deadline);

 private:
  [[nodiscard]] LinkResult<void> act(const std::string& link, std::string_view action, const LinkSettings& fields,
                                     Instant deadline);
  [[nodiscard]] LinkResult<LinkDescription> finish(const std::string& link, std::string_view action,
                                                   std::span<const std::string> topics, Instant deadline);

  Admin& admin_;
  std::map<std::string, std::int64_t> epochs_;  // after this object's last action on each link; `describe` waits for it
};

}  // namespace squall::client
