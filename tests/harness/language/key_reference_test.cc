#include "harness/language/key_reference.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>

#include "harness/language/parse.h"
#include "harness/language/print.h"

namespace squall::scenarios {
namespace {

// A minimal use of a table of keys. Its text ends inside the TOML table at `path`, so that a key can be appended.
struct TableExample {
  std::string path;
  std::string text;
};

TableExample table_example(std::string_view name) {
  const std::string topic = "[[topic]]\nname = 't'\n";
  const std::string workload = topic + "[[workload]]\n";
  const std::map<std::string_view, TableExample> examples{
      {"cluster", {"cluster", "[cluster]\n"}},
      {"topic", {"topic[1]", topic}},
      {"workload", {"workload[1]", workload + "produce = 't'\n"}},
      {"producer", {"workload[1]", workload + "produce = 't'\n"}},
      {"consumer", {"workload[1]", workload + "consume = 't'\n"}},
      {"group member", {"workload[1]", workload + "consume = 't'\ngroup = 'g'\n"}},
      {"admin client", {"workload[1]", workload + "admin = 't'\noperations = ['describe']\n"}},
      {"znode client", {"workload[1]", "[cluster]\nensemble = 3\n[[workload]]\nznodes = '/a'\n"}},
      {"fault", {"fault[1]", "[[fault]]\nat = '1s'\ncrash = {}\n"}},
      {"swarm", {"swarm", "[swarm]\ncount = 1\nbetween = '1s'\nfaults = ['crash']\n"}},
      {"migration", {"migration", "[cluster]\nensemble = 3\nbrokers = 3\ncontrollers = 3\n[migration]\n"}},
      {"impact bounds", {"expect", "[expect]\n"}},
      {"recovery bounds", {"expect", "[expect]\n"}},
      {"minimum activity", {"expect", "[expect]\n"}},
      {"run", {"run", "[run]\n"}},
  };
  TableExample example = examples.at(name);
  example.text.insert(0, "title = 't'\n");
  return example;
}

// The scenario with every default left out, or the error.
std::string canonical_text(const std::string& text) {
  const auto scenario = parse_scenario(text, "x.toml", "x");
  return scenario ? print_scenario(*scenario) : scenario.error().to_string();
}

TEST(KeyReference, DescribesExactlyTheKeysThatTheParserReads) {
  std::set<std::string> described;
  std::set<std::string> parsed{"cluster.properties"};  // read before the other keys
  for (const KeyTable& table : all_key_tables()) {
    const TableExample example = table_example(table.name);
    for (const KeyInfo& key : table.keys) described.insert(fmt::format("{}.{}", example.path, key.name));
    const auto document = parse_toml(example.text, "x.toml");
    ASSERT_TRUE(document) << table.name;
    for (const auto& [path, key] : known_keys(*document)) {
      const bool is_action = key.table_path == "fault[1]" && fault_named(key.key) != nullptr;
      if (key.table_path == example.path && !is_action) parsed.insert(path);
    }
  }
  for (const std::string& path : parsed) EXPECT_TRUE(described.contains(path)) << "add " << path << " to key_reference.cc";
  for (const std::string& path : described) EXPECT_TRUE(parsed.contains(path)) << "the parser does not read " << path;
}

TEST(KeyReference, WritingADescribedDefaultChangesNothing) {
  for (const KeyTable& table : all_key_tables()) {
    const std::string text = table_example(table.name).text;
    ASSERT_TRUE(parse_scenario(text, "x.toml", "x")) << canonical_text(text);
    for (const KeyInfo& key : table.keys) {
      if (key.default_value.empty()) continue;
      EXPECT_EQ(canonical_text(fmt::format("{}{} = {}\n", text, key.name, key.default_value)), canonical_text(text))
          << table.name << ": " << key.name;
    }
  }
}

TEST(KeyReference, DescribesEverySelectorOnce) {
  std::set<Selector::Kind> kinds;
  for (const SelectorInfo& info : all_selectors()) {
    const auto selector = Selector::parse(info.form);
    ASSERT_TRUE(selector) << selector.error();
    EXPECT_TRUE(kinds.insert(selector->kind).second) << info.form;
  }
  EXPECT_EQ(kinds.size(), static_cast<std::size_t>(Selector::Kind::zookeeper_follower) + 1);
}

}  // namespace
}  // namespace squall::scenarios
