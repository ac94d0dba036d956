#include "sim/components/tools/tools_component.h"

#include <algorithm>
#include <array>
#include <map>

#include "broker/storage/format.h"
#include "broker/tiered/store/object_store.h"
#include "broker/tiered/store/store_settings.h"
#include "core/log/directory/meta_properties.h"
#include "core/protocol/sasl/crypto.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/shell/format.h"
#include "sim/components/node/simulated_node.h"
#include "sim/components/tools/config_operations.h"

namespace squall::components {
namespace tools_search {
namespace {

using broker::StoreErrorKind;
using Content = std::optional<ByteBuffer>;  // unset: the object does not exist

// `a.b` sorts before `a/b`, although the directory `a` sorts before it.
const Parameter& key_parameter() {
  static const Parameter key = word("key", {"a/b", "a.b", "a/c/d", "a/c/e", "ab", "b/c"});
  return key;
}

constexpr Uuid listed_directory{7, 7};
constexpr std::string_view salted_password = "0123456789abcdef0123456789abcdef";

class ToolsDriver {
 public:
  explicit ToolsDriver(ComponentRun& run) : run_{run}, machine_{run} {
    for (const std::string_view key : key_parameter().words) objects_[std::string{key}] = {std::nullopt};
  }

  void run() {
    machine_.run([this](runtime::World& world) {
      const auto store =
          broker::create_object_store(world, {.key_prefix = run_.settings().flag("key_prefix") ? "p/" : "", .root = "/store"});
      end_faults(world);
      run_.result("recovered");
      compare_objects(*store);
      compare_format(world);
      while (const Operation* operation = run_.next()) apply(world, *store, *operation);
    });
  }

 private:
  void apply(runtime::World& world, broker::ObjectStore& store, const Operation& operation) {
    const std::string_view name = operation.name();
    if (name == "put" || name == "remove") return change(world, store, operation);
    if (name == "read") return read(store, operation);
    if (name == "list") return list(store, operation);
    if (name == "abort_uploads") return abort_uploads(world, store);
    if (name == "format") return format(world, operation);
    if (name == "stop") machine_.stop(static_cast<NodeStop>(operation.number("by")));
    apply_config_operation(run_, operation);
  }

  void start_faults(const Operation& operation) {
    if (operation.flag("stop_at"))
      machine_.stop_after_disk_calls(operation.number("stop_at") - 1, static_cast<NodeStop>(operation.number("by")));
    if (operation.flag("fail"))
      machine_.node().disk().fail(
          {.operation = static_cast<sim::DiskOperation>(operation.number("fail") - 1), .one_in = 2, .times = 1});
  }

  void end_faults(runtime::World& world) {
    world.yield();  // unwinds if the node has stopped
    machine_.disarm();
    machine_.node().disk().heal();
  }

  void change(runtime::World& world, broker::ObjectStore& store, const Operation& operation) {
    const std::string key{operation.word("key")};
    Content content;
    if (operation.name() == "put") {
      content.emplace(static_cast<std::size_t>(operation.number("bytes")) +
                      operation.index("chunks", 6) * broker::source_chunk_bytes);
      Random{run_.results().size()}.fill(*content);
    }
    objects_[key].push_back(content);
    start_faults(operation);
    const auto done = content ? store.put(key, *content) : store.remove_all({key});
    end_faults(world);
    run_.result("{}", done ? "done" : to_string(done.error().kind));
    run_.expect(done || operation.flag("fail"), "store-fails", "the change of {} failed on a healthy disk", key);
    if (done) objects_[key] = {content};
    if (!done && done.error().kind != StoreErrorKind::unknown_outcome) objects_[key].pop_back();
    compare_object(store, key);
  }

  Content compare_object(broker::ObjectStore& store, const std::string& key) {
    auto stored = store.get(key, SIZE_MAX);
    Content content = stored ? Content{*std::move(stored)} : std::nullopt;
    run_.expect(std::ranges::count(objects_[key], content) > 0, "object-content", "{} {}", key,
                content ? "has old or wrong bytes" : "is missing");
    return content;
  }

