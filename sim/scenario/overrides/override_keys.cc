#include "sim/scenario/overrides/override_keys.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <set>

#include "broker/config/config_keys.h"
#include "sim/scenario/language/hardware_keys.h"
#include "sim/scenario/language/key_reference.h"
#include "sim/scenario/language/parse.h"

namespace squall::scenarios {
namespace {

struct KeyCandidate {
  OverrideTarget target;
  std::vector<std::string> spellings;  // `workload[1].acks`, `workload.acks`, `produce.acks`
  std::string family;                  // a short key is ambiguous if it matches several families
};

// Returns the names of the table at `path`. The last one is its family.
std::vector<std::string> table_spellings(const toml::table& document, const std::string& path) {
  const std::size_t open = path.find('[');
  if (open == std::string::npos) return {path};
  const std::size_t close = path.find(']');
  const std::string array = path.substr(0, open);
  const std::string rest = path.substr(close + 1);
  const std::int64_t number = broker::parse_integer(path.substr(open + 1, close - open - 1)).value_or(1);
  const auto element = document[array][static_cast<std::size_t>(number - 1)];
  std::vector<std::string> names{path};
  std::string name = element["name"].value_or(std::string{});
  for (const std::string_view kind : fault_names()) {
    if (array == "fault" && name.empty() && element[kind].is_table()) name = fmt::format("{}#{}", kind, number);
  }
  if (!name.empty()) {
    names.push_back(fmt::format("{}.{}{}", array, name, rest));
    names.push_back(fmt::format("{}[{}]{}", array, name, rest));
    names.push_back(fmt::format("{} {}{}", array, name, rest));
    if (array == "fault") names.push_back(fmt::format("fault {}", name));
  }
  names.push_back(array + rest);
  if (array == "fault" && rest.empty()) names.push_back(path);
  for (const WorkloadKindInfo& info : all_workload_kinds()) {
    const std::string_view kind = info.name;
    if (array != "workload" || !element[kind]) continue;
    if (kind == "produce" || kind == "consume") names.push_back(fmt::format("{}r{}", kind, rest));  // producer, consumer
    names.push_back(fmt::format("{}{}", kind, rest));
  }
  return names;
}

std::vector<KeyCandidate> key_candidates(toml::table& document, std::string_view key) {
  std::vector<KeyCandidate> candidates;
  for (const auto& [path, known] : known_keys(document)) {
    if (known.table_path.empty() || known.table_path == "cluster.programs") continue;
    auto* table = const_cast<toml::table*>(known.table);  // part of `document`, which is mutable
    std::vector<std::string> names = table_spellings(document, known.table_path);
    for (std::string& name : names) name += "." + known.key;
    toml::table* inner = table->get_as<toml::table>(known.key);
    const bool is_config = known.key == "config" || (known.table_path == "cluster" && known.key.ends_with("_config"));
    const bool has_texts = known.key == "env" || known.key == "programs";
    if (inner == nullptr ||
        !(is_config || has_texts || known.key == "where" || known.key == "events" || known.key == "partition_work")) {
      candidates.push_back({{table, known.table_path, known.key, false, known.is_text}, names, names.back()});
      continue;
    }
    // These tables take any key, so the rest of the path is the key.
    if (known.table_path == "cluster" || (has_texts && known.table_path.starts_with("application"))) names.push_back(known.key);
    const auto prefix = std::ranges::find_if(names, [&](const std::string& name) { return key.starts_with(name + "."); });
    if (prefix == names.end()) continue;
    candidates.push_back(
        {{inner, path, std::string{key.substr(prefix->size() + 1)}, is_config, has_texts}, {std::string{key}}, path});
  }
  return candidates;
}

std::string unknown_key_message(std::string_view key, const std::vector<KeyCandidate>& candidates) {
  std::vector<std::string_view> words;
  for (const broker::ConfigKey& row : broker::broker_config_keys()) words.push_back(row.name);
  for (const broker::TopicConfigKey& row : broker::topic_config_keys()) words.push_back(row.key.name);
  for (const KeyCandidate& candidate : candidates) {
    words.emplace_back(candidate.target.key);
    words.insert(words.end(), candidate.spellings.begin(), candidate.spellings.end());
  }
  constexpr auto client_names =
      std::to_array<std::pair<std::string_view, std::string_view>>({{"replication.factor", "replication"},
                                                                    {"enable.idempotence", "idempotence"},
                                                                    {"min.isr", "min.insync.replicas"},
                                                                    {"min_isr", "min.insync.replicas"},
                                                                    {"max.in.flight.requests.per.connection", "in_flight"},
                                                                    {"max.poll.records", "poll_records"},
                                                                    {"group.protocol", "protocol"},
                                                                    {"share.acquire.mode", "acquire"},
                                                                    {"auto.offset.reset", "from"}});
  std::string_view near = nearest_word(key, words);
  for (const auto& [typed, ours] : client_names) {
    if (key == typed) near = ours;
  }
  if (!near.empty()) return fmt::format("no such key in this scenario; did you mean \"{}\"?", near);
  return "no such key in this scenario; use a Kafka setting, or a path such as cluster.brokers or workload[1].rate";
}

// Keeps only the candidates that satisfy `wanted`, if there are any. Returns whether there are.
template <class Predicate>
bool narrow_candidates(std::vector<KeyCandidate>& candidates, Predicate wanted) {
  if (std::ranges::none_of(candidates, wanted)) return false;
  std::erase_if(candidates, [&](const KeyCandidate& one) { return !wanted(one); });
  return true;
}

// The keys of a table such as `cluster.disk` are known only if the document has that table.
void add_hardware_table_of(toml::table& document, std::string_view key) {
  constexpr std::string_view prefix = "cluster.";
  if (key.starts_with(prefix)) key.remove_prefix(prefix.size());
  const std::string name{key.substr(0, key.find('.'))};
  std::vector<KeyTable> tables;
  describe_hardware_keys(tables);
  if (name == key || std::ranges::count(tables, std::string{prefix} + name, &KeyTable::name) == 0) return;
  if (toml::table* const cluster = document.insert("cluster", toml::table{}).first->second.as_table())
    cluster->insert(name, toml::table{});
}

}  // namespace

std::expected<OverrideTargets, std::string> find_override_targets(toml::table& document, std::string_view key) {
  add_hardware_table_of(document, key);
  std::vector<KeyCandidate> found = key_candidates(document, key);
  const std::string suffix = fmt::format(".{}", key);
  const auto has_path = [&](const KeyCandidate& one) { return std::ranges::count(one.spellings, key) > 0; };
  const auto has_suffix = [&](const KeyCandidate& one) {
    return std::ranges::any_of(one.spellings, [&](const std::string& name) { return name.ends_with(suffix); });
  };
  const bool is_path = narrow_candidates(found, has_path);
  if (!is_path && !narrow_candidates(found, has_suffix)) return std::unexpected(unknown_key_message(key, found));
  narrow_candidates(found,
                    [](const KeyCandidate& one) { return workload_key_conflict(*one.target.table, one.target.key).empty(); });
  if (!is_path && key != "client") {
    narrow_candidates(found, [&](const KeyCandidate& one) {
      return one.family == "cluster" + suffix || one.family == "topic" + suffix || one.family == "produce.rate" ||
             one.family == "produce.retry_backoff_max" || one.family == "consume.metadata_max_age";
    });
    std::set<std::string> families;
    for (const KeyCandidate& one : found) families.insert(one.family);
    if (families.size() > 1) return std::unexpected(fmt::format("the key is ambiguous; write {}", fmt::join(families, " or ")));
  }
  OverrideTargets targets;
  for (KeyCandidate& one : found) targets.push_back(std::move(one.target));
  return targets;
}

}  // namespace squall::scenarios
