#include "tools/broker/restore.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "broker/config/client_config.h"
#include "broker/config/link_settings.h"
#include "broker/config/quorum_addresses.h"
#include "broker/link/source.h"
#include "broker/tiered/recovery/topic_restore.h"
#include "core/base/text.h"
#include "core/client/admin.h"
#include "core/client/client_properties.h"
#include "core/log/directory/checkpoint_text.h"
#include "core/runtime/deadline.h"
#include "core/runtime/linux/linux_world.h"
#include "raft/controller/decision.h"

namespace squall::tools {
namespace restore_command {
namespace {

using Step = std::expected<void, std::string>;

// A limit of 0 rejects every write while the records are copied.
constexpr const char* write_limit_key = "max.message.bytes";
constexpr const char* tiering_key = "remote.storage.enable";
constexpr Duration poll_interval = std::chrono::milliseconds{100};

struct Options {
  std::map<std::int32_t, Offset> starts{};
  std::map<std::string, std::string> settings{};
  client::ClusterOptions cluster{};
  broker::ClientConfig client{};
};

std::expected<Options, std::string> parse_options(const RestoreArguments& arguments, broker::ConfigSource source) {
  if (raft::check_topic_name(arguments.topic)) return std::unexpected(fmt::format("'{}' is not a topic name", arguments.topic));
  // The cluster's default retention could delete the old records at once.
  Options options{.settings = {{"retention.ms", "-1"}, {"retention.bytes", "-1"}, {"cleanup.policy", "delete"}}};
  for (const std::string_view text : arguments.starts) {
    const std::size_t equals = text.find('=');
    const auto partition = log::parse_number<std::int32_t>(text.substr(0, equals));
    const auto offset = log::parse_number<std::int64_t>(text.substr(equals + 1));
    if (equals == std::string_view::npos || !partition || !offset || *offset < 0) {
      return std::unexpected(fmt::format("--start {}: write it as PARTITION=OFFSET", text));
    }
    options.starts[*partition] = Offset{*offset};
  }
  for (const std::string& text : arguments.settings) {
    const std::size_t equals = text.find('=');
    if (equals == std::string::npos || equals == 0)
      return std::unexpected(fmt::format("--set {}: write it as key=value", text));
    options.settings[text.substr(0, equals)] = text.substr(equals + 1);
  }
  if (options.settings.try_emplace(tiering_key, "true").first->second != "true") {
    return std::unexpected("--set: a restored topic needs remote.storage.enable=true");
  }
  if (arguments.dry_run) return options;
  options.cluster.bootstrap = broker::parse_bootstrap_servers(arguments.bootstrap_server).value_or(options.cluster.bootstrap);
  if (options.cluster.bootstrap.empty()) return std::unexpected("give --bootstrap-server as HOST:PORT");
  if (arguments.command_config.empty()) return options;
  auto text = source.read_file(arguments.command_config);
  if (!text)
    return std::unexpected(fmt::format("--command-config: cannot read {}: {}", arguments.command_config, text.error()));
  source.file = arguments.command_config;
  source.text = *std::move(text);
  auto client = broker::parse_client_config(source);
  if (!client) return std::unexpected(client.error());
  options.client = *std::move(client);
  return options;
}

Step check_outcome(const client::Outcome& outcome) {
  if (outcome.done()) return {};
  if (outcome.code == protocol::ErrorCode::topic_already_exists) {
    return std::unexpected(fmt::format(
        "topic {} exists; choose another name with --as, because deleting a topic deletes its objects", outcome.name));
  }
  return std::unexpected(
      fmt::format("the cluster rejects topic {}: {}: {}", outcome.name, to_string(outcome.code), outcome.message));
}

class TopicRestore {
 public:
  TopicRestore(runtime::World& world, broker::ObjectStore& store, const RestoreArguments& arguments, const Options& options)
      : world_{world},
        store_{store},
        arguments_{arguments},
        options_{options},
        name_{arguments.new_name.empty() ? arguments.topic : arguments.new_name},
        admin_{arguments.dry_run ? nullptr : std::make_unique<client::Admin>(world, options.cluster)} {}

  Step run() {
    Step done = find_sources();
    if (done && !arguments_.dry_run) done = create(options_.settings, true);
    if (done) done = plan();
    if (!done || arguments_.dry_run) return done;
    auto closed = options_.settings;
    closed.erase(tiering_key);
    closed[write_limit_key] = "0";
    if (done = create(closed, false); !done) return done;
    done = copy();
    // The leaders find the objects once the topic is tiered.
    if (done) done = apply_setting(tiering_key);
    if (done) done = wait_for_leaders();
    if (done) done = apply_setting(write_limit_key);
    if (!done)
      return std::unexpected(
          fmt::format("{}; the source is unchanged; delete the new topic {}, and try again", done.error(), name_));
    fmt::print("restored topic {} with {} partitions; records that were never uploaded are missing\n", name_, partitions_);
    return {};
  }

