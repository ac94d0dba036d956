// The keys of [[application]].
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "core/base/config_text.h"
#include "sim/features/applications/keys/applications_keys.h"
#include "sim/features/applications/keys/probe_keys.h"
#include "sim/scenario/language/client_apis.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace {

// The name is also a host name, a directory name and the start of variable names.
bool is_application_name(std::string_view name) {
  constexpr std::size_t length_max = 48;
  const auto is_letter = [](char one) { return (one >= 'a' && one <= 'z') || (one >= 'A' && one <= 'Z'); };
  const auto is_valid = [&](char one) { return is_letter(one) || (one >= '0' && one <= '9') || one == '-' || one == '_'; };
  return !name.empty() && name.size() <= length_max && is_letter(name.front()) && std::ranges::all_of(name, is_valid);
}

std::optional<std::string> argument_text(const toml::node& node) {
  if (const auto* number = node.as_integer()) return std::to_string(number->get());
  if (const auto* truth = node.as_boolean()) return truth->get() ? "true" : "false";
  const auto* text = node.as_string();
  if (text == nullptr || text->get().contains('\0')) return std::nullopt;
  return text->get();
}

std::vector<std::string> parse_argument_list(Section& section, std::string_view key, const std::string& if_wrong) {
  const toml::node* node = section.node(key);
  std::vector<std::string> list;
  if (node == nullptr) return list;
  const toml::array* array = node->as_array();
  for (std::size_t at = 0; array != nullptr && at < array->size(); ++at) {
    if (const auto text = argument_text((*array)[at])) list.push_back(*text);
  }
  if (array == nullptr || list.size() != array->size()) section.fail(key, if_wrong);
  return list;
}

schema::Key& add_command_key(schema::Keys& keys, schema::KeyName name, CommandWords& words, std::string_view help) {
  return keys.add(name, "", help)
      .reads([&words](Section& in, schema::KeyName key) { words = parse_command_words(in, key); })
      .writes([&words](Table& out, schema::KeyName key) { schema::write_list(out, key, words); });
}

void read_steady_partitions(Section& in, schema::KeyName key, SteadySpec& spec) {
  const std::string form = "must list partitions, such as [0, 1, 2]";
  for (const std::string& text : parse_argument_list(in, key, form)) {
    const std::int64_t index = config_text::parse_integer(text).value_or(-1);
    if (index < 0 || index > INT32_MAX) return in.fail(key, form);
    spec.partitions.push_back(static_cast<std::int32_t>(index));
  }
}

void validate_steady(Section& in, const SteadySpec& spec) {
  const bool has_topic = spec.activity == "writes" || spec.activity == "reads" || spec.activity == "commits";
  if (has_topic && (spec.name.empty() || spec.name.contains('*')))
    in.fail("name", R"(must name one topic, such as name = "orders")");
  if (!has_topic && !spec.partitions.empty()) in.fail("partitions", "applies only to writes, reads and commits; remove it");
  if (!has_topic && spec.activity != "file-writes" && !spec.name.empty())
    in.fail("name", "does not apply to this activity; remove it");
  if (spec.name.find_first_of(has_topic ? "/" : "/0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") != std::string::npos)
    in.fail("name", R"(must have no folder. Write * for a part of a file's name that has digits or capitals, as in "*.csv")");
}

void add_progress_keys(schema::Keys& keys, ApplicationSpec& spec) {
  using namespace schema;
  keys.add("steady", "", R"(work that it must resume after the heal, such as [{ activity = "writes", name = "orders" }])")
      .reads([&](Section& in, KeyName key) {
        if (!in.has(key)) return;
        const toml::array* const list = in.node(key)->as_array();
        if (list == nullptr || (!list->empty() && !list->is_array_of_tables()))
          return in.fail(key, R"(must list tables, such as [{ activity = "writes", name = "orders" }])");
        for (const toml::node& one : *list)
          keys_of(spec.steady.emplace_back()).read(Section{*one.as_table(), in.path_of(key), in.errors()});
      })
      .writes([&](Table& out, KeyName key) {
        for (SteadySpec& one : spec.steady) out.append(key, keys_of(one).write());
      });
  keys.add("silence_timeout", &spec.silence_timeout, duration(1s, 24h), "10m",
           "the least time that it gets to resume that work");
  keys.add("state_topics", "", "topics that hold its own state: it need not read them, and they are neither inputs nor results")
      .reads([&](Section& in, KeyName key) {
        spec.state_topics = parse_argument_list(in, key, R"(must list topics, such as ["counts"])");
      })
      .writes([&](Table& out, KeyName key) { write_list(out, key, spec.state_topics); });
}

void add_texts_key(schema::Keys& keys, schema::KeyName name, Variables& texts, std::string_view help) {
  keys.add(name, "", help)
      .reads([&texts](Section& in, schema::KeyName key) { texts = parse_variables(in, key); })
      .writes([&texts](Table& out, schema::KeyName key) { schema::write_variables(out, key, texts); });
}

