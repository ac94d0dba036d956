#include "sim/scenario/language/key_reference.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/scenario/language/keys.h"
#include "sim/scenario/language/parse.h"
#include "sim/scenario/language/print.h"
#include "sim/scenario/plan/server_config.h"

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
  const std::string application = "[[application]]\nname = 'a'\ncommand = ['a']\n";
  const std::string outcome = application + "[[outcome]]\nresults = { file = 'f' }\n";
  const std::map<std::string_view, TableExample> examples{
      {"cluster", {"cluster", "[cluster]\n"}},
      {"topic", {"topic[1]", topic}},
      {"workload", {"workload[1]", workload + "produce = 't'\n"}},
      {"client library", {"workload[1]", workload + "produce = 't'\n"}},
      {"producer", {"workload[1]", workload + "produce = 't'\n"}},
      {"consumer", {"workload[1]", workload + "consume = 't'\n"}},
      {"group member", {"workload[1]", workload + "consume = 't'\ngroup = 'g'\n"}},
      {"share group member", {"workload[1]", workload + "consume = 't'\ngroup = 'g'\nprotocol = 'share'\n"}},
      {"admin client", {"workload[1]", workload + "admin = 't'\noperations = ['describe']\n"}},
      {"znode client", {"workload[1]", "[cluster]\nensemble = 3\n[[workload]]\nznodes = '/a'\n"}},
      {"transactional producer", {"workload[1]", workload + "transactions = 't'\n"}},
      {"pipeline",
       {"workload[2]",
        "[[topic]]\nname = 'i'\n" + workload + "produce = 'i'\n[[workload]]\ntransactions = 't'\ninput = 'i'\n"}},
      {"table client", {"workload[1]", workload + "table = 't'\n"}},
      {"application", {"application[1]", "[[application]]\nname = 'a'\ncommand = ['a']\n"}},
      {"steady", {"application[1].steady", application + "[[application.steady]]\nactivity = 'writes'\nname = 't'\n"}},
      {"readiness", {"application[1].ready", "[[application]]\nname = 'a'\ncommand = ['a']\nport = 1\n[application.ready]\n"}},
      {"feed", {"workload[1]", application + workload + "feed = 't'\nfile = { name = 'f', text = [\"ab\\ncd\"] }\n"}},
      {"schema",
       {"schema[1]", application + "[[schema]]\ntopic = 't'\nfile = [{ name = 'a.proto', text = ['message A {}'] }]\n"}},
      {"http requests",
       {"workload[1]", application + "port = 1\n[[workload]]\nhttp = 'a'\nfile = { name = 'f', text = [\"ab\\ncd\"] }\n"}},
      {"stub", {"stub[1]", application + "[[stub]]\n"}},
      {"outcome", {"outcome[1]", outcome + "inputs = { topic = 't' }\n"}},
      {"outcome source", {"outcome[1].inputs", outcome + "[outcome.inputs]\noutput = 'a'\n"}},
      {"fault", {"fault[1]", "[[fault]]\nat = '1s'\ncrash = {}\n"}},
      {"swarm", {"swarm", "[swarm]\ncount = 1\nbetween = '1s'\nfaults = ['crash']\n"}},
      {"link", {"link", topic + "[link]\n"}},
      {"destination", {"destination", topic + "[link]\n[destination]\n"}},
      {"wan", {"wan", topic + "[link]\n[wan]\n"}},
      {"migration", {"migration", "[cluster]\nensemble = 3\nbrokers = 3\ncontrollers = 3\n[migration]\n"}},
      {"security", {"security", "[cluster]\nbrokers = 3\ncontrollers = 3\n[security]\n"}},
      {"security.user",
       {"security.user[1]", application + "[cluster]\nbrokers = 3\ncontrollers = 3\n[[security.user]]\nname = 'u'\n"}},
      {"kubernetes", {"kubernetes", "[kubernetes]\n"}},
      {"liveness", {"application[1].liveness", application + "port = 1\n[application.liveness]\n"}},
      {"store", {"store", "[store]\n"}},
      {"component", {"component", "[component]\nname = 'log'\n"}},
      {"impact bounds", {"expect", "[expect]\n"}},
      {"recovery bounds", {"expect", "[expect]\n"}},
      {"minimum activity", {"expect", "[expect]\n"}},
      {"run", {"run", "[run]\n"}},
  };
  TableExample example =
      name.starts_with("cluster.") ? TableExample{std::string{name}, fmt::format("[{}]\n", name)} : examples.at(name);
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
  std::set<std::string> parsed;
  for (const KeyTable& table : all_key_tables()) {
    const TableExample example = table_example(table.name);
    const std::string family = example.path.substr(0, example.path.find('['));
    for (const KeyInfo& key : table.keys) described.insert(fmt::format("{}.{}", family, key.name));
    const auto document = parse_toml(example.text, "x.toml");
    ASSERT_TRUE(document) << table.name;
    for (const auto& [path, key] : known_keys(*document)) {
      const bool is_action = key.table_path == "fault[1]" && fault_named(key.key) != nullptr;
      if (key.table_path == example.path && !is_action) parsed.insert(fmt::format("{}.{}", family, key.key));
    }
  }
  for (const std::string& path : parsed) EXPECT_TRUE(described.contains(path)) << path << " has no row";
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