 private:
  struct Source {
    broker::StoredPartition stored;
    std::vector<broker::RemoteSpan> spans{};
    Offset restored_end{0};
  };

  [[nodiscard]] Instant deadline() const {
    return runtime::deadline_in(world_, std::chrono::milliseconds{arguments_.timeout_ms});
  }

  Step find_sources() {
    const auto found = broker::find_stored_partitions(store_, arguments_.cluster_id, arguments_.topic);
    if (!found) return std::unexpected(found.error().message);
    std::set<std::string> topics;
    for (const broker::StoredPartition& stored : *found) {
      const std::string topic_id = stored.id.topic_id.to_string();
      if (!arguments_.topic_id.empty() && topic_id != arguments_.topic_id) continue;
      topics.insert(fmt::format("--cluster-id={} --topic-id={}", stored.cluster_id, topic_id));
      sources_.emplace(stored.id.partition, Source{.stored = stored});
    }
    if (topics.empty()) {
      return std::unexpected(fmt::format("{} has no segments of topic {}; check the name, the ids and key.prefix",
                                         store_.location(), arguments_.topic));
    }
    if (topics.size() > 1)
      return std::unexpected(fmt::format("several topics have that name; add {}", fmt::join(topics, " or ")));
    for (const auto& [index, offset] : options_.starts) {
      if (!sources_.contains(index)) return std::unexpected(fmt::format("--start: the store has no partition {}", index));
    }
    partitions_ = std::max(arguments_.partitions, sources_.rbegin()->first + 1);
    if (arguments_.partitions == 0 || arguments_.partitions == partitions_) return {};
    return std::unexpected(fmt::format("--partitions: the store has {} partitions", partitions_));
  }

  Step plan() {
    for (auto& [index, source] : sources_) {
      const auto start = options_.starts.find(index);
      auto planned = broker::plan_restore(world_, source.stored,
                                          start == options_.starts.end() ? std::nullopt : std::optional{start->second});
      if (!planned) return std::unexpected(fmt::format("partition {}: {}", index, planned.error()));
      for (const std::string& reason : planned->skipped)
        fmt::print(stderr, "squall-broker: warning: a segment is not used: {}\n", printable(reason));
      source.spans = std::move(planned->spans);
      if (source.spans.empty()) continue;
      fmt::print("partition {}: offsets {} to {}\n", index, source.spans.front().from.value(),
                 source.spans.back().to.value() - 1);
    }
    std::erase_if(sources_, [](const auto& entry) { return entry.second.spans.empty(); });
    if (sources_.empty()) return std::unexpected("the store has no intact segment of the topic");
    if (const auto empty = partitions_ - std::ssize(sources_); empty > 0)
      fmt::print("{} other partitions: no stored records\n", empty);
    return {};
  }

  Step create(const std::map<std::string, std::string>& settings, bool validate_only) {
    const client::NewTopic topic{.name = name_,
                                 .partitions = partitions_,
                                 .replication_factor = arguments_.replication_factor,
                                 .configs = {settings.begin(), settings.end()}};
    const auto outcomes = admin_->create_topics(std::span{&topic, 1}, deadline(), validate_only);
    if (!outcomes)
      return std::unexpected(
          fmt::format("cannot create topic {} at {}: {}", name_, arguments_.bootstrap_server, outcomes.error().to_string()));
    return outcomes->empty() ? std::unexpected("the response to CreateTopics is empty") : check_outcome(outcomes->front());
  }

  std::expected<Uuid, std::string> new_topic_id() {
    for (const Instant limit = deadline(); world_.now() < limit; runtime::sleep_for(world_, poll_interval)) {
      const auto topics = admin_->list_topics(limit);
      if (!topics) return std::unexpected(topics.error().to_string());
      const auto topic = std::ranges::find(*topics, name_, &client::TopicInfo::name);
      if (topic != topics->end() && !topic->id.is_zero()) return topic->id;
    }
    return std::unexpected("the new topic does not appear in the metadata");
  }

  Step copy() {
    const auto cluster = admin_->describe_cluster(deadline());
    if (!cluster) return std::unexpected(cluster.error().to_string());
    const auto topic_id = new_topic_id();
    if (!topic_id) return std::unexpected(topic_id.error());
    for (auto& [index, source] : sources_) {
      if (*topic_id == source.stored.id.topic_id) return std::unexpected("the metadata still shows the source topic");
      const broker::StoredPartition target{.store = store_,
                                           .cluster_id = cluster->cluster_id,
                                           .id = {.topic_id = *topic_id, .partition = index, .topic = name_}};
      const auto copied = broker::copy_stored_records(world_, source.stored, source.spans, target);
      if (!copied) {
        return std::unexpected(fmt::format("partition {}: {}; the objects that begin with {}{} can be removed", index,
                                           copied.error().message, broker::topic_prefix(target.cluster_id, name_),
                                           topic_id->to_string()));
      }
      source.restored_end = copied->end;
      if (copied->aborted_transactions == 0) continue;
      fmt::print("partition {}: aborted {} transactions whose outcome was not uploaded\n", index, copied->aborted_transactions);
    }
    return {};
  }

