#include "sim/features/quorum/history/metadata_durable.h"

namespace squall::scenarios {

void MetadataDurable::compare(const std::string& topic, std::optional<std::int32_t> partitions, std::string_view where,
                              Instant when) {
  const Known& known = topics_[topic];
  if (!known.certain) return;
  if (known.exists && partitions) {
    at(when).expect(known.partitions <= *partitions && *partitions <= std::max(known.partitions, widest_[topic]), "partitions",
                    {topic}, "topic {} has {} partitions by the last acknowledged change, but {} has {}", topic,
                    known.partitions, where, *partitions);
  } else if (known.exists) {
    at(when).fail("topic_lost", {topic}, fmt::format("topic {} was created and acknowledged, but {} lacks it", topic, where));
  } else {
    at(when).expect(!partitions, "topic_returned", {topic}, "topic {} was deleted and acknowledged, but {} has it", topic,
                    where);
  }
}

void MetadataDurable::listed(const std::string& topic, std::optional<std::int32_t> partitions, Instant when) {
  compare(topic, partitions, "a listing", when);
  topics_[topic] = {true, partitions.has_value(), partitions.value_or(0)};
}

std::vector<std::string> MetadataDurable::known_topics() const {
  std::vector<std::string> names;
  for (const auto& [topic, known] : topics_) {
    if (known.certain) names.push_back(topic);
  }
  return names;
}

void MetadataDurable::config_seen(const std::string& topic, std::string_view key, std::string_view acknowledged,
                                  std::string_view seen, Instant when) {
  at(when).expect(seen == acknowledged, "config", {topic}, "{} of topic {} was set to {} and acknowledged, but is {}", key,
                  topic, acknowledged, seen);
}

void MetadataDurable::deleted(const std::string& topic) {
  topics_[topic] = {true, false, 0};
  std::erase_if(configs_, [&](const auto& one) { return one.first.first == topic; });
}

void MetadataDurable::replayed(std::string_view node, const NodeView& view, Instant when) {
  for (const auto& [topic, known] : topics_) compare(topic, view.partitions(topic), node, when);
  for (const auto& [name, value] : configs_) {
    const auto topic = topics_.find(name.first);
    if (topic == topics_.end() || !topic->second.certain || !topic->second.exists) continue;
    const auto has = view.config(name.first, name.second);
    at(when).expect(has == value, "config", {name.first},
                    "{} of topic {} was set to {} and acknowledged, but {} has replayed {}", name.second, name.first, value,
                    node, has.value_or("nothing"));
  }
}

bool MetadataDurable::lacks_partitions(const std::function<std::int32_t(const std::string&)>& count_of) const {
  return std::ranges::any_of(topics_, [&](const auto& topic) {
    const auto& [name, known] = topic;
    return known.certain && known.exists && count_of(name) < known.partitions && !is_waived("partitions", {name});
  });
}

}  // namespace squall::scenarios