void add_image_keys(schema::Keys& keys, ApplicationSpec& spec) {
  keys.add("image", &spec.image, schema::any_text(), "",
           "a file of `docker save` or an OCI layout to run it from, as PATH or PATH#NAME; it needs virtual time");
  add_texts_key(keys, "mounts", spec.mounts,
                R"(local files and directories to show in the image, such as { "/etc/app" = "conf" })");
  add_texts_key(keys, "hosts", spec.hosts,
                R"(further host names for all applications in virtual time, such as { broker = "kafka", "db.local" = "db" })");
}

void validate_image_keys(Section& in, const ApplicationSpec& spec) {
  if (spec.image.empty() && !in.has("command"))
    in.fail("command", R"(is missing; set the program and its arguments, such as ["python3", "app.py"], or an `image`)");
  if (spec.image.empty() && !spec.mounts.empty()) in.fail("mounts", "applies only to an `image`; add one, or remove this key");
  for (const auto& [target, source] : spec.mounts) {
    if (!target.starts_with('/') || target.find_first_not_of("/.") == std::string::npos || source.empty())
      in.fail("mounts", R"(must map absolute paths below / in the image to local ones, such as { "/etc/app" = "conf" })");
  }
}

void validate_application(Section& in, ApplicationSpec& spec) {
  spec.places = key_places(in);
  validate_image_keys(in, spec);
  if (in.has("name") && !is_application_name(spec.name)) {
    in.fail("name", "must start with a letter, and have at most 48 letters, digits, - and _");
  }
  if (spec.ready.port && spec.port == 0) in.fail("ready", "waits for a port; add one to the application, such as port = 8080");
  if (spec.liveness && spec.liveness->command.empty() && spec.liveness->port == 0 && spec.port == 0)
    in.fail("liveness", "needs a `command` or a `port`, or a `port` of the application");
  if (spec.liveness && spec.restart == "never") in.fail("liveness", R"(restarts the program; remove restart = "never")");
  if (!spec.runs_to_completion()) return;
  if (spec.restart == "always") in.fail("restart", R"(would start a completed program again; use "on-failure")");
  if (spec.service.value_or(false)) in.fail("service", "cannot run to completion; remove `service` or `runs`");
}

}  // namespace

CommandWords parse_command_words(Section& section, std::string_view key) {
  const std::string form =
      R"(must list a program and its arguments, such as ["python3", "app.py"]; for a shell line use ["sh", "-c", "LINE"])";
  CommandWords words = parse_argument_list(section, key, form);
  if (section.has(key) && (words.empty() || words.front().empty())) section.fail(key, form);
  return words;
}

Variables parse_variables(Section& section, std::string_view key) {
  Variables variables;
  const toml::table* table = section.table(key);
  if (table == nullptr) return variables;
  for (const auto& [name, node] : *table) {
    const std::string path = section.path_of(fmt::format("{}.{}", key, name.str()));
    const std::optional<std::string> text = argument_text(node);
    if (name.str().empty() || name.str().contains('=') || name.str().contains('\0')) {
      section.errors().report(place_of(node), path, R"(is not the name of a variable; write { NAME = "value" })");
    } else if (!text) {
      section.errors().report(place_of(node), path, "must be a string without NUL; quote the value, and a name that has dots");
    } else {
      variables.emplace(name.str(), *text);
    }
  }
  return variables;
}

ReadinessSpec::ReadinessSpec() { schema::keys_of(*this).set_defaults(); }
ApplicationSpec::ApplicationSpec() { schema::keys_of(*this).set_defaults(); }

schema::Keys schema::keys_of(ReadinessSpec& spec) {
  Keys keys{"readiness", "`ready` of an [[application]]: a replica is ready when all given conditions hold"};
  keys.add("output", &spec.output, any_text(), "", "it has printed a line that contains this text");
  keys.add("port", &spec.port, flag(), "false", "it listens on the application's `port`");
  keys.add("request", &spec.request, one_of(client_api_names), "", "it has sent a request of this API, such as Fetch, or any");
  add_command_key(keys, "command", spec.command, "this command has succeeded; it is retried every 500 ms");
  keys.add("timeout", &spec.timeout, duration(1ms, 24h), "2m",
           "time limit for becoming ready, at the start and after the heal");
  return keys;
}

std::string SteadySpec::text() const {
  if (activity == "stub-requests") return "requests to stubs";
  if (name.empty()) return activity == "file-writes" ? "writes to files" : activity;
  if (activity == "file-writes") return "writes to files named " + name;
  return fmt::format("{} {} {}", activity, activity == "writes" ? "to" : "of", name);
}

schema::Keys schema::keys_of(SteadySpec& spec) {
  Keys keys{"steady", "An element of `steady` in an [[application]]. `squall test` learns them from a run without faults"};
  keys.add("activity", &spec.activity,
           words({"writes", "reads", "commits", "transactions", "file-writes", "stub-requests", "output"}), "",
           "required: writes, reads, commits, transactions, file-writes (in virtual time), stub-requests or output (on stdout)")
      .required(R"(an activity such as "writes")");
  keys.add("name", &spec.name, any_text(), "", R"(the topic, or a file's name without its folder, such as "*.csv")");
  keys.add("partitions", "", "each of these partitions must resume (default: any one)")
      .reads([&](Section& in, KeyName key) { read_steady_partitions(in, key, spec); })
      .writes([&](Table& out, KeyName key) {
        if (!spec.partitions.empty()) out.numbers(key, spec.partitions);
      });
  keys.add("each_replica", &spec.each_replica, flag(), "false", "each replica must resume, and not only one");
  keys.validate = [&](Section& in) { validate_steady(in, spec); };
  return keys;
}