// Values to try for any key: one of each unit, and every word of its description.
std::vector<std::string> sample_values(std::string_view help) {
  std::vector<std::string> values{"2",    "true",   "false",  "'7s'",   "'7/s'",   "'7%'",
                                  "'7x'", "'7GiB'", "'< 7s'", "'> 7s'", "'rack-1'"};
  std::string word;
  for (const char letter : std::string{help} + " ") {
    if (std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '-' || letter == '_') {
      word += letter;
    } else if (!word.empty()) {
      values.push_back(fmt::format("'{}'", std::exchange(word, {})));
    }
  }
  return values;
}

// Whether one of `candidates` is valid and prints differently from `base`. Every valid one must print as a valid scenario.
bool some_value_is_printed(const std::string& base, const std::vector<std::string>& candidates) {
  return std::ranges::any_of(candidates, [&](const std::string& text) {
    if (!parse_scenario(text, "x.toml", "x")) return false;
    const std::string printed = canonical_text(text);
    EXPECT_EQ(canonical_text(printed), printed);
    return printed != canonical_text(base);
  });
}

// No valid scenario lacks these, or they are not kept by design. Other tests print them.
std::set<std::string_view> keys_printed_elsewhere() {
  return {"cluster.properties",
          "topic.name",
          "component.name",
          "security.user.name",
          "application.name",
          "application.command",
          "steady.activity",
          "steady.name",
          "workload.produce",
          "workload.consume",
          "workload.admin",
          "workload.znodes",
          "consumer.mode",
          "admin client.operations",
          "fault.at",
          "fault.on",
          "fault.after",
          "swarm.faults",
          "workload.transactions",
          "pipeline.input",
          "swarm.count",
          "swarm.between",
          "workload.table",
          "fault.cluster",
          "feed.feed",
          "feed.file",
          "schema.file",
          "schema.topic",
          "schema.imports",
          "http requests.http",
          "http requests.file",
          "outcome source.requests",
          "outcome source.stub",
          "outcome.inputs",
          "outcome.results",
          "outcome source.topic",
          "outcome source.file",
          "outcome source.command",
          "outcome source.output"};
}

struct PrinterSample {
  std::string before;  // what the key needs, after the table's example
  std::string value;   // empty: any of sample_values()
};