  void compare_objects(broker::ObjectStore& store) {
    for (const auto& entry : objects_) compare_object(store, entry.first);
  }

  void read(broker::ObjectStore& store, const Operation& operation) {
    const std::string key{operation.word("key")};
    const ByteBuffer whole = compare_object(store, key).value_or(ByteBuffer{});
    const std::size_t at = operation.index("at", whole.size() + 1);
    ByteBuffer part(static_cast<std::size_t>(operation.number("bytes")));
    const auto done = store.read(key, at, part);
    run_.result("{}", done ? "done" : to_string(done.error().kind));
    const bool is_right =
        at + part.size() > whole.size() ? !done : done && std::ranges::equal(part, ByteView{whole}.subspan(at, part.size()));
    run_.expect(is_right, "object-range", "wrong result at byte {} of {}, which has {} bytes", at, key, whole.size());
    run_.expect(whole.empty() || !store.get(key, whole.size() - 1), "object-limit", "{} was read beyond the limit", key);
  }

  void list(broker::ObjectStore& store, const Operation& operation) {
    const std::string prefix{operation.word("key").substr(0, operation.index("prefix", 5))};
    const std::string after{operation.flag("after_key") ? operation.word("key") : ""};
    std::string expected;
    for (const auto& entry : objects_) {
      const std::string& key = entry.first;
      if (!key.starts_with(prefix) || key <= after) continue;
      if (const Content content = compare_object(store, key)) expected += fmt::format("{}={} ", key, content->size());
    }
    const auto page = store.list(prefix, after);
    if (!run_.expect(page.has_value(), "store-fails", "a listing failed on a healthy disk")) return;
    std::string listed;
    for (const broker::ObjectInfo& object : page->objects) listed += fmt::format("{}={} ", object.key, object.size);
    run_.result("listed {}", page->objects.size());
    run_.expect_equal(listed, expected, "object-list", "the listing");
  }

  static std::size_t partial_files(runtime::World& world, const std::string& path) {
    std::size_t count = path.ends_with(".partial") ? 1 : 0;
    for (const auto& entry : world.list(path).value_or(std::vector<runtime::DirectoryEntry>{}))
      count += partial_files(world, fmt::format("{}/{}", path, entry.name));
    return count;
  }

  void abort_uploads(runtime::World& world, broker::ObjectStore& store) {
    const std::size_t partial = partial_files(world, "/store");
    run_.result("{}", partial > 0 ? "aborted" : "skipped");
    run_.expect(store.abort_uploads("", WallTime{}) == 0U, "upload-cleanup", "a recent upload was aborted");
    const auto aborted = store.abort_uploads("", world.wall_now() + std::chrono::seconds{1});
    run_.expect(aborted == partial && partial_files(world, "/store") == 0, "upload-cleanup",
                "not all of {} old uploads were aborted", partial);
    compare_objects(store);
  }

  [[nodiscard]] std::string metadata_dir() const { return fmt::format("/node{}/metadata", node_); }

  std::optional<log::MetaProperties> identity() {
    const auto bytes = machine_.node().disk().peek(fmt::format("{}/{}", metadata_dir(), log::meta_properties_name));
    if (!bytes) return std::nullopt;
    return log::parse_meta_properties(as_text(*bytes)).value_or(log::MetaProperties{});
  }

  // The level of metadata.version in Kafka, or 0 for an unknown release.
  static int release_level(const Operation& operation) {
    constexpr std::array levels{27, 25, 23, 22, 21, 11, 8, 0};
    return levels[operation.index("release", levels.size())];
  }

