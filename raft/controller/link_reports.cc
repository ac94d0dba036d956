// The reports of a link's coordinator. Two brokers may briefly both coordinate a link, and a report may arrive late, so each
// report names the epochs that it is based on.
#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/config_text.h"
#include "core/base/quote.h"
#include "core/base/reached.h"
#include "core/protocol/mirror_notes.h"
#include "raft/controller/links.h"
#include "raft/controller/mirror_replacement.h"
#include "raft/controller/mirror_states.h"
#include "raft/controller/topics.h"

namespace squall::raft {
namespace link_reports {
namespace {

using protocol::ErrorCode;

struct Report {
  const DecisionContext& context;
  const LinkImage& link;
  const ConfigValues& fields;

  [[nodiscard]] std::string text(std::string_view key) const {
    const auto found = fields.find(key);
    return found == fields.end() ? std::string{} : found->second;
  }
  [[nodiscard]] std::int64_t number(std::string_view key) const { return config_text::parse_integer(text(key)).value_or(-1); }
  // Zero if it is missing or out of range; the rules for topics reject that.
  template <class Integer>
  [[nodiscard]] Integer count(std::string_view key) const {
    const std::int64_t value = number(key);
    return value > 0 && std::in_range<Integer>(value) ? static_cast<Integer>(value) : Integer{0};
  }
  [[nodiscard]] ConfigValues with_prefix(std::string_view prefix) const {
    ConfigValues found;
    for (const auto& [key, value] : fields) {
      if (key.starts_with(prefix)) found.emplace(key.substr(prefix.size()), value);
    }
    return found;
  }
};

Refusal outdated() {
  reached<"link: a coordinator's report is outdated">();
  return {.code = ErrorCode::invalid_update_version, .message = "The link or the mirror has changed since the report."};
}

Verdict check_source(const Report& report, Records& records) {
  const std::string source = report.text(protocol::link_source_cluster_key);
  if (source.empty()) return Refusal{ErrorCode::invalid_request, "The source cluster has no cluster id."};
  if (source == report.context.settings.cluster_id) {
    return Refusal{ErrorCode::inconsistent_cluster_id,
                   fmt::format("The source has this cluster's id, {}; a cluster cannot mirror itself.", quote(source))};
  }
  if (report.link.source_cluster_id.empty()) {
    records.emplace_back(config_record(link_resource, report.link.name, protocol::link_source_cluster_key, source));
  } else if (source != report.link.source_cluster_id) {
    return Refusal{ErrorCode::inconsistent_cluster_id,
                   fmt::format("The source's cluster id is {}, but the link was created for {}; correct bootstrap.servers, or "
                               "create another link.",
                               quote(source), quote(report.link.source_cluster_id))};
  }
  return std::nullopt;
}

void store_observations(const Report& report, const std::string& topic, Records& records) {
  for (const auto& [name, value] : report.with_prefix("observed.")) {
    records.emplace_back(
        config_record(ConfigResource::topic, topic, fmt::format("{}{}", protocol::mirror_observed_key_prefix, name), value));
  }
}

// A compacted topic cannot be tiered, and a link may select topics of both kinds.
ConfigValues local_settings(const Report& report) {
  const bool is_compacted = report.text("setting.cleanup.policy").contains("compact");
  ConfigValues settings;
  for (const auto& [name, value] : report.link.settings) {
    if (!name.starts_with(protocol::link_topic_config_prefix)) continue;
    const std::string key = name.substr(protocol::link_topic_config_prefix.size());
    if (!is_compacted || !(key.starts_with("remote.") || key.starts_with("local.retention."))) settings[key] = value;
  }
  return settings;
}

Verdict create_mirror(const Report& report, Records& records) {
  if (report.link.state != LinkState::active && report.link.state != LinkState::draining) return outdated();
  const auto source_id = Uuid::parse(report.text("source.topic.id"));
  protocol::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = report.text("topic");
  if (!source_id || topic.name.starts_with("__")) {
    return Refusal{ErrorCode::invalid_request, "A mirror needs its source's topic id, and cannot be an internal topic."};
  }
  topic.num_partitions = report.count<std::int32_t>("partitions");
  topic.replication_factor = report.count<std::int16_t>("replication.factor");
  for (const auto& [key, value] : report.with_prefix("setting.")) {
    if (follows_setting(report.link, key)) topic.configs.push_back({.name = key, .value = value});
  }
  for (const auto& [key, value] : local_settings(report)) topic.configs.push_back({.name = key, .value = value});
  auto created = decide_create_topics(report.context, request);
  if (const auto& result = created.response.topics.front(); result.error_code != 0) {
    return Refusal{protocol::error_from_wire(result.error_code), result.error_message.value_or("")};
  }
  // The mirror's keys follow the TopicRecord, so that no prefix of the records has a writable partition.
  records.push_back(std::move(created.records.front()));
  const auto set = [&](std::string_view key, std::string value) {
    records.emplace_back(config_record(ConfigResource::topic, topic.name, key, std::move(value)));
  };
  const MirrorState state = report.link.state == LinkState::draining ? MirrorState::draining : MirrorState::active;
  set(protocol::mirror_link_key, report.link.name);
  set(protocol::mirror_source_topic_key, source_id->to_string());
  set(protocol::mirror_epoch_key, std::to_string(report.context.image.end_offset.value()));
  set(protocol::mirror_state_key, std::string{name_of(state)});
  store_observations(report, topic.name, records);
  const std::vector<std::string> starts = config_text::parse_list(report.text("starts"));
  if (std::cmp_equal(starts.size(), topic.num_partitions)) {
    set(protocol::mirror_starts_known_key, "true");
    for (std::int32_t index = 0; index < topic.num_partitions; ++index) {
      const Offset start{config_text::parse_integer(starts[static_cast<std::size_t>(index)]).value_or(0)};
      if (start > Offset{0}) set(protocol::mirror_notes_key(index), protocol::mirror_notes_text({.gap_to = start}));
    }
  }
  std::move(std::next(created.records.begin()), created.records.end(), std::back_inserter(records));
  return std::nullopt;
}

Verdict follow_settings(const Report& report, const std::string& topic, Records& records) {
  const ConfigSchema& schema = report.context.schema;
  const ConfigValues& stored = report.context.image.config_of(ConfigResource::topic, topic);
  const ConfigValues wanted = report.with_prefix("setting.");
  ConfigValues result = wanted;
  for (const auto& [key, value] : stored) {
    if (!follows_setting(report.link, key)) {
      result[key] = value;
    } else if (!wanted.contains(key)) {
      records.emplace_back(config_record(ConfigResource::topic, topic, key, std::nullopt));
    }
  }
  for (const auto& [key, value] : wanted) {
    const auto now = stored.find(key);
    if (!follows_setting(report.link, key) || (now != stored.end() && now->second == value)) continue;
    auto wrong = schema.check(ConfigResource::topic, key, value);
    if (!wrong) wrong = schema.check_together(ConfigResource::topic, key, result);
    if (wrong) return Refusal{ErrorCode::invalid_config, *wrong};
    records.emplace_back(config_record(ConfigResource::topic, topic, key, value));
  }
  if (auto wrong = schema.check_topic_change(topic, stored, result, report.context.image)) {
    return Refusal{ErrorCode::invalid_config, *wrong};
  }
  return std::nullopt;
}

// The worst state of a topic's partitions.
protocol::CopyState copy_state(const MetadataImage& image, const std::string& topic) {
  return protocol::worst_copy_state(image.config_of(ConfigResource::topic, topic));
}

Verdict copy_again(const Report& report, std::string_view action, const TopicImage& topic, Records& records) {
  const MetadataImage& image = report.context.image;
  if (copy_state(image, topic.name) != protocol::CopyState::stale) return outdated();
  const auto copy = staged_copy_of(image, topic.name);
  if (action == "stage") return copy ? Verdict{} : stage_copy(report.context, topic, records);
  if (!copy || copy->phase != StagedCopy::Phase::complete) return outdated();
  return install_copy(report.context, topic, *copy, records);
}

// The epoch rejects a report from before the copy's installation.
Verdict discard_copy(const Report& report, Records& records) {
  const std::string name = report.text("topic");
  const ConfigValues& settings = report.context.image.config_of(ConfigResource::topic, name);
  const auto copy = mirror_of(settings);
  if (!copy) return std::nullopt;
  if (!settings.contains(copy_of_key) || copy->link != report.link.name || copy->epoch != report.number("mirror.epoch"))
    return outdated();
  records.emplace_back(protocol::RemoveTopicRecord{report.context.image.find(name)->id});
  return std::nullopt;
}

Verdict update_mirror(const Report& report, std::string_view action, Records& records) {
  const std::string topic = report.text("topic");
  const auto mirror = find_mirror(report.context.image, topic);
  if (!mirror || mirror->link != report.link.name || mirror->epoch != report.number("mirror.epoch") ||
      !protocol::is_fetching(mirror->state)) {
    return outdated();
  }
  if (action == "configure") return follow_settings(report, topic, records);
  if (action == "stage" || action == "install") return copy_again(report, action, *report.context.image.find(topic), records);
  if (action == "annotate") {
    store_observations(report, topic, records);
    return std::nullopt;
  }
  const auto count = report.count<std::int32_t>("partitions");
  if (std::cmp_less_equal(count, report.context.image.find(topic)->partitions.size())) return std::nullopt;
  return add_partitions(report.context, topic, count, records);
}

// `drained.TOPIC` is "EPOCH:PARTITIONS". A draining link is promoted as a whole or not at all.
Verdict finish_drain(const Report& report, Records& records) {
  const MetadataImage& image = report.context.image;
  const ConfigValues drained = report.with_prefix("drained.");
  for (const auto& [topic, seen] : drained) {
    const auto mirror = find_mirror(image, topic);
    if (!mirror || mirror->link != report.link.name || mirror->state != MirrorState::draining ||
        copy_state(image, topic) != protocol::CopyState::proven ||
        seen != fmt::format("{}:{}", mirror->epoch, image.find(topic)->partitions.size())) {
      return outdated();
    }
    change_mirror_state(image, topic, MirrorState::promoting, records);
  }
  if (report.link.state != LinkState::draining) return std::nullopt;
  for (const std::string& topic : mirror_topics(image, report.link.name)) {
    const MirrorState state = find_mirror(image, topic)->state;
    if ((state == MirrorState::draining && !drained.contains(topic)) || state == MirrorState::failed) return outdated();
  }
  records.emplace_back(
      config_record(link_resource, report.link.name, protocol::link_state_key, std::string{name_of(LinkState::stopped)}));
  return std::nullopt;
}

}  // namespace
}  // namespace link_reports

Verdict decide_coordinator_report(const DecisionContext& context, const std::string& link_name, std::string_view action,
                                  const ConfigValues& fields, Records& records) {
  const auto link = find_link(context.image, link_name);
  if (!link) return link_reports::outdated();
  const link_reports::Report report{.context = context, .link = *link, .fields = fields};
  if (report.number(protocol::link_epoch_key) != link_epoch(context.image, link_name)) return link_reports::outdated();
  if (auto wrong = link_reports::check_source(report, records)) return wrong;
  if (action == "connected") return std::nullopt;
  if (action == "create") return link_reports::create_mirror(report, records);
  if (action == "grow" || action == "configure" || action == "stage" || action == "install" || action == "annotate") {
    return link_reports::update_mirror(report, action, records);
  }
  if (action == "discard") return link_reports::discard_copy(report, records);
  if (action == "replace") {
    return Refusal{protocol::ErrorCode::invalid_request, "The stale mirror is kept until the link's coordinator is upgraded."};
  }
  if (action == "drained") return link_reports::finish_drain(report, records);
  return Refusal{protocol::ErrorCode::invalid_request, fmt::format("Unknown report: {}", quote(action))};
}

}  // namespace squall::raft