std::map<std::string_view, PrinterSample> printer_samples() {
  return {
      {"cluster.brokers", {"controllers = 1\n", ""}},
      {"cluster.disk", {"", "{ iops = 7 }"}},
      {"cluster.instance", {"", "'m5.large'"}},
      {"application.liveness", {"port = 1\n", "{ period = '7s' }"}},
      {"application.mounts", {"image = 'a.tar'\n", "{ '/data' = 'data' }"}},
      {"application.hosts", {"", "{ broker = 'kafka' }"}},
      {"kubernetes.liveness", {"", "{ period = '7s' }"}},
      {"liveness.command", {"", "['true']"}},
      {"liveness.http", {"", "'/health'"}},
      {"cluster.open_files", {"", "700"}},
      {"producer.fleet", {"rate = '7/s'\n", ""}},
      {"run.date", {"", "2030-01-31T23:59:30Z"}},
      {"cluster.all_disks", {"", "{ iops = 7 }"}},
      {"cluster.network", {"", "{ bandwidth = 7000 }"}},
      {"cluster.network.socket_buffer_max", {"", "7000"}},
      {"cluster.vm", {"", "{ dirty_ratio = '7%' }"}},
      {"cluster.disk.io_size", {"", "7000"}},
      {"cluster.disk.burst_bandwidth", {"volume = 'st1'\n", ""}},
      {"cluster.disk.credits", {"volume = 'st1'\n", ""}},
      {"cluster.disk.burst_iops", {"volume = 'gp2'\n", "7000"}},
      {"cluster.disk.io_credits", {"volume = 'gp2'\n", ""}},
      {"cluster.disk.initial_credits", {"volume = 'gp2'\n", ""}},
      {"cluster.all_disks.burst_bandwidth", {"bandwidth = 1000\n", "7000\ncredits = 7"}},
      {"cluster.all_disks.credits", {"bandwidth = 1000\n", "7\nburst_bandwidth = 7000"}},
      {"cluster.all_disks.burst_iops", {"iops = 1\n", "7\nio_credits = 7"}},
      {"cluster.all_disks.io_credits", {"iops = 1\n", "7\nburst_iops = 7"}},
      {"cluster.all_disks.initial_credits", {"iops = 1\nburst_iops = 7\nio_credits = 7\n", ""}},
      {"cluster.combined", {"brokers = 3\ncontrollers = 3\n", ""}},
      {"cluster.racks", {"brokers = 3\ncontrollers = 3\n", ""}},
      {"cluster.voters", {"controllers = 3\n", ""}},
      {"cluster.initial_voters", {"controllers = 3\nvoters = 'dynamic'\n", ""}},
      {"cluster.ensemble_config", {"ensemble = 3\n", "{ tickTime = 700 }"}},
      {"cluster.config", {"", "{ 'log.segment.bytes' = 70000 }"}},
      {"cluster.broker_config", {"", "{ 'log.segment.bytes' = 70000 }"}},
      {"cluster.controller_config", {"", "{ 'log.segment.bytes' = 70000 }"}},
      {"cluster.hardware", {"", fmt::format("'{}'", hardware_profile_names().back())}},
      {"cluster.costs", {"", "{ replica_role = '70us' }"}},
      {"cluster.program", {"", "'squall'"}},
      {"cluster.programs", {"", "{ broker-1 = 'squall' }"}},
      {"cluster.release_version", {"", "'3.9'"}},
      {"cluster.features", {"", "{ 'group.version' = 0 }"}},
      {"application.env", {"", "{ A = 'b' }"}},
      {"application.steady", {"", "[{ activity = 'writes', name = 't' }]"}},
      {"application.state_topics", {"", "['t']"}},
      {"steady.partitions", {"", "[1]"}},
      {"application.setup", {"", "['b']"}},
      {"application.check", {"", "['b']"}},
      {"application.after", {"", "['b']\n[[application]]\nname = 'b'\ncommand = ['b']"}},
      {"application.ready", {"", "{ output = 'b' }"}},
      {"readiness.command", {"", "['b']"}},
      {"application.share_groups", {"", "['g']"}},
      {"http requests.path", {"", "'/a'"}},
      {"http requests.delimiter", {"", "';'"}},
      {"http requests.columns", {"", "['a']"}},
      {"http requests.headers", {"", "{ a = '{n}' }"}},
      {"stub.status", {"", "201"}},
      {"stub.headers", {"", "{ a = 'b' }"}},
      {"fault.episode", {"", "2"}},
      {"fault.waiting_rate", {"episode = 1\n", "'7/s'"}},
      {"feed.delimiter", {"", "';'"}},
      {"feed.columns", {"", "['a']"}},
      {"feed.headers", {"", "{ a = '{n}' }"}},
      {"feed.value_encoding", {"", "'hex'"}},
      {"feed.abort", {"transaction_size = 2\n", ""}},
      {"schema.message", {"", "'A'"}},
      {"outcome source.key", {"", "'word:1'"}},
      {"outcome source.id", {"", "'word:1'"}},
      {"outcome source.where", {"", "{ line = 'a' }"}},
      {"outcome source.unless", {"", "{ line = 'a' }"}},
      {"security.user", {"", "[{ name = 'u' }]"}},
      {"security.user.acls", {"", "[]"}},
      {"security.user.applications", {"", "['a']"}},
      {"component.operations", {"", "['a']"}},
      {"link.topics", {"", "['t']"}},
      {"link.config", {"", "{ 'sync.interval.ms' = 700 }"}},
      {"destination.config", {"", "{ 'log.segment.bytes' = 70000 }"}},
      {"destination.racks", {"brokers = 3\n", ""}},
      {"topic.config", {"", "{ 'segment.bytes' = 70000 }"}},
      {"workload.quota", {"user = 'a'\n", "{ producer_byte_rate = 70000 }"}},
      {"client library.properties", {"", "{ 'linger.ms' = 7 }"}},
      {"client library.request_size", {"", "7000"}},
      {"producer.record_size", {"", "70"}},
      {"transactional producer.record_size", {"", "70"}},
      {"producer.rate_changes", {"rate = '1/s'\n", "[{ at = '1s', to = '7/s' }]"}},
      {"group member.partition_work", {"", "{ 0 = '7ms' }"}},
      {"znode client.operations", {"", "['set']"}},
      {"table client.record_size", {"", "70"}},
      {"table client.in_flight", {"", "2"}},
      {"znode client.data_size", {"", "70"}},
      {"recovery bounds.events", {"", "{ isr-shrunk = 0 }"}},
      {"impact bounds.allow_findings", {"", "['retry_duplicates', 'hanging_transaction']"}},
      {"impact bounds.forbid_findings", {"", "['offset_rewind']"}},
      {"minimum activity.waivers", {"", "['some_rule']"}},
      {"minimum activity.reached", {"", "['cleaner: merges segments']"}},
  };
}