  void format(runtime::World& world, const Operation& operation) {
    if (identity() && !operation.flag("again")) {
      ++node_;
      is_format_durable_ = false;
    }
    const bool is_static = (operation.word("voters") == "static") != operation.flag("wrong_quorum");
    const auto parsed =
        broker::broker_config_from({{"node.id", "1"},
                                    {"process.roles", "controller"},
                                    {"listeners", "CONTROLLER://host:9093"},
                                    {"log.dirs", metadata_dir()},
                                    {is_static ? "controller.quorum.voters" : "controller.quorum.bootstrap.servers",
                                     is_static ? "1@host:9093" : "host:9093"}});
    broker::FormatOptions options{.cluster_id = std::string{operation.word("cluster")},
                                  .ignore_formatted = operation.flag("ignore_formatted"),
                                  .first_voters = static_cast<broker::FirstVoters>(operation.number("voters")),
                                  .initial_controllers = "1@host:9093:" + listed_directory.to_string(),
                                  .release = std::string{operation.word("release")}};
    const std::string_view feature = operation.word("feature");
    if (feature != "none") options.features.insert(broker::parse_feature_level(feature).value());
    if (operation.flag("scram"))
      options.scram_users = {fmt::format("SCRAM-SHA-256=[name=\"a,b\",salt=c2FsdA==,iterations=8192,saltedpassword={}]",
                                         protocol::sasl::to_base64(as_bytes(salted_password)))};
    const int level = release_level(operation);
    const bool has_bad_feature = feature == "group.version=9" || feature == "unknown=1" ||
                                 feature == (is_static ? "kraft.version=1" : "kraft.version=0") ||
                                 (feature.starts_with("eligible") && level < 23);
    const auto before = identity();
    const bool fits_quorum = !operation.flag("wrong_quorum") || options.first_voters == broker::FirstVoters::none;
    const bool is_valid = fits_quorum && !has_bad_feature && level >= (operation.flag("scram") ? 11 : 1) &&
                          (!before || (options.ignore_formatted && before->cluster_id == options.cluster_id));
    if (!before) formatted_by_ = is_valid ? &operation : nullptr;
    start_faults(operation);
    const auto done = broker::format_node(world, parsed.value().config, options);
    end_faults(world);
    run_.result("{}", !done ? "failed: " + done.error().message : before ? "ignored" : "formatted");
    run_.expect(done ? is_valid : !is_valid || operation.flag("fail"), "format-validity", "format must {}",
                is_valid ? "succeed" : "fail");
    run_.expect(!before || identity() == before, "format-identity", "format changed a formatted directory");
    is_format_durable_ = is_format_durable_ || done;
    compare_format(world);
  }

  // A directory with an identity has all that its format was given, and nothing from an interrupted one.
  void compare_format(runtime::World& world) {
    const auto found = identity();
    run_.expect(found ? formatted_by_ != nullptr : !is_format_durable_, "format-identity", "meta.properties {}",
                found ? "exists" : "is lost");
    if (!found || formatted_by_ == nullptr) return;
    const Operation& operation = *formatted_by_;
    const std::string_view voters = operation.word("voters");
    run_.expect(
        found->cluster_id == operation.word("cluster") && (voters != "listed" || found->directory_id == listed_directory),
        "format-identity", "meta.properties has a wrong cluster or directory id");
    const std::string snapshot =
        fmt::format("{}/{}", raft::metadata_log_path(metadata_dir()), raft::snapshot_file_name(raft::bootstrap_snapshot));
    const auto head = raft::read_snapshot_file(world, snapshot, LeaderEpoch{0}, {});
    const bool is_only_voter = head && head->voters && head->voters->is_only_voter({NodeId{1}, found->directory_id});
    run_.expect(voters == "standalone" || voters == "listed" ? is_only_voter : !head, "format-voters",
                "the initial voters are wrong");
    run_.expect_equal(stored_records(world), expected_records(operation), "format-records", "the bootstrap records");
  }

