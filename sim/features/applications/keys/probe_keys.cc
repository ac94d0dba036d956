#include "sim/features/applications/keys/probe_keys.h"

#include <algorithm>

#include "sim/features/applications/keys/applications_keys.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace {

void validate_probe(Section& in, const ProbeSpec& spec) {
  const auto is_visible = [](char one) { return one > ' ' && one <= '~'; };
  if (in.has("http") && (!spec.http.starts_with('/') || !std::ranges::all_of(spec.http, is_visible)))
    in.fail("http", R"(must be a path without spaces, such as "/health")");
  if (!spec.command.empty() && (in.has("http") || in.has("port")))
    in.fail("command", "cannot be combined with `http` or `port`; a probe does one thing");
}

}  // namespace

ProbeSpec::ProbeSpec() { schema::keys_of(*this).set_defaults(); }

schema::Keys schema::keys_of(ProbeSpec& spec) {
  Keys keys{"liveness",
            "`liveness` of an [[application]] or of [kubernetes]: a probe that restarts a process. By default it opens a TCP "
            "connection"};
  keys.add("command", "", "only for applications: this command must exit with code 0")
      .reads([&](Section& in, KeyName key) { spec.command = parse_command_words(in, key); })
      .writes([&](Table& out, KeyName key) { write_list(out, key, spec.command); });
  keys.add("http", &spec.http, any_text(), "", "only for applications: a GET of this path must have a status from 200 to 399");
  keys.add("port", &spec.port, count(1, 65'535), "", "only for applications: the port (default: the application's)");
  keys.add("initial_delay", &spec.initial_delay, duration({}, 1h), "0s", "time from the start to the first probe");
  keys.add("period", &spec.period, duration(100ms, 1h), "10s", "time between probes");
  keys.add("timeout", &spec.timeout, duration(1ms, 1h), "1s", "time limit of a command or an HTTP request");
  keys.add("failures", &spec.failures, count(1, 1'000), "3", "failures in a row after which the process is stopped");
  keys.add("startup", &spec.startup, duration({}, 24h), "0s",
           "as a startup probe: until the first success, failures do not count for this long after the start");
  keys.validate = [&](Section& in) { validate_probe(in, spec); };
  return keys;
}

void schema::add_liveness_key(Keys& keys, std::optional<ProbeSpec>& probe, std::string_view help) {
  keys.add("liveness", "", help)
      .reads([&probe](Section& in, KeyName key) {
        if (const toml::table* table = in.table(key))
          keys_of(probe.emplace()).read(Section{*table, in.path_of(key), in.errors()});
      })
      .writes([&probe](Table& out, KeyName key) {
        if (probe) out.table(key, keys_of(*probe).write());
      });
}

}  // namespace squall::scenarios
