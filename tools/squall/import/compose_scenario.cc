// Writes the services of a compose file as the applications of a scenario.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>

#include <algorithm>

#include "sim/scenario/language/limits.h"
#include "tools/squall/import/compose.h"
#include "tools/squall/import/compose_addresses.h"
#include "tools/squall/import/local_programs.h"

namespace squall::imports {
namespace {

using enum NoteKind;
using tools::toml_comment;
using tools::toml_text;

constexpr std::size_t applications_max = scenarios::limits::applications;

std::string assignment_text(const std::string& name, const std::string& value) {
  return fmt::format("{} = {}", RE2::FullMatch(name, R"([\w-]+)") ? name : toml_text(name), toml_text(value));
}

std::string inline_table_line(std::string_view key, const Variables& values) {
  std::vector<std::string> assignments;
  for (const auto& [name, value] : values) assignments.push_back(assignment_text(name, value));
  return values.empty() ? "" : fmt::format("{} = {{ {} }}\n", key, fmt::join(assignments, ", "));
}

class ApplicationWriter {
 public:
  ApplicationWriter(std::vector<ComposeService> services, std::filesystem::path out, Imported& result)
      : services_{std::move(services)}, out_{std::move(out)}, result_{result} {}

  std::string write() {
    for (ComposeService& service : services_) addresses_.rewrite(service);
    note_replaced_services();
    std::map<std::string, LocalProgram> programs;
    for (const ComposeService& service : services_) {
      if (service.role != ServiceRole::application) continue;
      LocalProgram program = find_local_program(service);
      if (is_kept(service, program)) programs.emplace(service.name, std::move(program));
    }
    const Yaml& first = services_.front().source;
    const auto inactive = std::ranges::find(services_, ServiceRole::in_profile, &ComposeService::role);
    if (programs.empty() && inactive != services_.end())
      inactive->source["profiles"].fail("no active service uses Kafka; list the profiles to use as COMPOSE_PROFILES in .env");
    if (programs.empty())
      first.fail(
          "besides Kafka, no service has a `build` or connects to it; add the file with your services, or use `squall test -- "
          "COMMAND`");
    if (programs.size() > applications_max) fail_at_limit(programs);
    std::string text;
    for (const ComposeService& service : services_) {
      if (!programs.contains(service.name)) continue;
      if (text.empty())
        result_.note(assumed, service.source,
                     "a service that fails is restarted, also without a `restart` policy; --forbid exited_with_error fails the "
                     "test instead. Its files last only for one run");
      text += table_of(service, programs);
    }
    return text;
  }

 private:
  void note_replaced_services() {
    using enum ServiceRole;
    for (const auto& [role, text] : {std::pair{schema_registry, "Squall's schema registry replaces {}"},
                                     {tool, "dashboards and exporters: {}"},
                                     {in_profile, "services of inactive profiles (COMPOSE_PROFILES in .env): {}"}}) {
      std::vector<std::string> names;
      for (const ComposeService& service : services_) {
        if (service.role == role) names.push_back(service.name);
      }
      if (!names.empty())
        result_.note(role == schema_registry ? assumed : ignored,
                     std::ranges::find(services_, role, &ComposeService::role)->source,
                     fmt::format(fmt::runtime(text), tools::short_list(names)));
    }
  }

  [[noreturn]] void fail_at_limit(const std::map<std::string, LocalProgram>& programs) const {
    std::map<std::string, std::size_t> by_profile;
    std::vector<const ComposeService*> kept;
    for (const ComposeService& service : services_) {
      if (!programs.contains(service.name)) continue;
      kept.push_back(&service);
      const Yaml profiles = service.source["profiles"];
      if (profiles.items().size() == 1) ++by_profile[profiles.items().front().text()];
    }
    std::string remedy = fmt::format("add `profiles: [unused]` to {} or more of them in a second file, and import both",
                                     programs.size() - applications_max);
    for (const auto& [profile, count] : by_profile) {
      if (programs.size() - count > applications_max) continue;
      remedy = fmt::format("remove {} from COMPOSE_PROFILES in .env, which leaves {}, or {}", profile, programs.size() - count,
                           remedy);
      break;
    }
    kept.at(applications_max)
        ->source.fail(fmt::format("{} services would run, but the limit is {}; {}", programs.size(), applications_max, remedy));
  }

  [[nodiscard]] bool is_under_test(const ComposeService& service) const {
    const auto is_awaited_broker = [&](const ComposeService& one) {
      return one.role == ServiceRole::broker && std::ranges::count(service.depends_on, one.name) > 0;
    };
    return service.is_built || service.saved_image || addresses_.uses_kafka(service) ||
           std::ranges::any_of(services_, is_awaited_broker);
  }

