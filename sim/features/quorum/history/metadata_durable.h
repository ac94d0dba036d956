// Topics: what was created stays, what was deleted stays gone, partitions are never fewer, whatever happens in between.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo metadata_durable_check{"metadata_durable", CheckKind::safety, Listed::always,
                                              "An acknowledged metadata change is never lost."};

class MetadataDurable final : public Check {
 public:
  explicit MetadataDurable(CheckList& checks) : Check{checks, metadata_durable_check} {}

  // A change is under way, or its outcome was not told: until the next listing, both outcomes are right.
  void uncertain(const std::string& topic) { topics_[topic].certain = false; }
  // Acknowledged changes.
  void created(const std::string& topic, std::int32_t partitions) { topics_[topic] = {true, true, partitions}; }
  // A topic gets more partitions. Requests may overlap, and apply long after they have timed out, even to a recreated topic.
  void widening(const std::string& topic, std::int32_t partitions) { widest_[topic] = std::max(widest_[topic], partitions); }
  void widened(const std::string& topic, std::int32_t partitions) {
    created(topic, std::max(topics_[topic].partitions, partitions));
  }
  void deleted(const std::string& topic);
  // A listing that was asked for after all of the above said this. What it says holds from now on.
  void listed(const std::string& topic, std::optional<std::int32_t> partitions, Instant when);
  // The same, while other changes may still take effect: the listing is compared, but settles no uncertain outcome.
  void listed_during_run(const std::string& topic, std::optional<std::int32_t> partitions, Instant when) {
    if (topics_[topic].certain) listed(topic, partitions, when);
  }
  [[nodiscard]] std::vector<std::string> known_topics() const;
  // Whether a listing disagrees with the topic's acknowledged creation or deletion. It reports no violation.
  [[nodiscard]] bool contradicts(const std::string& topic, bool is_listed) const {
    const auto known = topics_.find(topic);
    return known != topics_.end() && known->second.certain && known->second.exists != is_listed;
  }
  // A change of a config is under way, or its outcome was not told; the last change that was acknowledged.
  void config_uncertain(const std::string& topic, const std::string& key) { configs_.erase({topic, key}); }
  void configured(const std::string& topic, const std::string& key, std::string value) {
    configs_[{topic, key}] = std::move(value);
  }
  // What one node has replayed, after everything above was acknowledged and the node has caught up.
  class NodeView {
   public:
    virtual ~NodeView() = default;
    [[nodiscard]] virtual std::optional<std::int32_t> partitions(const std::string& topic) const = 0;
    // Nothing: it is not set.
    [[nodiscard]] virtual std::optional<std::string> config(const std::string& topic, const std::string& key) const = 0;
  };
  void replayed(std::string_view node, const NodeView& view, Instant when);
  // Whether some topic has fewer partitions than were acknowledged. `count_of` returns 0 for an unknown topic.
  [[nodiscard]] bool lacks_partitions(const std::function<std::int32_t(const std::string&)>& count_of) const;
  // A config was described after `acknowledged` was the last change to it.
  void config_seen(const std::string& topic, std::string_view key, std::string_view acknowledged, std::string_view seen,
                   Instant when);

 private:
  struct Known {
    bool certain = false;
    bool exists = false;
    std::int32_t partitions = 0;
  };
  void compare(const std::string& topic, std::optional<std::int32_t> partitions, std::string_view where, Instant when);
  std::map<std::string, Known> topics_;
  std::map<std::string, std::int32_t> widest_;                          // the most partitions that were requested
  std::map<std::pair<std::string, std::string>, std::string> configs_;  // by topic and key: acknowledged, and not changed since
};

}  // namespace squall::scenarios
