// Turns the brokers of a compose file into the simulated cluster, and finds the topics that the file creates.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>

#include <algorithm>
#include <cctype>

#include "core/base/config_text.h"
#include "core/base/plural.h"
#include "sim/scenario/language/kafka_settings.h"
#include "tools/squall/import/compose.h"

namespace squall::imports {
namespace {

// A file for development has fewer brokers, which cannot fail over.
constexpr std::int64_t compose_brokers_min = 3;

struct ComposeTopic {
  std::int64_t partitions = 0;  // 0: the default
  std::int64_t replication = 0;
  doctor::Settings settings{};
};
using ComposeTopics = std::map<std::string, ComposeTopic>;

// KAFKA_NUM_PARTITIONS and KAFKA_CFG_NUM_PARTITIONS are num.partitions. Other variables belong to the image's scripts.
doctor::Settings settings_in_variables(const Variables& env) {
  doctor::Settings settings;
  for (const auto& [name, value] : env) {
    std::string key;
    if (!RE2::FullMatch(name, "KAFKA_(?:CFG_)?(.+)", &key)) continue;
    std::ranges::transform(key, key.begin(),
                           [](unsigned char one) { return one == '_' ? '.' : static_cast<char>(std::tolower(one)); });
    if (!scenarios::is_unknown_setting(key)) settings[key] = value;
  }
  return settings;
}

// Such as "orders:3:1,users:1:1:compact".
void add_listed_topics(const ComposeService& broker, ComposeTopics& topics, Imported& result) {
  for (const std::string& entry : config_text::parse_list(broker.env.at("KAFKA_CREATE_TOPICS"))) {
    std::string name;
    std::string policy;
    ComposeTopic topic;
    if (!RE2::FullMatch(entry, R"(([\w.-]+):([0-9]{1,9}):([0-9]{1,9})(?::([a-z]*))?)", &name, &topic.partitions,
                        &topic.replication, &policy)) {
      result.note(NoteKind::ignored, broker.source["environment"],
                  fmt::format("the entry {} of KAFKA_CREATE_TOPICS, which is not NAME:PARTITIONS:REPLICAS[:POLICY]", entry));
      continue;
    }
    if (!policy.empty()) topic.settings["cleanup.policy"] = policy;
    topics[name] = topic;
  }
}

// Returns false if the names are not in the command itself.
bool add_created_topic(const std::string& command, ComposeTopics& topics) {
  std::string name;
  if (!RE2::PartialMatch(command, R"((?:--topic[= ]+|topic create +)["']?(\w[\w.-]*)["']?(?:\s|$))", &name)) return false;
  ComposeTopic& topic = topics[name];
  RE2::PartialMatch(command, R"( (?:--partitions|-p)[= ]+([0-9]{1,9})\b)", &topic.partitions);
  RE2::PartialMatch(command, R"( (?:--replication-factor|--replicas|-r)[= ]+([0-9]{1,9})\b)", &topic.replication);
  re2::StringPiece rest{command};
  for (std::string key, value; RE2::FindAndConsume(&rest, R"( (?:--config|-c)[= ]+["']?([\w.]+)=([\w.,-]+))", &key, &value);)
    topic.settings[key] = value;
  return true;
}

void add_topics_of_script(const ComposeService& service, ComposeTopics& topics, Imported& result) {
  std::string script = fmt::to_string(fmt::join(service.command, " "));
  RE2::GlobalReplace(&script, R"((?m)^\s*#.*|\\\n)", " ");
  RE2::GlobalReplace(&script, R"(\n\s*([^\s-][^\n]*--create))", R"(;\1)");
  RE2::GlobalReplace(&script, R"(\s+)", " ");
  RE2::GlobalReplace(&script, R"(kafka-topics|rpk |;|&&)", "\n");
  re2::StringPiece rest{script};
  for (std::string command; RE2::FindAndConsume(&rest, "(.*(?:--create|topic create).*)", &command);) {
    if (!add_created_topic(command, topics)) {
      result.note(NoteKind::question, service.source,
                  fmt::format("Which topics does the script of {} create? Add them as [[topic]]. Until then, `squall test` "
                              "creates those that are used.",
                              service.name));
    }
  }
}

// Names the programs of a setup job that do more than create topics, wait or print.
void note_other_work(const ComposeService& job, Imported& result) {
  static const RE2 first_program{
      R"(^[\s({!]*(?:(?:do|then|else|if|until|while|exec|\w+=\S*)\s+!?\s*)*(?:\S*/)?([A-Za-z][\w.-]*)(?:\s|$))"};
  static const RE2 harmless{
      R"(do|then|else|done|fi|for|set|exit|echo|printf|sleep|true|test|cub|nc|grep|kafka-broker-api-versions(\.sh)?)"};
  static const RE2 about_topics{
      R"(kafka-topics.*--(create|list|describe)|rpk .*(topic (create|list|describe)|cluster (info|health)))"};
  const bool is_shell = job.command.size() > 2 && RE2::FullMatch(job.command[0], "(.*/)?(ba|a)?sh");
  std::string script = fmt::to_string(fmt::join(job.command.begin() + (is_shell ? 2 : 0), job.command.end(), " "));
  RE2::GlobalReplace(&script, R"(\\\n|(?m)^\s*#.*|\n\s*(-))", R"( \1)");
  std::set<std::string> programs;
  re2::StringPiece rest{script};
  for (std::string command, program; RE2::FindAndConsume(&rest, R"(((?:"[^"]*"|'[^']*'|>&|&>|[^\n;&|])+))", &command);) {
    if (RE2::PartialMatch(command, first_program, &program) && !RE2::FullMatch(program, harmless) &&
        !RE2::PartialMatch(command, about_topics))
      programs.insert(program);
  }
  if (!programs.empty())
    result.note(NoteKind::ignored, job.source,
                fmt::format("the work of {} besides creating topics: {}", job.name, fmt::join(programs, ", ")));
}

// With Kafka's own defaults, no broker could fail without an outage, and the internal topics would slow the run.
void add_default_settings(const doctor::Settings& written, doctor::Settings& settings, const Yaml& broker, Imported& result) {
  const doctor::Settings defaults{{"default.replication.factor", "3"},
                                  {"min.insync.replicas", "2"},
                                  {"num.partitions", "3"},
                                  {"offsets.topic.num.partitions", "3"},
                                  {"transaction.state.log.num.partitions", "3"}};
  std::vector<std::string> assumed;
  for (const auto& [key, value] : defaults) {
    const bool is_written = written.contains(key) && config_text::parse_integer(written.at(key));
    if (settings.try_emplace(key, is_written ? written.at(key) : value).second && !is_written)
      assumed.push_back(fmt::format("{}={}", key, value));
  }
  if (!assumed.empty())
    result.note(NoteKind::assumed, broker, fmt::format("{}, which are not Kafka's defaults", fmt::join(assumed, ", ")));
}

}  // namespace

std::string compose_cluster_text(const std::vector<ComposeService>& services, Imported& result) {
  const auto first = std::ranges::find(services, ServiceRole::broker, &ComposeService::role);
  const auto inactive = std::ranges::find(services, ServiceRole::in_profile, &ComposeService::role);
  if (first == services.end() && inactive != services.end())
    inactive->source["profiles"].fail(
        "no active service is a Kafka broker; list the profiles to use as COMPOSE_PROFILES in .env");
  if (first == services.end())
    services.front().source.fail(
        "no service is a Kafka broker; add the compose file that has one, or use `squall test -- COMMAND`");
  const std::int64_t written = std::ranges::count(services, ServiceRole::broker, &ComposeService::role);
  const std::int64_t brokers = std::max(written, compose_brokers_min);
  const bool is_widened = written < brokers;
  doctor::Settings all = settings_in_variables(first->env);
  if (is_widened) {
    std::erase_if(all,
                  [](const auto& one) { return RE2::PartialMatch(one.first, R"(replication\.factor|min\.isr|min\.insync)"); });
    result.note(NoteKind::assumed, first->source,
                fmt::format("3 brokers, 3 replicas and min.insync.replicas=2 in place of {}, so that a broker can fail",
                            counted(written, "broker")));
  }
  result.note(NoteKind::assumed, first->source, "one controller on its own machine, and listeners without TLS or SASL");
  doctor::Settings settings = result.usable_settings(first->source, "the brokers", tools::scenario_broker_settings(all));
  if (const auto found = all.find("auto.create.topics.enable");
      found != all.end() && RE2::FullMatch(found->second, "(?i)false|no"))
    settings[found->first] = "false";
  add_default_settings(all, settings, first->source, result);
  std::string text =
      fmt::format("\n[cluster]\nemulate = \"kafka\"\nbrokers = {}\ncontrollers = 1\ncosts = {{ network_hop = \"2ms\" }}\n{}",
                  brokers, tools::settings_table("cluster.config", settings));
  ComposeTopics topics;
  for (const ComposeService& service : services) {
    if (service.role == ServiceRole::broker && service.env.contains("KAFKA_CREATE_TOPICS"))
      add_listed_topics(service, topics, result);
    if (service.role == ServiceRole::topic_setup || service.role == ServiceRole::broker)
      add_topics_of_script(service, topics, result);
    if (service.role == ServiceRole::topic_setup) note_other_work(service, result);
  }
  for (auto& [name, topic] : topics) {
    if (is_widened) topic.settings.erase("min.insync.replicas");
    tools::ScenarioSettings own = tools::scenario_topic_settings(topic.settings, all);
    // Unlike a simulated workload, a real producer has keys.
    if (std::erase(own.left_out, "cleanup.policy") > 0) own.used["cleanup.policy"] = topic.settings.at("cleanup.policy");
    text += fmt::format(
        "\n[[topic]]\nname = {}\npartitions = {}\nreplication = {}\n{}", tools::toml_text(name),
        topic.partitions > 0 ? std::to_string(topic.partitions) : settings.at("num.partitions"),
        topic.replication > 0 && !is_widened ? std::to_string(topic.replication) : settings.at("default.replication.factor"),
        tools::settings_table("topic.config", result.usable_settings(first->source, "topics", std::move(own))));
  }
  return text;
}

}  // namespace squall::imports