// `squall shrink` and `squall fuzz` print scenarios, so a key that the printer forgets silently changes their runs.
TEST(KeyReference, ThePrinterKeepsEveryKey) {
  const auto samples = printer_samples();
  const std::set<std::string_view> elsewhere = keys_printed_elsewhere();
  // For the keys that need more servers or clients than their table's example has.
  const std::string cluster = "[cluster]\nensemble = 3\nbrokers = 3\ncontrollers = 3\nracks = 2\n[migration]\n";
  const std::string secured = "[cluster]\nbrokers = 3\ncontrollers = 3\n[security]\n";
  const std::string clients =
      "[[topic]]\nname = 'u'\n[[workload]]\nproduce = 'u'\n[[workload]]\nconsume = 'u'\ngroup = 'readers'\n"
      "[[topic]]\nname = 'v'\n[[workload]]\ntransactions = 'v'\n[link]\n[[fault]]\nat = '1s'\nfail_over = {}\n";
  for (const KeyTable& table : all_key_tables()) {
    for (const KeyInfo& key : table.keys) {
      const std::string name = fmt::format("{}.{}", table.name, key.name);
      if (elsewhere.contains(name)) continue;
      const PrinterSample sample = samples.contains(name) ? samples.at(name) : PrinterSample{};
      const std::string base = table_example(table.name).text + sample.before;
      const auto is_printed_with = [&](const std::string& after) {
        std::vector<std::string> candidates;
        for (const std::string& value : sample.value.empty() ? sample_values(key.help) : std::vector{sample.value}) {
          candidates.push_back(fmt::format("{}{} = {}\n{}", base, key.name, value, after));
        }
        return parse_scenario(base + after, "x.toml", "x") && some_value_is_printed(base + after, candidates);
      };
      EXPECT_TRUE(is_printed_with("") || is_printed_with(cluster) || is_printed_with(clients) || is_printed_with(secured) ||
                  is_printed_with("[cluster]\nheap = '1GB'\n") ||
                  is_printed_with("[[application]]\nname = 'a'\ncommand = ['a']\n"))
          << name << ": give its row a writer, or give this test a valid sample for it";
    }
  }
}