  [[nodiscard]] bool is_needed(const ComposeService& service) const {
    return std::ranges::any_of(services_, [&](const ComposeService& other) {
      const auto names_it = [&](const auto& variable) { return variable.second.contains(application_name(service.name)); };
      return other.role == ServiceRole::application && is_under_test(other) &&
             (std::ranges::count(other.depends_on, service.name) > 0 || std::ranges::any_of(other.env, names_it));
    });
  }

  bool is_kept(const ComposeService& service, const LocalProgram& program) {
    const bool has_local_files = !service.files.copies.empty() && program.replaced_image.empty();
    if (program.obstacle.empty() && (is_under_test(service) || is_needed(service) || has_local_files)) {
      if (!program.replaced_image.empty())
        result_.note(assumed, service.source,
                     fmt::format("{} runs this machine's {} in place of its image", service.name, program.replaced_image));
      if (!program.unplaced_volumes.empty())
        result_.note(question, service.source["volumes"],
                     fmt::format("Does {} write to {}? Without its saved image, that is a path of this machine; give it "
                                 "${{SQUALL_SHARED}} instead.",
                                 service.name, fmt::join(program.unplaced_volumes, ", ")));
      if (!program.dropped.empty())
        result_.note(
            ignored, service.source,
            fmt::format("{} of {}, which only its saved image would use", fmt::join(program.dropped, ", "), service.name));
      return true;
    }
    if (is_under_test(service)) {
      result_.note(required, service.source,
                   fmt::format("Set `command` of {}, import its saved image, or remove that application: {}.",
                               application_name(service.name), program.obstacle));
      return true;
    }
    if (is_needed(service) && !program.replaced_image.empty()) {
      result_.note(
          required, service.source,
          fmt::format("Install {} and import again, or import the saved image of {}.", program.replaced_image, service.name));
      return false;
    }
    if (is_needed(service)) {
      result_.note(question, service.source,
                   fmt::format("Is {} needed? It is left out, because {}. Import its saved image, or add it as an "
                               "[[application]] or a [[stub]].",
                               service.name, program.obstacle));
    } else {
      result_.note(ignored, service.source, fmt::format("the service {}, which no client of Kafka names", service.name));
    }
    return false;
  }

  [[nodiscard]] std::string order_lines(const ComposeService& service,
                                        const std::map<std::string, LocalProgram>& programs) const {
    std::vector<std::string> after;
    for (const std::string& name : service.depends_on) {
      if (programs.contains(name)) after.push_back(application_name(name));
    }
    std::string text = after.empty() ? "" : fmt::format("after = {}\n", toml_list(after));
    if (service.replicas != 1) text += fmt::format("replicas = {}\n", service.replicas);
    if (service.must_complete) return text + "runs = \"to-completion\"\n";
    return service.always_restarts ? text + "restart = \"always\"\n" : text;
  }

  std::string readiness_line(const ComposeService& service, const LocalProgram& program) {
    if (!program.ready_output.empty()) return fmt::format("ready = {{ output = {} }}\n", toml_text(program.ready_output));
    if (service.must_complete)
      result_.note(assumed, service.source,
                   fmt::format("{} completes within 15 s, after which the services that wait for it start", service.name));
    if (service.health_command.empty() || !program.replaced_image.empty()) return "";
    if (service.saved_image || can_run_here(service.health_command, program.directory))
      return fmt::format("ready = {{ command = {} }}\n", toml_list(with_shell_variables(service.health_command)));
    result_.note(ignored, service.source["healthcheck"],
                 fmt::format("the health check of {}, whose program is not on this machine", service.name));
    return "";
  }

  std::string stop_lines(const ComposeService& service, const LocalProgram& program) {
    constexpr std::int64_t hour_ms = 3'600'000;
    std::string signal = service.stop_signal.empty() ? program.stop_signal : service.stop_signal;
    if (!signal.empty() && !signal.starts_with("SIG")) signal = "SIG" + signal;
    const bool is_known = RE2::FullMatch(signal, "SIG(TERM|INT|QUIT|HUP)");
    if (!signal.empty() && !is_known)
      result_.note(ignored, service.source["stop_signal"], fmt::format("the stop signal of {}; it gets SIGTERM", service.name));
    const std::int64_t timeout = std::clamp<std::int64_t>(service.stop_timeout_ms, 1, hour_ms);
    return (is_known ? fmt::format("stop_signal = \"{}\"\n", signal) : "") +
           (timeout % 1000 == 0 ? fmt::format("stop_timeout = \"{}s\"\n", timeout / 1000)
                                : fmt::format("stop_timeout = \"{}ms\"\n", timeout));
  }