  // Gives the setting its final value.
  Step apply_setting(const std::string& key) {
    client::ConfigChange change{.name = key, .operation = client::AlterOperation::remove, .value = std::nullopt};
    if (const auto given = options_.settings.find(key); given != options_.settings.end()) {
      change = {.name = key, .operation = client::AlterOperation::set, .value = given->second};
    }
    const auto outcome = admin_->alter_configs(client::ConfigResource::topic, name_, std::span{&change, 1}, deadline());
    return outcome ? check_outcome(*outcome)
                   : std::unexpected(fmt::format("cannot set {}: {}", key, outcome.error().to_string()));
  }

  Step wait_for_leaders() {
    for (const auto& [index, source] : sources_) {
      for (const Instant limit = deadline();; runtime::sleep_for(world_, poll_interval)) {
        const auto end = admin_->list_offset({name_, PartitionIndex{index}}, client::OffsetSpec::latest(), limit);
        if (end && end->offset == source.restored_end) break;
        if (world_.now() < limit) continue;
        return std::unexpected(
            fmt::format("the leader of partition {} has not found its records; check that the brokers can list and read {}",
                        index, store_.location()));
      }
    }
    return {};
  }

  runtime::World& world_;
  broker::ObjectStore& store_;
  const RestoreArguments& arguments_;
  const Options& options_;
  std::string name_;
  std::unique_ptr<client::Admin> admin_;  // null in a dry run
  std::map<std::int32_t, Source> sources_;
  std::int32_t partitions_ = 0;
};

}  // namespace
}  // namespace restore_command

void add_restore_topic(CLI::App& app, RestoreArguments& into) {
  CLI::App* restore = app.add_subcommand("restore-topic", "create a topic from its segments in the object store, and exit");
  restore->footer(
      "Give a broker's server.properties with --config FILE; it names the store. See docs/reference/tiered-recovery.md.\n"
      "Exit codes: 0 done; 1 failed; 2 bad usage.");
  restore->add_option("topic", into.topic, "the topic's name in the store")->required();
  restore->add_option("--bootstrap-server", into.bootstrap_server, "the cluster that gets the topic, as HOST:PORT[,...]");
  restore->add_option("--command-config", into.command_config, "client properties for that cluster");
  restore->add_option("--as", into.new_name, "the new topic's name (default: the same)");
  restore->add_option("--cluster-id", into.cluster_id, "the cluster that uploaded the topic (default: search the whole store)");
  restore->add_option("--topic-id", into.topic_id, "the topic's id, if several topics had its name");
  restore->add_option("--start", into.starts, "first offset to restore, as PARTITION=OFFSET; may be repeated")
      ->allow_extra_args(false);
  restore->add_option("--partitions", into.partitions, "partition count (default: up to the last one in the store)")
      ->check(CLI::PositiveNumber);
  restore->add_option("--replication-factor", into.replication_factor, "replica count (default: the cluster's)")
      ->check(CLI::PositiveNumber);
  restore->add_option("--set", into.settings, "a topic setting, as key=value; may be repeated")->allow_extra_args(false);
  restore->add_option("--timeout-ms", into.timeout_ms, "time limit of each step in the cluster (default: 60000)")
      ->check(CLI::PositiveNumber);
  restore->add_flag("--dry-run", into.dry_run, "verify the segments and print their offsets; needs no cluster");
  restore->callback([&into] { into.is_requested = true; });
}

std::expected<void, broker::StartError> restore_topic(const RestoreArguments& arguments, const broker::BrokerConfig& config,
                                                      const broker::ConfigSource& environment) {
  if (config.object_store == nullptr) {
    return broker::cannot_start(ExitCode::bad_usage,
                                "restore-topic needs --config with the file of a broker that has tiered storage");
  }
  auto options = restore_command::parse_options(arguments, environment);
  if (!options) return broker::cannot_start(ExitCode::bad_usage, options.error());
  runtime::LinuxOptions quiet;
  quiet.least_level = runtime::EventLevel::off;
  runtime::LinuxWorld world{quiet};
  std::expected<void, broker::StartError> result;
  world.run([&] {
    auto security = client::security_from_properties(world, options->client.properties, options->client.jaas_file);
    if (!security) {
      result = broker::cannot_start(ExitCode::bad_usage, fmt::format("{}: {}", arguments.command_config, security.error()));
      return;
    }
    options->cluster.connection.client_id = "squall-restore-topic";
    options->cluster.connection.security = *std::move(security);
    const auto store = broker::create_object_store(world, *config.object_store);
    const auto done = restore_command::TopicRestore{world, *store, arguments, *options}.run();
    if (!done) result = broker::cannot_start(ExitCode::check_failed, done.error());
    options->cluster.connection.security = nullptr;  // it refers to the world
  });
  return result;
}

}  // namespace squall::tools