TEST(KeyReference, ThePrinterKeepsTheClusterOfAStep) {
  const std::string printed = canonical_text(
      "title = 't'\n[[topic]]\nname = 't'\n[link]\n[[fault]]\nat = '1s'\ncluster = 'destination'\nreassign = { partition = "
      "'t', to = [1] }\n");
  EXPECT_TRUE(printed.contains("\ncluster = \"destination\"\n")) << printed;
}

TEST(KeyReference, RowsThatShareAMemberHaveTheSameDefault) {
  WorkloadSpec spec;
  for (const schema::Key& key : schema::keys_of_all_kinds(spec).rows) {
    if (!std::holds_alternative<Value*>(key.member)) continue;
    Table printed;
    key.write(printed);
    EXPECT_TRUE(printed.empty()) << key.heading.name << ": " << key.name;
  }
}

TEST(KeyReference, FaultDefaultsAreWithinTheirRanges) {
  for (const FaultInfo& fault : all_faults()) {
    EXPECT_EQ(&fault_info(fault.kind), &fault) << fault.name << " shares its kind with another row";
    for (const ParameterInfo& parameter : fault.parameters) {
      if (parameter.kind != ParameterKind::value || parameter.fallback.empty()) continue;
      EXPECT_GE(fallback_of(parameter).least(), parameter.type.least) << fault.name << "." << parameter.name;
      EXPECT_LE(fallback_of(parameter).greatest(), parameter.type.most) << fault.name << "." << parameter.name;
    }
  }
}

TEST(SettingErrors, PointAtTheMisspeltKeyAndNotAtTheSuggestedOne) {
  const auto scenario = parse_scenario("title = 't'\n[cluster.config]\nlog.retention.ms = 5\nlog.retention.mss = 5", "x", "x");
  ASSERT_TRUE(scenario);
  const auto configs = configure_servers(*scenario, make_plan(*scenario, 1));
  ASSERT_FALSE(configs);
  EXPECT_EQ(configs.error().to_string(),
            "x:4:21: cluster.config.log.retention.mss: no such key; did you mean 'log.retention.ms'?");
}

TEST(KeyReference, DescribesEverySelectorOnce) {
  std::set<Selector::Kind> kinds;
  for (const SelectorInfo& info : all_selectors()) {
    const auto selector = Selector::parse(info.form);
    ASSERT_TRUE(selector) << selector.error();
    if (selector->in_destination) continue;
    EXPECT_TRUE(kinds.insert(selector->kind).second) << info.form;
  }
  EXPECT_EQ(kinds.size(), static_cast<std::size_t>(Selector::Kind::zookeeper_follower) + 1);
}

}  // namespace
}  // namespace squall::scenarios
