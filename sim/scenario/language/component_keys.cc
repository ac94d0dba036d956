// The keys of [component]. Its run checks the names and arguments, because the components declare them.
#include <fmt/format.h>

#include "core/base/json.h"
#include "sim/scenario/language/limits.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace {

void read_component_operations(Section& in, schema::KeyName key, ComponentSpec& spec) {
  if (!in.has(key)) return;
  const toml::array* const list = in.node(key)->as_array();
  if (list == nullptr || !list->is_homogeneous(toml::node_type::string))
    return in.fail(key, R"(must be an array of one or more strings, such as ["append records=3", "restart"])");
  if (list->size() > limits::component_operations)
    return in.fail(key, fmt::format("exceeds the limit of {} operations; use fewer", limits::component_operations));
  for (const toml::node& one : *list) spec.operations.push_back({one.value_or(std::string{}), place_of(one)});
}

}  // namespace

schema::Keys schema::keys_of(ComponentSpec& spec) {
  Keys keys{"component", "[component]: instead of a cluster, run one part of the server against its reference model"};
  keys.add("name", &spec.name.text, any_text(), "", "required: one of `squall list components`")
      .required("a component; see `squall list components`")
      .keeps_place(spec.name.place);
  keys.add("settings", &spec.settings.text, any_text(), "",
           "NAME=VALUE pairs between spaces (default: sampled without `operations`, else the first value of each)")
      .keeps_place(spec.settings.place);
  keys.add("operations", "",
           "an array of strings, each an operation and its NAME=VALUE pairs (default: generated from the seed)")
      .reads([&](Section& in, KeyName key) { read_component_operations(in, key, spec); })
      .writes([&](Table& out, KeyName key) {
        std::string lines;
        for (const ComponentSpec::Line& one : spec.operations) lines += fmt::format("  {},\n", Json{one.text}.dump());
        if (!lines.empty()) out.raw(key, fmt::format("[\n{}]", lines));
      });
  return keys;
}

void check_component_scenario(Section& document, const Scenario& scenario) {
  if (scenario.clients == Clients::outside) document.fail("component", "it has no cluster to serve; use `squall run`");
  const auto reject = [&](const toml::node& node, std::string path) {
    document.errors().report(place_of(node), std::move(path), "a scenario with [component] has no cluster; remove this");
  };
  for (const auto& [key, node] : document.raw()) {
    if (key == "title" || key == "component") continue;
    if (key != "run" && key != "expect") {
      reject(node, std::string{key.str()});
      continue;
    }
    if (!node.is_table()) continue;
    const std::string_view allowed = key == "run" ? "seeds" : "reached";
    for (const auto& [name, value] : *node.as_table()) {
      if (name != allowed) reject(value, fmt::format("{}.{}", key.str(), name.str()));
    }
  }
}

}  // namespace squall::scenarios
