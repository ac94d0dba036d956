#include "broker/link/link_coordinator.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "broker/link/group_offsets.h"
#include "broker/link/source.h"
#include "broker/link/topic_settings.h"
#include "core/base/quote.h"
#include "core/base/reached.h"
#include "core/protocol/mirror_notes.h"
#include "core/runtime/events.h"

namespace squall::broker {
namespace link_passes {
namespace {

using protocol::ErrorCode;
using protocol::LinkState;
using protocol::MirrorState;

constexpr int intervals_per_full_pass = 5;
constexpr Duration urgent_interval = std::chrono::milliseconds{250};
// A check that finds no gap transfers a batch.
constexpr Duration gap_check_interval = std::chrono::seconds{5};
constexpr int intervals_per_access_check = 30;
constexpr Duration new_mirror_wait_max = std::chrono::seconds{1};
constexpr Duration new_mirror_poll = std::chrono::milliseconds{10};
constexpr std::string_view offsets_topic = "__consumer_offsets";

client::ClusterOptions destination_options(const BrokerConfig& config, const std::string& link) {
  client::ClusterOptions options;
  options.connection.client_id = fmt::format("squall-link-{}-coordinator", link);
  options.connection.setup_timeout = std::chrono::seconds{2};
  options.connection.request_timeout = std::chrono::seconds{8};  // above the time limit of an offset commit
  options.connection.security = config.inter_broker_security;
  return options;
}

bool creates_mirrors(LinkState state) { return state == LinkState::active || state == LinkState::draining; }

std::string source_problem(ErrorCode code) {
  if (code == ErrorCode::unknown_topic_or_partition) return "the topic does not exist on the source";
  if (code == ErrorCode::topic_authorization_failed) return "the source denies access; grant Read to the link's principal";
  return fmt::format("the source returned {}", to_string(code));
}

std::string name_conflict(const MetadataImage& image, const std::string& topic) {
  if (const auto mirror = raft::find_mirror(image, topic); mirror && !protocol::is_writable(mirror->state)) {
    return fmt::format("already mirrored by link '{}'; remove it from this link's topics, or add it to topics.exclude.pattern",
                       mirror->link);
  }
  return "the destination already has a topic of this name; add it to topics.exclude.pattern, or delete it if its records are "
         "not needed";
}

raft::ConfigValues setting_fields(const raft::ConfigValues& settings) {
  raft::ConfigValues fields;
  for (const auto& [key, value] : settings) fields["setting." + key] = value;
  return fields;
}

}  // namespace
}  // namespace link_passes

LinkCoordinator::LinkCoordinator(runtime::World& world, const BrokerConfig& config, const MetadataSource& metadata,
                                 raft::LinkImage link, Report report)
    : world_{world},
      config_{config},
      metadata_{metadata},
      link_{std::move(link)},
      epoch_{raft::link_epoch(*metadata.image(), link_.name)},
      report_{std::move(report)},
      topics_{link_.settings, "topics"},
      groups_{link_.settings, "groups"},
      destination_{world, link_passes::destination_options(config, link_.name), "destination"} {}

bool LinkCoordinator::is_idle(const MetadataImage& image, const raft::LinkImage& link) {
  return !link_passes::creates_mirrors(link.state) &&
         std::ranges::none_of(raft::mirror_topics(image, link.name), [&](const std::string& topic) {
           return protocol::is_fetching(raft::find_mirror(image, topic)->state);
         });
}

Duration LinkCoordinator::time_to_next_pass() const {
  const Duration interval = std::chrono::milliseconds{link_integer(link_.settings, "sync.interval.ms")};
  return is_urgent_ ? std::min(interval, link_passes::urgent_interval) : interval;
}

void LinkCoordinator::Pass::note(const std::string& topic, std::string problem) {
  unsettled.insert(topic);
  status.problems.emplace(topic, std::move(problem));
}

LinkOutcome<void> LinkCoordinator::report(std::string_view action, const raft::ConfigValues& fields) {
  protocol::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = protocol::link_report_resource_type;
  resource.resource_name = link_.name;
  const auto add = [&](std::string_view key, std::string_view value) {
    resource.configs.push_back({.name = std::string{key}, .config_operation = 0, .value = std::string{value}});
  };
  add(protocol::link_action_key, action);
  add(protocol::link_epoch_key, std::to_string(epoch_));
  add(protocol::link_source_cluster_key, source_->cluster_id());
  for (const auto& [key, value] : fields) add(key, value);
  const auto response = report_(request);
  if (!response || response->responses.empty()) return std::unexpected("the destination's controller did not respond");
  const auto& result = response->responses.front();
  if (result.error_code == 0) return {};
  // An earlier report has ended the drain, or an operator has. The next image shows which.
  if (action == "drained" && result.error_code == protocol::to_wire(protocol::ErrorCode::invalid_update_version)) return {};
  // During an upgrade, the controller may not know this report yet.
  if (action == "annotate" && result.error_code == protocol::to_wire(protocol::ErrorCode::invalid_request)) return {};
  return std::unexpected(result.error_message.value_or(std::string{to_string(protocol::error_from_wire(result.error_code))}));
}

LinkCoordinator::Pass LinkCoordinator::begin_pass() {
  Pass pass;
  pass.image = metadata_.image();
  pass.link = raft::find_link(*pass.image, link_.name).value_or(link_);
  pass.status.epoch = epoch_;
  pass.is_draining = pass.link.state == protocol::LinkState::draining;
  for (const std::string& topic : raft::mirror_topics(*pass.image, link_.name)) {
    const raft::MirrorImage& mirror = pass.mirrors[topic] = *raft::find_mirror(*pass.image, topic);
    pass.is_draining = pass.is_draining || mirror.state == protocol::MirrorState::draining;
  }
  pass.is_full = pass.is_draining || world_.now() >= next_full_pass_;
  return pass;
}

LinkOutcome<void> LinkCoordinator::connect(Pass& pass) {
  if (!source_) {
    auto options = source_options(world_, link_, "coordinator");
    if (!options) return std::unexpected(std::move(options.error()));
    source_.emplace(world_, *std::move(options), "source");
  }
  std::set<std::string> names{topics_.names().begin(), topics_.names().end()};
  for (const auto& [topic, mirror] : pass.mirrors) names.insert(topic);
  if (pass.is_draining) names.emplace(link_passes::offsets_topic);
  const std::set<std::string>* const asked = pass.is_full && topics_.has_pattern() ? nullptr : &names;
  if (auto read = source_->read_metadata(asked); !read) return read;
  // The controller stores the id at the first contact, and explains a wrong one.
  if (pass.link.source_cluster_id.empty() || pass.link.source_cluster_id != source_->cluster_id()) {
    if (auto accepted = report("connected", {}); !accepted) return accepted;
  }
  if (pass.is_draining) source_->confirm_metadata(asked);
  return {};
}

// Fills `pass.present`, and returns the topics that need a new mirror.
std::set<std::string> LinkCoordinator::classify_topics(Pass& pass) const {
  using protocol::ErrorCode;
  const auto& found = source_->topics();
  for (const auto& [topic, mirror] : pass.mirrors) {
    if (!protocol::is_fetching(mirror.state) && mirror.state != protocol::MirrorState::paused) continue;
    const auto source = found.find(topic);
    const ErrorCode error = source == found.end() ? ErrorCode::unknown_topic_or_partition : source->second.error;
    if (error != ErrorCode::none) {
      pass.note(topic, link_passes::source_problem(error));
    } else if (!mirror.source_topic_id.is_zero() && source->second.id != mirror.source_topic_id) {
      pass.note(topic, "the source has another topic of this name");
    } else {
      pass.present.insert(topic);
    }
  }
  std::set<std::string> missing;
  if (!link_passes::creates_mirrors(pass.link.state)) return missing;
  for (const std::string& topic : topics_.names()) {
    if (!found.contains(topic) && !pass.mirrors.contains(topic) && topics_.selects(topic)) {
      pass.status.problems.emplace(topic, link_passes::source_problem(ErrorCode::unknown_topic_or_partition));
    }
  }
  for (const auto& [topic, source] : found) {
    if (pass.mirrors.contains(topic) || source.is_internal || topic.starts_with("__") || !topics_.selects(topic)) continue;
    if (source.error == ErrorCode::unknown_topic_or_partition) {
      pass.status.problems.emplace(topic, link_passes::source_problem(source.error));
    } else if (pass.image->find(topic) != nullptr) {
      reached<"link: a selected topic already exists on the destination">();
      pass.note(topic, link_passes::name_conflict(*pass.image, topic));
    } else if (source.error != ErrorCode::none) {
      pass.note(topic, link_passes::source_problem(source.error));
    } else {
      missing.insert(topic);
    }
  }
  return missing;
}

void LinkCoordinator::check_group_access() {
  if (world_.now() < next_group_access_check_) return;
  const LinkOutcome<bool> sees_all = groups_.has_pattern() ? source_->lists_all_groups() : LinkOutcome<bool>{true};
  if (!sees_all) return;  // the pass's other requests to that broker fail too, and give the reason
  are_groups_hidden_ = !*sees_all;
  next_group_access_check_ = world_.now() + (std::chrono::milliseconds{link_integer(link_.settings, "sync.interval.ms")} *
                                             link_passes::intervals_per_access_check);
}

// The controller stores these with the mirror, so that mirror_warnings needs no source.
raft::ConfigValues LinkCoordinator::observations(const std::string& topic, const SourceSettings& settings) const {
  raft::ConfigValues fields{{"observed.min.insync.replicas", std::to_string(settings.min_in_sync)},
                            {"observed.tiered", settings.is_tiered ? "1" : "0"},
                            {"observed.replication.factor", std::to_string(source_->topics().at(topic).replication_factor)}};
  if (are_groups_hidden_) fields["observed.groups.hidden"] = *are_groups_hidden_ ? "1" : "0";
  return fields;
}

void LinkCoordinator::annotate_mirror(Pass& pass, const std::string& topic, const SourceSettings& settings) {
  const raft::ConfigValues& stored = pass.image->config_of(ConfigResource::topic, topic);
  raft::ConfigValues fields = observations(topic, settings);
  std::erase_if(fields, [&](const auto& field) {
    const auto known = stored.find(fmt::format("{}{}", protocol::mirror_key_prefix, field.first));
    return known != stored.end() && known->second == field.second;
  });
  if (fields.empty()) return;
  fields["topic"] = topic;
  fields["mirror.epoch"] = std::to_string(pass.mirrors.at(topic).epoch);
  if (const auto done = report("annotate", fields); !done) pass.note(topic, "cannot annotate the mirror: " + done.error());
}

// `link create` prints the mirrors and their warnings as soon as the first pass has ended.
void LinkCoordinator::await_mirrors(const Pass& pass, const std::set<std::string>& created) {
  const Instant deadline = world_.now() + link_passes::new_mirror_wait_max;
  for (const std::string& topic : created) {
    while (!pass.status.problems.contains(topic) && metadata_.image()->find(topic) == nullptr && world_.now() < deadline) {
      world_.sleep_until(world_.now() + link_passes::new_mirror_poll);
    }
  }
}

void LinkCoordinator::create_mirror(Pass& pass, const std::string& topic, const SourceSettings& settings,
                                    const LinkedOffsets& starts) {
  const LinkedTopic& source = source_->topics().at(topic);
  std::int64_t factor = link_integer(link_.settings, "replication.factor");
  if (factor < 0) factor = static_cast<std::int64_t>(std::min(source.replication_factor, pass.image->brokers.size()));
  raft::ConfigValues fields = link_passes::setting_fields(settings.followed);
  fields.merge(observations(topic, settings));
  // A string in a request has at most 32,767 bytes.
  if (std::string list = fmt::to_string(fmt::join(ends_of(starts, topic), ",")); list.size() <= INT16_MAX) {
    fields["starts"] = std::move(list);
  }
  fields["topic"] = topic;
  fields["source.topic.id"] = source.id.to_string();
  fields["partitions"] = std::to_string(source.leaders.size());
  fields["replication.factor"] = std::to_string(factor);
  pass.unsettled.insert(topic);
  if (const auto created = report("create", fields)) {
    pass.has_changed = true;
  } else {
    pass.note(topic, "cannot create the mirror: " + created.error());
  }
}

void LinkCoordinator::update_mirror(Pass& pass, const std::string& topic, std::string_view action, raft::ConfigValues fields) {
  fields["topic"] = topic;
  fields["mirror.epoch"] = std::to_string(pass.mirrors.at(topic).epoch);
  pass.unsettled.insert(topic);
  if (const auto updated = report(action, fields); !updated) {
    pass.note(topic, fmt::format("cannot {} the mirror: {}", action, updated.error()));
  }
}

void LinkCoordinator::follow_topics(Pass& pass) {
  const std::set<std::string> missing = classify_topics(pass);
  std::set<std::string> described = missing;
  for (const std::string& topic : pass.present) {
    if (!protocol::is_fetching(pass.mirrors.at(topic).state)) continue;
    if (pass.is_full) described.insert(topic);
    const std::size_t partitions = source_->topics().at(topic).leaders.size();
    if (partitions <= pass.image->find(topic)->partitions.size()) continue;
    reached<"link: a source topic has new partitions">();
    update_mirror(pass, topic, "grow", {{"partitions", std::to_string(partitions)}});
  }
  if (!described.empty()) check_group_access();
  const auto all_settings = read_topic_settings(*source_, link_, described);
  const LinkedOffsets starts = source_->read_start_offsets(missing);
  for (const auto& [topic, settings] : all_settings) {
    if (!settings) {
      pass.note(topic, settings.error());
    } else if (missing.contains(topic)) {
      create_mirror(pass, topic, *settings, starts);
    } else {
      raft::ConfigValues stored = pass.image->config_of(ConfigResource::topic, topic);
      std::erase_if(stored, [&](const auto& entry) { return !follows_setting(link_, entry.first); });
      if (stored != settings->followed) {
        update_mirror(pass, topic, "configure", link_passes::setting_fields(settings->followed));
        if (pass.is_draining) pass.note(topic, "the topic's settings have changed on the source");
      }
      annotate_mirror(pass, topic, *settings);
    }
  }
  await_mirrors(pass, missing);
  if (pass.is_full) {
    lasting_problems_ = pass.status.problems;
    next_full_pass_ = world_.now() + (std::chrono::milliseconds{link_integer(link_.settings, "sync.interval.ms")} *
                                      link_passes::intervals_per_full_pass);
  } else {
    pass.status.problems.insert(lasting_problems_.begin(), lasting_problems_.end());
  }
}

// The source is read last, so that equal offsets prove that the mirror had everything at that time.
void LinkCoordinator::measure_lag(Pass& pass) {
  // Leaders may have changed while the source was asked.
  const ImageRef image = metadata_.image();
  std::erase_if(pass.present, [&](const std::string& topic) {
    if (raft::find_mirror(*image, topic) == pass.mirrors.at(topic)) return false;
    pass.unsettled.insert(topic);
    return true;
  });
  destination_.use_image(*image, config_.inter_broker_listener, pass.present);
  pass.mirror_ends = destination_.read_end_offsets(pass.present, client::IsolationLevel::read_uncommitted);
  pass.source_ends = source_->read_end_offsets(pass.present, client::IsolationLevel::read_uncommitted);
  for (const LinkedOffsets* offsets : {&pass.source_ends, &pass.mirror_ends}) {
    for (const auto& [topic, error] : offsets->errors) pass.note(topic, error);
  }
  for (const std::string& topic : pass.present) {
    if (pass.source_ends.errors.contains(topic) || pass.mirror_ends.errors.contains(topic)) continue;
    const std::vector<std::int64_t> source = ends_of(pass.source_ends, topic);
    const std::vector<std::int64_t> mirror = ends_of(pass.mirror_ends, topic);
    std::int64_t& lag = pass.status.lag[topic];
    for (std::size_t index = 0; index < source.size(); ++index) {
      const std::int64_t behind = source[index] - (index < mirror.size() ? mirror[index] : 0);
      lag += std::clamp<std::int64_t>(behind, 0, INT64_MAX - lag);
    }
  }
}

LinkOutcome<void> LinkCoordinator::copy_offsets(Pass& pass) {
  std::map<client::TopicPartition, std::int64_t> mirrored = pass.mirror_ends.found;
  const auto is_mirrored = [&](const std::string& topic) {
    const auto known = pass.mirrors.find(topic);
    return known != pass.mirrors.end() && protocol::is_fetching(known->second.state) &&
           raft::find_mirror(*metadata_.image(), topic) == known->second;
  };
  std::erase_if(mirrored, [&](const auto& entry) { return !is_mirrored(entry.first.topic); });
  const auto on_blocked = [&](const std::string& topic, const std::string& group) {
    pass.note(topic, fmt::format("the offsets of group '{}' are not copied, because it has members on the destination; stop "
                                 "them to get the source's offsets, or add the group to groups.exclude.pattern to keep its own",
                                 quote(group)));
  };
  const auto copied = copy_group_offsets({.source = *source_,
                                          .destination = destination_,
                                          .groups = groups_,
                                          .mirrored = mirrored,
                                          .require_stable = pass.is_draining,
                                          .is_mirrored = is_mirrored,
                                          .on_blocked = on_blocked});
  // No broker lists the groups of an offline partition.
  const auto stored = source_->topics().find(link_passes::offsets_topic);
  if (copied && pass.is_draining && stored != source_->topics().end() &&
      std::ranges::any_of(stored->second.leaders,
                          [&](const auto& leader) { return !source_->brokers().contains(leader.id); })) {
    return std::unexpected("a partition of the source's __consumer_offsets has no leader");
  }
  return copied;
}

// The cleaner of older Kafka versions can remove the last batches below the high watermark (KAFKA-17076). The mirror then never
// reaches it.
bool LinkCoordinator::has_caught_up(const Pass& pass, const std::string& topic) {
  const std::vector<std::int64_t> source = ends_of(pass.source_ends, topic);
  const std::vector<std::int64_t> mirror = ends_of(pass.mirror_ends, topic);
  if (source == mirror) return true;
  // This pass has compared the settings, so the source topic is compacted too, and therefore not tiered.
  const raft::ConfigValues& settings = pass.image->config_of(ConfigResource::topic, topic);
  const auto policy = settings.find("cleanup.policy");
  const bool is_compacted =
      policy != settings.end() && policy->second.contains("compact") && follows_setting(link_, policy->first);
  std::erase_if(next_gap_check_, [now = world_.now()](const auto& entry) { return entry.second <= now; });
  if (!is_compacted || source.size() != mirror.size() || next_gap_check_.contains(topic)) return false;
  for (std::size_t index = 0; index < source.size(); ++index) {
    if (mirror[index] == source[index]) continue;
    const client::TopicPartition name{.topic = topic, .partition = PartitionIndex{static_cast<std::int32_t>(index)}};
    // The partition's leader must first have proved that the missing batches had no tombstone or marker that it needs.
    if (protocol::mirror_notes_of(settings, name.partition.value()).sync.source_end.value() < source[index]) return false;
    if (mirror[index] < source[index] && source_->has_no_batches(name, mirror[index], source[index])) continue;
    next_gap_check_[topic] = world_.now() + link_passes::gap_check_interval;
    return false;
  }
  return true;
}

// A mirror is drained when two passes in a row copy all group offsets, and find that it has caught up at the same offsets and
// has no open transaction. The second pass covers a group that moved between the source's coordinators during the first.
LinkOutcome<void> LinkCoordinator::finish_drain(Pass& pass, const std::optional<raft::ConfigValues>& before) {
  std::set<std::string> equal;
  bool is_complete = true;
  for (const auto& [topic, mirror] : pass.mirrors) {
    if (mirror.state == protocol::MirrorState::failed) is_complete = false;
    if (mirror.state != protocol::MirrorState::draining || pass.unsettled.contains(topic)) continue;
    if (has_caught_up(pass, topic)) {
      equal.insert(topic);
    } else {
      pass.note(topic, "the mirror has not caught up; stop the source's producers");
    }
  }
  const LinkedOffsets stable = source_->read_end_offsets(equal, client::IsolationLevel::read_committed);
  raft::ConfigValues& drained = drained_.emplace();
  raft::ConfigValues fields;
  for (const std::string& topic : equal) {
    const std::vector<std::int64_t> ends = ends_of(pass.source_ends, topic);
    if (ends_of(stable, topic) != ends) {
      reached<"link: a drain waits for the source's last stable offset">();
      pass.note(topic,
                "the source has an open transaction or new records; stop its producers, and abort a hanging transaction with "
                "kafka-transactions.sh");
      continue;
    }
    std::string& seen = drained[topic];
    for (const std::int64_t end : ends) seen += fmt::format("{},", end);
    if (before && before->contains(topic) && before->at(topic) == seen) {
      fields["drained." + topic] = fmt::format("{}:{}", pass.mirrors.at(topic).epoch, ends.size());
    } else {
      pass.note(topic, "the mirror has caught up; the next pass confirms that the source is quiet");
    }
  }
  if (pass.link.state != protocol::LinkState::draining) return fields.empty() ? LinkOutcome<void>{} : report("drained", fields);
  const bool is_waiting = std::ranges::any_of(pass.unsettled, [&](const std::string& topic) {
    const auto mirror = pass.mirrors.find(topic);
    return mirror == pass.mirrors.end() || mirror->second.state == protocol::MirrorState::draining;
  });
  return is_complete && !is_waiting && before ? report("drained", fields) : LinkOutcome<void>{};
}

LinkStatus LinkCoordinator::run_pass() {
  Pass pass = begin_pass();
  const std::optional<raft::ConfigValues> drained_before = std::exchange(drained_, std::nullopt);
  is_urgent_ = false;
  if (auto connected = connect(pass); !connected) {
    reached<"link: the coordinator cannot use its source">();
    // The next pass starts from bootstrap.servers, and reads the key stores again.
    source_.reset();
    waiting_.clear();
    pass.status.error = std::move(connected.error());
    return std::move(pass.status);
  }
  pass.status.is_connected = true;
  follow_topics(pass);
  measure_lag(pass);
  replace_stale_mirrors(pass);
  LinkOutcome<void> done = copy_offsets(pass);
  if (done && pass.is_draining) done = finish_drain(pass, drained_before);
  if (!done) pass.status.error = std::move(done.error());
  report_stalls(pass);
  is_urgent_ = pass.is_draining || pass.has_changed;
  return std::move(pass.status);
}

}  // namespace squall::broker