  std::string stored_records(runtime::World& world) const {
    std::string text;
    for (const auto& record :
         raft::read_bootstrap_records(world, metadata_dir()).value_or(std::nullopt).value_or(raft::Records{})) {
      if (const auto* feature = std::get_if<protocol::FeatureLevelRecord>(&record))
        text += fmt::format("{}={} ", feature->name, feature->feature_level);
      if (const auto* user = std::get_if<protocol::UserScramCredentialRecord>(&record))
        text += fmt::format("{} {} {} {}", user->name, as_text(user->salt), user->iterations,
                            protocol::sasl::to_base64(user->server_key));
    }
    return text;
  }

  static std::string expected_records(const Operation& operation) {
    const int level = release_level(operation);
    const std::string_view feature = operation.word("feature");
    std::string text = fmt::format("metadata.version={} ", level);
    if (level >= 26 || feature.starts_with("eligible")) text += "eligible.leader.replicas.version=1 ";
    if (level >= 22 && feature != "group.version=0") text += "group.version=1 ";
    if (level >= 24) text += "transaction.version=2 ";
    if (!operation.flag("scram")) return text;
    const ByteBuffer key =
        hmac(protocol::sasl::Hash::sha_256, as_bytes(salted_password), as_bytes(std::string_view{"Server Key"}));  // RFC 5802
    return text + "a,b salt 8192 " + protocol::sasl::to_base64(key);
  }

  ComponentRun& run_;
  SimulatedNode machine_;
  // The last acknowledged content of each key, and the later ones whose outcome is unknown.
  std::map<std::string, std::vector<Content>> objects_;
  int node_ = 0;
  const Operation* formatted_by_ = nullptr;
  bool is_format_durable_ = false;
};

std::vector<OperationKind> operation_table() {
  const Parameter& key = key_parameter();
  // The words of `by`, `fail` and `voters` are in the order of their enumerations.
  const Parameter by = word("by", {"crash", "power_cut", "power_cut_dropping_all"});
  const Parameter fail = word("fail", {"none", "read", "write", "sync", "name"}, 20);
  const Parameter stop_at = number("stop_at", 0, 20, 30);
  std::vector<OperationKind> table{
      {"put",
       14,
       "upload an object to the directory store",
       {key, number("bytes", 0, 2000), number("chunks", 0, 5, 1), fail, stop_at, by}},
      {"remove", 10, "delete an object", {key, fail, stop_at, by}},
      {"read", 4, "read a range of an object", {key, number("at", 0, 2000), number("bytes", 1, 100)}},
      {"list", 4, "list the objects with a prefix of the key", {key, number("prefix", 0, 4), flag("after_key")}},
      {"abort_uploads", 2, "delete the files of interrupted uploads"},
      {"stop", 4, "stop the node at once and start again", {by}},
      {"format",
       6,
       "format a controller's directory: a new one if the last has an identity, unless `again` is set",
       {flag("again", 25), flag("ignore_formatted"), word("cluster", {"one", "two"}),
        word("voters", {"static", "standalone", "listed", "none"}), flag("wrong_quorum", 5),
        word("release", {"4.1", "4.0", "4.0-IV1", "4.0-IV0", "3.9", "3.5", "3.4", "4"}),
        word("feature",
             {"none", "group.version=0", "group.version=9", "unknown=1", "kraft.version=0", "kraft.version=1",
              "eligible.leader.replicas.version=1"},
             30),
        flag("scram", 30), fail, stop_at, by}},
  };
  std::ranges::move(config_operations(), std::back_inserter(table));
  return table;
}

}  // namespace
}  // namespace tools_search

const Component& tools_component() {
  static const Component component{"tools",
                                   "configuration files, `squall-broker format` and the directory store",
                                   {"settings", 1, "", {flag("key_prefix")}},
                                   tools_search::operation_table(),
                                   [](ComponentRun& run) { tools_search::ToolsDriver{run}.run(); }};
  return component;
}

}  // namespace squall::components
