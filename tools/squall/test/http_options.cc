#include "tools/squall/test/http_options.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>

#include <algorithm>
#include <span>
#include <utility>

#include "core/base/config_text.h"
#include "sim/features/applications/keys/feed_file.h"
#include "sim/features/applications/keys/feed_records.h"
#include "sim/features/applications/keys/http_keys.h"
#include "sim/features/applications/keys/text_file.h"
#include "sim/features/applications/outcome/outcome_report.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/scenario/language/typed_text.h"
#include "tools/squall/host/library.h"
#include "tools/squall/test/untestable.h"

namespace squall::tools {
namespace {

using scenarios::ApplicationSpec;
using scenarios::HttpCounts;
using scenarios::HttpFeedSpec;
using scenarios::Scenario;
using scenarios::StubSpec;

constexpr std::int64_t default_http_port = 8080;
constexpr std::string_view http_request_hint = "send it requests with --http-request 'POST /PATH' and --http-body";
constexpr std::string_view http_stub_hint =
    "replace an HTTP service with --http-stub http://HOST:PORT, or with --http-stub VARIABLE for a URL in a variable";

// The file, the headers and the body of all requests.
std::expected<scenarios::FeedSpec, std::string> request_content(const TestArguments& arguments) {
  scenarios::FeedSpec content;
  if (!arguments.http_body.empty()) content.value = arguments.http_body;
  if (!arguments.http_file.empty()) {
    const auto text = read_input_file(arguments.http_file, scenarios::feed_file_bytes_max);
    if (!text) return std::unexpected(fmt::format("--http-file: {} cannot be read: {}", arguments.http_file, text.error()));
    if (text->size() > scenarios::feed_file_bytes_max)
      return std::unexpected("--http-file: " + arguments.http_file + " is over 4 MiB; use a part of it");
    content.file = arguments.http_file;
    content.file_text = scenarios::decode_text_file(*text);
  }
  for (const std::string& header : arguments.http_headers) {
    const std::string name = header.substr(0, header.find(':'));
    if (name == header || !scenarios::is_http_token(name))
      return std::unexpected(fmt::format("--http-header: \"{}\" must be 'NAME: VALUE'", header));
    content.headers.emplace_back(name, config_text::trim(std::string_view{header}.substr(name.size() + 1)));
  }
  const auto records = scenarios::FeedRecords::create(content);
  if (!records) {
    const std::string_view key = records.error().key;
    return std::unexpected(fmt::format("--http-{}: {}",
                                       key == "value"     ? "body"
                                       : key == "headers" ? "header"
                                                          : "file",
                                       records.error().message));
  }
  const auto rate = input_rate(arguments, records->count());
  if (!rate) return std::unexpected(rate.error());
  content.rate = *rate;
  return content;
}

// `subject` gets the requests that name no application. It is null if there is no obvious one.
std::expected<void, std::string> add_http_requests(const TestArguments& arguments, ApplicationSpec* subject,
                                                   Scenario& scenario) {
  static const RE2 form{R"((?:([^/ ]+) +)?(?:http://([\w.-]+))?([/{].*))"};
  const auto content = request_content(arguments);
  if (!content) return std::unexpected(content.error());
  for (const std::string& text : arguments.http_requests) {
    HttpFeedSpec& feed = scenario.http_feeds.emplace_back();
    if (!RE2::FullMatch(text, form, &feed.method, &feed.application, &feed.path))
      return std::unexpected(
          fmt::format("--http-request: \"{}\" must be a method and a path, such as 'POST /orders'; the port goes in --port or "
                      "the application's `port`",
                      text));
    if (feed.method.empty()) feed.method = "POST";
    if (feed.application.empty() && subject != nullptr) feed.application = subject->name;
    const auto server = std::ranges::find(scenario.applications, feed.application, &ApplicationSpec::name);
    if (server == scenario.applications.end()) {
      std::vector<std::string_view> names;
      for (const ApplicationSpec& one : scenario.applications) names.emplace_back(one.name);
      return std::unexpected(
          fmt::format("--http-request: \"{}\" must name its application, as in '{} http://NAME{}'; the names are {}", text,
                      feed.method, feed.path, fmt::join(names, ", ")));
    }
    feed.records = *content;
    feed.records.first_n = ((std::ssize(scenario.http_feeds) - 1) * 1'000'000) + 1;  // keeps their ids apart
    const scenarios::FeedSpec whole = scenarios::request_feed_of(feed);
    if (const auto made = scenarios::FeedRecords::create_requests(whole); !made)
      return std::unexpected("--http-request: " + made.error().message);
    if (server->port == 0) server->port = default_http_port;
  }
  return {};
}

std::expected<void, std::string> add_http_stubs(const TestArguments& arguments, ApplicationSpec& subject, Scenario& scenario) {
  static const RE2 response_form{R"((?s)([2-5]\d\d)(?: (.*))?)"};
  static const RE2 form{R"((?:([A-Za-z_]\w*)(?:=|$))?(?:http://([\w.-]+)(?::(\d{1,5}))?)?(/.*)?)"};
  StubSpec stub;
  if (!arguments.http_response.empty() && !RE2::FullMatch(arguments.http_response, response_form, &stub.status, &stub.body))
    stub.body = arguments.http_response;
  if (const auto body = scenarios::RecordTemplate::parse(stub.body); !body)
    return std::unexpected("--http-response: " + body.error());
  for (const std::string& text : arguments.http_stubs) {
    std::string variable;
    std::string port;
    std::string path;
    const bool has_form = RE2::FullMatch(text, form, &variable, &stub.host, &port, &path) && !(variable + stub.host).empty();
    stub.port = config_text::parse_integer(port).value_or(80);
    if (!has_form || stub.port < 1 || stub.port > UINT16_MAX) {
      return std::unexpected(fmt::format("--http-stub: \"{}\" must be VARIABLE, VARIABLE=/PATH or http://HOST:PORT{}", text,
                                         text.contains("https:") ? "; a stub has no TLS" : ""));
    }
    stub.name = scenario.stubs.empty() ? "stub" : fmt::format("stub{}", scenario.stubs.size() + 1);
    if (!variable.empty()) subject.env[variable] = fmt::format("${{{}_URL}}{}", scenarios::variable_prefix(stub.name), path);
    if (!variable.empty()) stub.host.clear();
    scenario.stubs.push_back(stub);
  }
  return {};
}

// The applications with a port, except the dependencies of others, which are likely to be databases.
std::vector<std::string> likely_http_servers(const Scenario& scenario) {
  std::vector<std::string> names;
  for (const ApplicationSpec& one : scenario.applications) {
    if (one.port != 0) names.push_back(one.name);
  }
  const auto is_awaited = [&](const std::string& name) {
    return std::ranges::any_of(scenario.applications,
                               [&](const ApplicationSpec& one) { return std::ranges::count(one.after, name) > 0; });
  };
  std::erase_if(names, is_awaited);
  return names;
}

// The likely HTTP servers, if Squall sends no requests.
std::vector<std::string> idle_listeners(const Baseline& baseline) {
  std::vector<std::string> sentences;
  const std::vector<std::string> servers = likely_http_servers(baseline.scenario);
  for (const auto& [name, ports] : baseline.result.applications->listened_ports) {
    const bool is_server = baseline.scenario.applications.size() == 1 || std::ranges::count(servers, name) > 0;
    if (is_server && baseline.scenario.http_feeds.empty())
      sentences.push_back(fmt::format("{} listens on port {}", name, fmt::join(ports, " and ")));
  }
  return sentences;
}

// As with a consumer that retries its first call for ever.
bool finishes_no_input(const Baseline& baseline) {
  const auto& outcomes = baseline.result.applications->outcomes;
  const auto has_results = [](const scenarios::InferredOutcome& one) { return one.is_certain; };
  const auto has_check = [](const ApplicationSpec& one) { return !one.check.empty(); };
  const auto is_blocked = [](const scenarios::TrafficProfile& one) {
    return one.topics_written.empty() && !one.groups.empty() &&
           std::ranges::all_of(one.groups, [](const auto& group) { return group.second.commits == 0; });
  };
  return outcomes && outcomes->declared.empty() && std::ranges::none_of(outcomes->inferred, has_results) &&
         std::ranges::none_of(baseline.scenario.applications, has_check) &&
         std::ranges::all_of(profiles_of(baseline.result), is_blocked);
}

}  // namespace

std::expected<void, std::string> read_http_options(const TestArguments& arguments, TestRequest& request) {
  if (arguments.http_requests.empty() && arguments.http_stubs.empty() && arguments.port == 0) return {};
  Scenario& scenario = request.scenario;
  std::string name{command_application};
  if (arguments.command.empty()) name = scenario.applications.front().name;
  if (arguments.command.empty() && scenario.applications.size() > 1) {
    const std::vector<std::string> servers = likely_http_servers(scenario);
    if (!arguments.http_stubs.empty() || arguments.port != 0)
      return std::unexpected("the scenario has several applications, so give it a [[stub]] or a `port` instead of options");
    if (servers.size() != 1) return add_http_requests(arguments, nullptr, scenario);
    name = servers.front();
  }
  ApplicationSpec& subject = application_named(scenario, name);
  if (arguments.port != 0) subject.port = arguments.port;
  if (auto added = add_http_requests(arguments, &subject, scenario); !added) return added;
  return add_http_stubs(arguments, subject, scenario);
}

bool adopt_listened_port(const TestArguments& arguments, const Baseline& baseline, Scenario& draft) {
  if (arguments.http_requests.empty() || arguments.port != 0 || !baseline.result.applications) return false;
  const auto& listened = baseline.result.applications->listened_ports;
  bool has_changed = false;
  for (const HttpFeedSpec& feed : std::span{draft.http_feeds}.last(arguments.http_requests.size())) {
    ApplicationSpec& subject = application_named(draft, feed.application);
    const auto ports = listened.find(subject.name);
    if (subject.port != default_http_port || ports == listened.end() || ports->second.size() != 1) continue;
    subject.port = *ports->second.begin();
    has_changed = has_changed || subject.port != default_http_port;
  }
  return has_changed;
}

std::optional<HttpObstacle> http_obstacle(const Baseline& baseline) {
  const scenarios::RunResult& result = baseline.result;
  if (!result.applications) return std::nullopt;
  const scenarios::ApplicationsResult& programs = *result.applications;
  const bool calls_out = std::ranges::any_of(programs.problems, [](const scenarios::ProgramProblem& one) {
    return one.problem.kind == supervisor::Problem::Kind::outside_connection;
  });
  // The connection may be harmless, so it must not hide a violation.
  const bool is_untestable = result.findings.empty() ? result.verdict != scenarios::Verdict::held || finishes_no_input(baseline)
                                                     : !advice_on_records(baseline, result.findings.front().check, "").empty();
  if (calls_out && is_untestable && !profiles_of(result).empty())
    return HttpObstacle{"it needs a service outside the run",
                        fmt::format("{}. Any other service must be an [[application]] of a scenario", http_stub_hint)};
  for (const HttpCounts& counts : programs.http) {
    if (!counts.stub.empty() || counts.succeeded > 0) continue;
    if (counts.requests > 0)
      return HttpObstacle{"it accepted no HTTP request",
                          "send what it expects, with --http-request, --http-body and --http-header"};
    const auto awaits_port = [&](const scenarios::ReplicaResult& one) {
      return one.awaits_port && one.application == counts.application && one.node == result.findings.front().subject.node &&
             one.runs.back().end != scenarios::ProgramRun::End::exited;
    };
    if (result.findings.empty() || result.findings.front().code != "not_ready" ||
        std::ranges::none_of(programs.replicas, awaits_port))
      continue;
    const auto ports = programs.listened_ports.find(counts.application);
    if (ports != programs.listened_ports.end() && programs.mode == supervisor::TimeMode::virtual_time)
      return HttpObstacle{fmt::format("it listens on port {}", fmt::join(ports->second, " and ")),
                          baseline.scenario.applications.size() == 1 ? "name its HTTP port with --port"
                                                                     : fmt::format("set the `port` of {}", counts.application)};
    return HttpObstacle{"it does not listen",
                        "it must listen on the port in PORT; as an argument, write '${PORT}' in single quotes"};
  }
  const auto has_work = [](const scenarios::TrafficProfile& one) { return one.first_record_at || !one.topics_read.empty(); };
  const std::vector<std::string> listeners = idle_listeners(baseline);
  if (listeners.empty() || !result.findings.empty() || std::ranges::any_of(profiles_of(result), has_work)) return std::nullopt;
  return HttpObstacle{listeners.front() + ", and read and wrote no record", std::string{http_request_hint}};
}

void learn_http(const Baseline& baseline, scenarios::ProgramFacts& facts) {
  facts.uses_registry = baseline.result.applications->registry.requests > 0;
  for (const HttpCounts& counts : baseline.result.applications->http) {
    if (counts.application == facts.name)
      (counts.stub.empty() ? facts.http_responses : facts.stub_requests) += counts.succeeded;
  }
}

void describe_http(const Baseline& baseline, reports::TestSetup& setup) {
  for (const HttpCounts& counts : baseline.result.applications->http) setup.learned.push_back(describe(counts));
  for (const std::string& listener : idle_listeners(baseline))
    setup.not_checked.push_back(fmt::format("requests, although {}: {}", listener, http_request_hint));
  for (const StubSpec& stub : baseline.scenario.stubs) {
    const auto reads_it = [&](const scenarios::OutcomeSpec& outcome) {
      return std::ranges::any_of(outcome.results, [&](const auto& one) { return one.stub == stub.name || one.stub == "*"; });
    };
    if (std::ranges::none_of(baseline.scenario.outcomes, reads_it))
      setup.not_checked.push_back(fmt::format("whether each input reaches the stub: add --results stub:{}", stub.name));
  }
  const auto has_check = [](const ApplicationSpec& one) { return !one.check.empty(); };
  for (const HttpFeedSpec& feed : baseline.scenario.http_feeds) {
    const auto covers = [&](const scenarios::OutcomeSpec& one) { return one.inputs.requests == feed.application; };
    if (std::ranges::none_of(baseline.scenario.outcomes, covers) &&
        std::ranges::none_of(baseline.scenario.applications, has_check))
      setup.unchecked_inputs.insert("the HTTP requests to " + feed.application);
  }
  if (!baseline.scenario.http_feeds.empty()) setup.checked.emplace_back("each replica answers HTTP requests after the faults");
}

}  // namespace squall::tools
