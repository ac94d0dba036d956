// Parses a [[workload]]: its kind, its client's defaults, and the rules that involve several keys.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "sim/scenario/language/client_profile.h"
#include "sim/scenario/language/client_properties.h"
#include "sim/scenario/language/parse.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace {

// Returns the first topic that `kind` names; an empty one after an error.
std::optional<std::string> parse_workload_topics(Section& section, std::string_view kind, std::vector<std::string>& more) {
  if (!section.has(kind)) return section.text(kind);
  const toml::array* const list = section.node(kind)->as_array();
  if (list == nullptr) return section.text(kind).value_or("");
  if (kind != "consume") {
    section.fail(kind, "must be one name; only `consume` takes a list, so write one [[workload]] for each");
    return "";
  }
  std::set<std::string> seen;
  for (const toml::node& element : *list) {
    more.push_back(element.value_or(std::string{}));
    if (more.back().empty()) section.fail(kind, R"(must list topic names, such as ["orders", "payments"])");
    if (!seen.insert(more.back()).second) section.fail(kind, fmt::format("lists \"{}\" twice; remove one", more.back()));
  }
  if (more.empty()) return "";
  std::string first = std::move(more.front());
  more.erase(more.begin());
  return first;
}

void parse_workload_kind(Section& section, WorkloadSpec& workload) {
  std::vector<std::string_view> kinds;
  std::size_t found = 0;
  for (const WorkloadKindInfo& info : all_workload_kinds()) {
    kinds.push_back(info.name);
    const auto topic = parse_workload_topics(section, info.name, workload.more_topics);
    if (!topic) continue;
    workload.kind = info.kind;
    workload.topic = *topic;
    if (topic->empty()) section.fail(info.name, "must not be empty");
    ++found;
  }
  if (found == 0 && !section.misspells(kinds)) {
    section.fail("",
                 "needs one of produce = \"topic\", consume = \"topic\", transactions = \"topic\", admin = \"prefix\", znodes "
                 "= \"/path\" or table = \"topic\"");
  } else if (found > 1) {
    section.fail(
        "", "has more than one of produce, consume, transactions, admin, znodes and table; write one [[workload]] for each");
  }
}

void apply_client_defaults(Section& section, WorkloadSpec& workload) {
  workload.client = parse_client_profile(section);
  const ClientValues from_file = read_client_properties(section, workload.kind, workload.client);
  if (workload.client == ClientProfile::squall && from_file.empty()) return;
  const auto apply = [&](const schema::Key& key) {
    from_file.contains(key.name) ? key.set(from_file.at(key.name)) : key.set_default();
  };
  const schema::Keys keys = schema::keys_of(workload);
  std::ranges::for_each(keys.rows, apply);
  if (workload.kind != WorkloadKind::produce) return;
  // The default of `in_flight` depends on `idempotence`.
  keys.at("idempotence").read(section);
  apply(schema::keys_of(workload).at("in_flight"));
}

void check_client(Section& section, WorkloadSpec& workload) {
  const auto has = [&](std::string_view key) { return section.raw().contains(key); };
  if (workload.kind == WorkloadKind::consume) return;
  const bool may_be_idempotent = workload.idempotence != Value::word("false") && workload.in_flight.least() <= 5 &&
                                 (!workload.acks.is_fixed() || workload.acks == Value::word("all"));
  // A workload's `acks` overrides a file's enable.idempotence.
  if (!may_be_idempotent && has("properties")) workload.idempotence = Value::word("false");
  if (workload.fleet > 0 && workload.churn)
    section.fail("churn", "has no effect with `fleet`, whose clients are all new; remove it");
  if (workload.fleet > 0 && !has("rate")) section.fail("fleet", R"(needs `rate`, the new clients per second, such as "200/s")");
  if (workload.churn && !may_be_idempotent) {
    section.fail("churn", R"(needs idempotence = true and acks = "all": other producers have no producer id)");
  }
  for (const auto& [key, limit] :
       {std::pair{"request_size", workload.request_size.least()}, std::pair{"buffer_size", workload.buffer_size.least()}}) {
    if ((workload.client == ClientProfile::squall && !has(key)) || workload.record_size.greatest() <= limit) continue;
    section.fail("record_size",
                 fmt::format("exceeds the client's `{}` of {}, so the client would reject the record; raise `{}`", key,
                             show_quantity(limit, Unit::bytes), key));
  }
}

void validate_workload(Section& section, WorkloadSpec& workload) {
  for (const schema::FeatureKeys* feature : schema::all_feature_keys()) {
    if (feature->validate_workload != nullptr) feature->validate_workload(section, workload);
  }
  if (has_client_profile(workload.kind)) check_client(section, workload);
}

}  // namespace

ClientProfile parse_client_profile(Section& section) {
  const auto given = section.value("client", schema::one_of(client_profile_names));
  if (given && !given->is_fixed())
    section.fail("client", "must be one client, not a distribution; compare clients with --vary");
  if (!given || !given->is_fixed()) return section.has("properties") ? ClientProfile::java : ClientProfile::squall;
  return static_cast<ClientProfile>(std::ranges::find(client_profile_names, given->to_string()) - client_profile_names.begin());
}

std::string_view workload_key_conflict(const toml::table& workload, std::string_view key) {
  ErrorSink unused{""};
  const Section section{workload, "", unused};
  for (const schema::FeatureKeys* feature : schema::all_feature_keys()) {
    if (feature->key_conflict == nullptr) continue;
    if (const std::string_view conflict = feature->key_conflict(section, key); !conflict.empty()) return conflict;
  }
  return {};
}

std::string default_workload_name(const WorkloadSpec& workload) {
  const auto info = std::ranges::find(all_workload_kinds(), workload.kind, &WorkloadKindInfo::kind);
  return fmt::format("{} {}", info->name, workload.topic);
}

WorkloadSpec parse_workload(Section section) {
  static const WorkloadSpec defaults;
  WorkloadSpec workload = defaults;
  workload.place = section.place();
  workload.places = key_places(section);
  parse_workload_kind(section, workload);
  workload.name = default_workload_name(workload);
  if (has_client_profile(workload.kind)) apply_client_defaults(section, workload);
  for (const auto& [key, place] : workload.places) {
    if (const auto conflict = workload_key_conflict(section.raw(), key); !conflict.empty())
      section.fail(key, std::string{conflict});
  }
  schema::Keys keys = schema::keys_of(workload);
  keys.validate = [&](Section& in) { validate_workload(in, workload); };
  keys.read(std::move(section));
  return workload;
}

}  // namespace squall::scenarios
