// Parses the parameters of operator steps that the generic fault parser cannot: lists, config tables and racks.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "sim/scenario/language/parse_internal.h"
#include "sim/scenario/language/program_keys.h"

namespace squall::scenarios {
namespace {

std::optional<std::int32_t> step_index(std::string_view text) {
  std::int32_t number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  return error == std::errc{} && end == text.end() && number >= 0 ? std::optional{number} : std::nullopt;
}

// Accepts 2, "2", "NOUN-2" and "NOUN.2". Returns 0 for anything else.
std::int32_t step_ordinal(const toml::node& node, const std::string& noun) {
  std::string text = node.is_integer() ? std::to_string(node.as_integer()->get()) : node.value_or(std::string{});
  if (text.starts_with(noun + "-") || text.starts_with(noun + ".")) text.erase(0, noun.size() + 1);
  return step_index(text).value_or(0);
}

// The elements of an array, or the single value.
std::vector<const toml::node*> step_elements(const toml::node* node) {
  if (node == nullptr) return {};
  if (!node->is_array()) return {node};
  std::vector<const toml::node*> elements;
  for (const toml::node& element : *node->as_array()) elements.push_back(&element);
  return elements;
}

void parse_reassign(Section& section, StepSpec& into) {
  const std::string partition_form = R"(must name partitions, such as "orders/0", ["orders/0", "orders/1"] or "orders")";
  for (const toml::node* element : step_elements(section.node("partition"))) {
    const std::string text = element->value_or(std::string{});
    const std::size_t slash = text.rfind('/');
    const auto index = slash == std::string::npos ? std::nullopt : step_index(text.substr(slash + 1));
    if (text.empty() || (slash != std::string::npos && !index)) section.fail("partition", partition_form);
    into.partitions.push_back({text.substr(0, slash), index});
  }
  if (into.partitions.empty()) section.fail("partition", partition_form);

  constexpr std::size_t replicas_max = 64;
  const std::string replica_form = "must list 1 to 64 different broker ids, such as [2, 3, 4]";
  for (const toml::node* element : step_elements(section.node("to"))) {
    const std::int32_t id = step_ordinal(*element, "broker");
    if (id == 0 || into.replicas.size() == replicas_max || std::ranges::count(into.replicas, id) > 0) {
      return section.fail("to", replica_form);
    }
    into.replicas.push_back(id);
  }
  if (into.replicas.empty()) section.fail("to", replica_form);
}

void parse_alter_config(Section& section, StepSpec& into) {
  into.topic = section.text("topic").value_or("");
  if (section.has("topic") && into.topic.empty()) section.fail("topic", "must name a topic");
  if (const toml::node* broker = section.node("broker")) {
    into.broker = step_ordinal(*broker, "broker");
    if (into.broker == 0) section.fail("broker", "must be a broker id such as 2; leave it out to set the cluster default");
    if (section.has("topic")) section.fail("broker", "cannot be combined with `topic`; write one step for each");
  }
  into.config = parse_config(section, "config", &into.config_places);
  const toml::table* config = section.table("config");
  if (config == nullptr || config->empty()) section.fail("config", "must list settings, such as { min.insync.replicas = 2 }");
}

}  // namespace

std::int64_t parse_rack(Section& section) {
  const toml::node* node = section.node("rack");
  if (node == nullptr) return 0;
  const std::int32_t rack = step_ordinal(*node, "rack");
  if (rack == 0) section.fail("rack", R"(no such rack; racks are named "rack-1", "rack-2" and so on)");
  return rack;
}

void parse_step(Section& section, FaultSpec& into) {
  StepSpec& step = into.step;
  step.places = key_places(section);
  switch (into.kind) {
    case FaultKind::add_broker: step.rack = parse_rack(section); break;
    case FaultKind::reassign: parse_reassign(section, step); break;
    case FaultKind::alter_config: parse_alter_config(section, step); break;
    case FaultKind::rolling_restart:
      step.config = parse_config(section, "config", &step.config_places);
      refuse_own_keys(section, "config", step.config_places);
      parse_upgrade(section, into);
      break;
    default:
      if (const auto read = fault_info(into.kind).read_step) read(section, step);
  }
}

void write_rack(Table& out, std::int64_t rack) {
  if (rack > 0) out.word("rack", fmt::format("rack-{}", rack));
}

Table step_table(const StepSpec& step) {
  Table out;
  write_rack(out, step.rack);
  std::vector<std::string> listed;
  listed.reserve(step.partitions.size());
  for (const auto& [topic, index] : step.partitions) listed.push_back(index ? fmt::format("{}/{}", topic, *index) : topic);
  if (!listed.empty()) listed.size() == 1 ? out.word("partition", listed.front()) : out.words("partition", listed);
  if (!step.replicas.empty()) out.numbers("to", step.replicas);
  if (!step.topic.empty()) out.word("topic", step.topic);
  if (step.broker != 0) out.number("broker", step.broker);
  schema::write_settings(out, "config", step.config);
  if (!step.program.empty()) out.word("program", step.program);
  if (!step.application.empty()) out.word("application", step.application);
  schema::write_list(out, "command", step.command);
  schema::write_variables(out, "env", step.env);
  return out;
}

}  // namespace squall::scenarios