schema::Keys schema::keys_of(ApplicationSpec& spec) {
  Keys keys{"application", "[[application]]: an unmodified program that runs as a client node", &spec.place};
  keys.add("name", &spec.name, any_text(), "", "required: used in selectors and reports, and as a host name")
      .required(R"(a name such as "billing")");
  add_command_key(keys, "command", spec.command,
                  "the program and its arguments, run without a shell; required without `image`");
  add_image_keys(keys, spec);
  keys.add("replicas", &spec.replicas, count(0, application_replicas_max), "1", "number of copies at the start");
  keys.add("env", "", R"(additional environment variables, such as { BROKERS = "${BOOTSTRAP_SERVERS}" })")
      .reads([&](Section& in, KeyName key) { spec.env = parse_variables(in, key); })
      .writes([&](Table& out, KeyName key) { write_variables(out, key, spec.env); });
  keys.add("directory", &spec.directory, any_text(), ".",
           "working directory, relative to the scenario file, or with `image` to the image's own");
  keys.add("user", &spec.user, any_text(), "",
           "the Unix user to run as, if Squall runs as root; with `image`, a user of the image");
  keys.add("port", &spec.port, count(1, 65'535), "", "its TCP port. It gets PORT, and the others get NAME_HOST and NAME_PORT");
  add_command_key(keys, "setup", spec.setup, "a command that runs once, before the first replica starts");
  add_command_key(keys, "check", spec.check,
                  "a command that runs after the applications have stopped; its failure fails the run");
  keys.add("command_timeout", &spec.command_timeout, duration(1ms, 24h), "5m", "time limit of `setup` and `check`");
  keys.add("after", "", R"(applications that must be ready before its first start, such as ["db"])")
      .reads([&](Section& in, KeyName key) {
        spec.after = parse_argument_list(in, key, R"(must list applications, such as ["db"])");
      })
      .writes([&](Table& out, KeyName key) { write_list(out, key, spec.after); });
  keys.add("share_groups", "", "share groups that get share.auto.offset.reset=earliest before it starts")
      .reads([&](Section& in, KeyName key) {
        spec.share_groups = parse_argument_list(in, key, R"(must list groups, such as ["jobs"])");
      })
      .writes([&](Table& out, KeyName key) { write_list(out, key, spec.share_groups); });
  keys.add("ready", "", R"(readiness conditions, such as { output = "started" } (default: its `port`, or its first request))")
      .reads([&](Section& in, KeyName key) {
        if (const toml::table* table = in.table(key)) keys_of(spec.ready).read(Section{*table, in.path_of(key), in.errors()});
      })
      .writes([&](Table& out, KeyName key) { write_unless_empty(out, key, keys_of(spec.ready)); });
  add_liveness_key(keys, spec.liveness, R"(a liveness probe, such as { http = "/health" } (default: none))");
  keys.add("runs", &spec.runs, words({"either", "until-stopped", "to-completion"}), "either",
           "until-stopped (it must keep running), to-completion (it must exit with code 0) or either");
  keys.add("completion_timeout", &spec.completion_timeout, duration(1ms, 24h), "10m", "time to complete after the heal");
  add_progress_keys(keys, spec);
  keys.add("service", "",
           "it keeps running during `check` (default: true if it does not use Kafka, and has a port or is named in `after`)")
      .reads([&](Section& in, KeyName key) { spec.service = in.flag(key); })
      .writes([&](Table& out, KeyName key) {
        if (spec.service) out.flag(key, *spec.service);
      });
  keys.add("restart", &spec.restart, words({"on-failure", "always", "never"}), "on-failure",
           "the restart policy: on-failure, always or never");
  keys.add("restart_delay", &spec.restart_delay, duration(1ms, 1h), "1s",
           "delay before a restart; it doubles after each exit, up to 16 s, until the program runs for 30 s");
  keys.add("stop_signal", &spec.stop_signal, words({"SIGTERM", "SIGINT", "SIGQUIT", "SIGHUP"}), "SIGTERM",
           "the signal for a graceful stop: SIGTERM, SIGINT, SIGQUIT or SIGHUP");
  keys.add("stop_timeout", &spec.stop_timeout, duration(1ms, 1h), "30s", "time from that signal to SIGKILL");
  keys.add("memory", &spec.memory, bytes(1 << 20, std::int64_t{1} << 44), "",
           "the memory limit of each replica, as of a container. A replica that exceeds it gets SIGKILL (default: none)");
  keys.validate = [&](Section& in) { validate_application(in, spec); };
  return keys;
}

}  // namespace squall::scenarios