  void note_placeholders(const ComposeService& service, const Variables& env) {
    const auto is_masked = [](const std::string& text) { return text.contains(placeholder_prefix); };
    std::vector<std::string> places;
    if (std::ranges::any_of(service.command, is_masked) || std::ranges::any_of(service.health_command, is_masked))
      places.emplace_back("its commands");
    for (const auto& [name, value] : env) {
      if (is_masked(value)) places.push_back(name);
    }
    if (!places.empty())
      result_.note(assumed, service.source,
                   fmt::format("placeholders replace the secrets of {}, in {}", service.name, tools::short_list(places)));
  }

  std::string image_lines(const ComposeService& service, const LocalProgram& program) {
    std::string text = fmt::format("image = {}\n",
                                   toml_text(path_from(out_, service.saved_image->saved.file) + service.saved_image->selector));
    if (!program.command.empty()) text += fmt::format("command = {}\n", toml_list(program.command));
    if (!service.files.working_directory.empty())
      text += fmt::format("directory = {}\n", toml_text(service.files.working_directory.string()));
    return text + inline_table_line("mounts", mounts_of(service, services_, out_, result_));
  }

  [[nodiscard]] std::string local_lines(const ComposeService& service, const LocalProgram& program) const {
    return fmt::format(
        "{}command = {}\ndirectory = {}\n",
        program.obstacle.empty() ? "" : toml_comment("To do: set the command, because " + program.obstacle + "."),
        toml_list(program.command.empty() ? std::vector<std::string>{"./" + service.name} : program.command),
        toml_text(program.directory == "/" ? "/" : path_from(out_, program.directory)));
  }

  std::string table_of(const ComposeService& service, const std::map<std::string, LocalProgram>& programs) {
    const LocalProgram& program = programs.at(service.name);
    result_.note_other_keys(
        service.source, "the service " + service.name,
        fmt::format(" image build command entrypoint working_dir environment env_file volumes ports expose hostname "
                    "container_name networks depends_on links healthcheck restart stop_signal stop_grace_period scale deploy "
                    "mem_limit profiles {}",
                    service.saved_image ? "user " : ""));
    std::string text = fmt::format("\n[[application]]\nname = {}\n", toml_text(application_name(service.name)));
    text += service.saved_image ? image_lines(service, program) : local_lines(service, program);
    text += inline_table_line("hosts", addresses_.aliases(service, program.replaced_image.empty()));
    if (!program.setup.empty()) text += fmt::format("setup = {}\n", toml_list(program.setup));
    if (!program.user.empty()) text += fmt::format("user = {}\n", toml_text(program.user));
    std::int64_t port = addresses_.used_port(service);
    if (port == 0) port = program.port > 0 || service.ports.empty() ? program.port : service.ports.front();
    if (port > 0) text += fmt::format("port = {}\n", port);
    if (port > 0 && service.source["ports"] && (service.is_built || addresses_.uses_kafka(service)))
      result_.note(
          question, service.source["ports"],
          fmt::format("Does {0} take HTTP requests? Send them with --http-request 'POST http://{0}/PATH' --http-body JSON.",
                      application_name(service.name)));
    if (service.memory > 0) text += fmt::format("memory = \"{}\"\n", size_text(service.memory));
    text += order_lines(service, programs) + readiness_line(service, program) + stop_lines(service, program);
    std::vector<std::string> moved;
    for (const auto& [name, value] : program.env) {
      if (program.replaced_image.empty() && service.env.contains(name)) moved.push_back(name);
    }
    if (!moved.empty())
      result_.note(
          assumed, service.source,
          fmt::format("local paths replace those of the container of {}, in {}", service.name, tools::short_list(moved)));
    Variables env = program.env;
    if (program.replaced_image.empty()) env.insert(service.env.begin(), service.env.end());
    note_placeholders(service, env);
    if (!env.empty()) text += "[application.env]\n";
    for (const auto& [name, value] : env) text += assignment_text(name, value) + '\n';
    return text;
  }

  std::vector<ComposeService> services_;
  std::filesystem::path out_;
  Imported& result_;
  AddressMap addresses_{services_};
};

}  // namespace

void write_compose_scenario(std::vector<ComposeService> services, const std::filesystem::path& out, Imported& result) {
  const Yaml source = services.front().source;
  std::string text =
      "# Written by `squall import` from a compose file. Run it with `squall test`.\ntitle = \"The services of a compose "
      "file\"\n";
  text += compose_cluster_text(services, result);
  text +=
      ApplicationWriter{std::move(services), std::filesystem::weakly_canonical(std::filesystem::absolute(out)), result}.write();
  result.has_applications = true;
  result.files.push_back({"compose.toml", std::move(text), source});
}

}  // namespace squall::imports
