#include "sim/features/applications/keys/applications_keys.h"

#include "sim/features/applications/keys/http_keys.h"
#include "sim/features/applications/keys/probe_keys.h"
#include "sim/scenario/language/fault_rows.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios::schema {
namespace fault_rows {
namespace {

void read_step_application(Section& section, StepSpec& step) { step.application = section.text("application").value_or(""); }

void read_deploy_step(Section& section, StepSpec& step) {
  step.command = parse_command_words(section, "command");
  step.env = parse_variables(section, "env");
  read_step_application(section, step);
}

void read_input_topic(Section& section, StepSpec& step) {
  step.topic = section.text("topic").value_or("");
  if (step.topic.empty()) section.fail("topic", "must name the topic of a feed");
}

void add_application_steps(Faults& faults) {
  const ParameterInfo application = own_syntax("application", "its name (default: a random one)");
  faults.add(
      FaultKind::deploy, "deploy", Harm::none, {operator_step, on_programs},
      "an operator restarts the replicas of an application one by one, each with a graceful stop",
      {application, own_syntax("command", "the new command (default: unchanged)"),
       own_syntax("env", "variables to add or change"), down("1s"),
       value("wait", words({"ready", "started"}), "ready", "the next replica stops when the previous one is ready, or started"),
       value("pause", duration(), "0s", "extra delay after that condition holds")},
      read_deploy_step);
  faults.add(
      FaultKind::scale, "scale", Harm::none, {operator_step, on_programs},
      "an operator starts more replicas of an application, or gracefully stops the last ones",
      {application, value("replicas", count(0, application_replicas_max), "uniform(1, 3)", "the new number of replicas")},
      read_step_application);
  faults.add(FaultKind::http_error, "http_error", Harm::none, {keeps_packets, needs_no_injector},
             "an HTTP stub or the schema registry fails requests",
             {value("stub", any_text(), "*", "its name, `*` for all stubs, or schema-registry"),
              value("mode", words({"status", "refuse", "hang", "reset"}), "status",
                    "respond with a status, refuse connections, hang until the fault ends, or reset the connection"),
              value("status", count(400, 599), "503", "the status; 429 comes with Retry-After"),
              value("recorded", flag(), "false", "the stub records the request before it fails, except with refuse"),
              value("count", count(), "0", "number of requests; 0: all"), lasts("5s")});
  faults.add(FaultKind::bad_input, "bad_input", Harm::none, {operator_step},
             "an operator writes records that a consumer may not expect to the topic of a feed",
             {own_syntax("topic", "the topic"),
              value("kind", words({"repeated", "malformed", "tombstone", "unknown_schema"}), "repeated",
                    "repeated (the feed's latest records again), malformed (half of a value, and bytes that are no UTF-8), "
                    "tombstone, or unknown_schema (a schema id that the registry lacks)"),
              value("count", count(1, 100), "1", "number of records")},
             read_input_topic);
}

}  // namespace
}  // namespace fault_rows

namespace {

bool read_feed_workload(Section& section, Scenario& scenario) {
  if (section.raw().contains("http")) {
    keys_of(scenario.http_feeds.emplace_back()).read(section);
    return true;
  }
  if (!section.raw().contains("feed")) return false;
  keys_of(scenario.feeds.emplace_back()).read(section);
  return true;
}

void read_application_tables(Section& document, Scenario& scenario) {
  for (const Section& section : sections_of(document, "schema")) keys_of(scenario.schemas.emplace_back()).read(section);
  for (const Section& section : sections_of(document, "stub")) keys_of(scenario.stubs.emplace_back()).read(section);
  for (const Section& section : sections_of(document, "outcome")) keys_of(scenario.outcomes.emplace_back()).read(section);
  for (const Section& section : sections_of(document, "application"))
    keys_of(scenario.applications.emplace_back()).read(section);
  if (scenario.clients != Clients::outside) {
    scenario.clients = scenario.applications.empty() ? Clients::simulated : Clients::applications;
  }
}

void write_application_tables(Table& document, Scenario& scenario) {
  for (FeedSpec& feed : scenario.feeds) document.append("workload", keys_of(feed).write());
  for (SchemaSpec& one : scenario.schemas) document.append("schema", keys_of(one).write());
  for (HttpFeedSpec& feed : scenario.http_feeds) document.append("workload", keys_of(feed).write());
  for (StubSpec& stub : scenario.stubs) document.append("stub", keys_of(stub).write());
  for (OutcomeSpec& outcome : scenario.outcomes) document.append("outcome", keys_of(outcome).write());
  for (ApplicationSpec& application : scenario.applications) document.append("application", keys_of(application).write());
}

void sample_application_tables(Scenario& scenario, const Random& root) {
  for (ApplicationSpec& one : scenario.applications) keys_of(one).sample(root.fork("application " + one.name));
  for (FeedSpec& feed : scenario.feeds) keys_of(feed).sample(root.fork("feed " + feed.topic + " " + feed.name));
  for (HttpFeedSpec& feed : scenario.http_feeds) keys_of(feed).sample(root.fork("http " + feed.application + feed.path));
}

void describe_application_tables(std::vector<KeyTable>& tables) {
  describe_keys<ApplicationSpec>(tables, keys_of);
  describe_keys<ReadinessSpec>(tables, keys_of);
  describe_keys<ProbeSpec>(tables, keys_of);
  describe_keys<SteadySpec>(tables, keys_of);
  describe_keys<FeedSpec>(tables, keys_of);
  describe_keys<SchemaSpec>(tables, keys_of);
  describe_keys<HttpFeedSpec>(tables, keys_of);
  describe_keys<StubSpec>(tables, keys_of);
  describe_keys<OutcomeSpec>(tables, keys_of);
  describe_keys<OutcomeSource>(tables, keys_of);
}

void check_feeds_and_outcomes(const Scenario& scenario, ErrorSink& errors) {
  if (!errors.first()) check_feed_references(scenario, errors);
  if (!errors.first()) check_schema_references(scenario, errors);
  if (!errors.first()) check_outcome_references(scenario, errors);
  if (!errors.first()) check_http_references(scenario, errors);
}

}  // namespace

constinit const FeatureKeys applications_feature_keys{
    .position = TablePosition::after_workloads,
    .read_tables = read_application_tables,
    .write_tables = write_application_tables,
    .sample_tables = sample_application_tables,
    .describe_tables = describe_application_tables,
    .read_own_workload = read_feed_workload,
    .add_faults = fault_rows::add_application_steps,
    .stage = ReferenceStage::clients,
    .check_references = check_application_references,
    .check_file = check_feeds_and_outcomes,
};

}  // namespace squall::scenarios::schema
