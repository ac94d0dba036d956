// Reads the services of compose files, and decides what each one is.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>

#include <algorithm>
#include <cctype>

#include "core/base/config_text.h"
#include "tools/squall/host/library.h"
#include "tools/squall/import/compose.h"

namespace squall::imports {
namespace {

using enum NoteKind;

constexpr std::size_t services_max = 500;

// A list of NAME=VALUE or of names, as a mapping. Other nodes stay.
Yaml as_mapping(const Yaml& node) {
  if (node.kind() != Yaml::Kind::list) return node;
  std::map<std::string, Yaml> members;
  for (const Yaml& item : node.items()) {
    Yaml::Data value = item.data();
    const std::size_t equals = item.text().find('=');
    value.text = equals == std::string::npos ? "" : item.text().substr(equals + 1);
    value.kind = equals == std::string::npos ? Yaml::Kind::null : Yaml::Kind::scalar;
    members.insert_or_assign(item.text().substr(0, equals), Yaml{std::move(value)});
  }
  const Yaml::Data& list = node.data();
  return Yaml{{.kind = Yaml::Kind::map,
               .file = list.file,
               .line = list.line,
               .column = list.column,
               .members = {members.begin(), members.end()}}};
}

// NOLINTNEXTLINE(misc-no-recursion): `depth` limits it
Yaml overridden(const Yaml& base, const Yaml& later, std::string_view key, int depth) {
  constexpr int depth_max = 6;
  const bool may_be_list = depth == 3 && (key == "environment" || key == "depends_on");
  const Yaml first = may_be_list ? as_mapping(base) : base;
  Yaml second = may_be_list ? as_mapping(later) : later;
  if (first.kind() != second.kind() || depth > depth_max) return second ? second : first;
  Yaml::Data data = first.data();
  if (data.kind == Yaml::Kind::list && (key == "ports" || key == "expose" || key == "volumes" || key == "env_file")) {
    data.items.insert(data.items.end(), second.items().begin(), second.items().end());
  } else if (data.kind == Yaml::Kind::map) {
    std::map<std::string, Yaml> members{data.members.begin(), data.members.end()};
    for (const auto& [name, value] : second.members())
      members.insert_or_assign(name, overridden(first[name], value, name, depth + 1));
    data.members.assign(members.begin(), members.end());
  } else {
    return second;
  }
  return Yaml{std::move(data)};
}

ServiceRole role_of(const ComposeService& service) {
  using enum ServiceRole;
  static const RE2 tool_image{
      "kafka-?ui|kafdrop|akhq|kowl|redpandadata/"
      "console|conduktor|control-center|kafka-?manager|cmak|kouncil|(kafka|lag|node|jmx|redis|postgres|mongodb|mysqld)[-_]"
      "exporter|prometheus|grafana|jaeger|"
      "zipkin|"
      "kibana|adminer|pgadmin|mongo-express|redisinsight|redis-commander|cadvisor|zoonavigator|topics-ui|registry-ui|connect-"
      "ui"};
  static const RE2 broker_image{
      R"((^|/)(cp-|cp-enterprise-|docker-)?(kafka(-native|-kraft|-docker)?|redpanda)$|cp-server$|confluent-local$)"};
  static const RE2 setup_command{R"(kafka-topics|rpk .*topic create)"};
  static const RE2 client_command{
      R"(kafka-console|kafka-producer|kafka-consumer|connect-(distributed|standalone)|mirror-maker|kafka-configs|kafka-acls)"};
  const auto find_variable = [&](std::string_view suffix) {
    return std::ranges::find_if(
        service.env, [&](const auto& one) { return one.first.starts_with("KAFKA_") && one.first.ends_with(suffix); });
  };
  const std::string line = fmt::to_string(fmt::join(service.command, " "));
  const auto roles = find_variable("PROCESS_ROLES");
  if (roles != service.env.end()) return roles->second.contains("broker") ? broker : controller;
  if (service.image.contains("zookeeper") || line.contains("zookeeper-server-start")) return controller;
  if (find_variable("ADVERTISED_LISTENERS") != service.env.end() ||
      find_variable("ADVERTISED_HOST_NAME") != service.env.end() || line.contains("kafka-server-start"))
    return broker;
  const bool is_kafka_image = RE2::PartialMatch(service.image, broker_image);
  if (!service.is_built && RE2::PartialMatch(line, setup_command)) return topic_setup;
  if (is_kafka_image) {
    const bool has_own_command = !service.command.empty() && !service.image.contains("redpanda") &&
                                 find_variable("ZOOKEEPER_CONNECT") == service.env.end();
    return has_own_command || RE2::PartialMatch(line, client_command) ? application : broker;
  }
  if (!service.is_built && RE2::PartialMatch(service.image, tool_image)) return tool;
  return service.image.ends_with("schema-registry") || service.image.ends_with("karapace") ? schema_registry : application;
}

class ComposeReader {
 public:
  ComposeReader(const Yaml& document, SavedImages& saved, Imported& result)
      : result_{result},
        saved_{saved},
        folder_{std::filesystem::absolute(*document.data().file).parent_path()},
        expand_{read_env_file(folder_ / ".env"), secrets_},
        project_{project_name(document)} {}

  ComposeService read(const std::string& name, const Yaml& source) {
    if (source["extends"]) source["extends"].fail("`extends` is not supported; import the output of `docker compose config`");
    ComposeService service = read_keys(name, source, std::nullopt);
    inline_topic_script(service);
    service.role = role_of(service);
    if (!source["profiles"].items().empty() && !is_profile_active(source["profiles"])) service.role = ServiceRole::in_profile;
    if (service.role != ServiceRole::application) return service;
    std::optional<ServiceImage> image = saved_.take(image_names(name, source), source);
    return image ? read_keys(name, source, std::move(image)) : service;
  }

  void add_notes(const Yaml& document) {
    const std::set<std::string>& unset = expand_.unset();
    if (!unset.empty())
      result_.note(
          assumed, document,
          "these variables are empty, because .env does not set them: " + tools::short_list({unset.begin(), unset.end()}));
  }

 private:
  // A job may have its `kafka-topics` commands in a mounted file.
  void inline_topic_script(ComposeService& service) {
    constexpr std::size_t bytes_max = std::size_t{64} << 10U;
    std::string script;
    const std::string line = fmt::to_string(fmt::join(service.command, " "));
    if (service.is_built || !RE2::FullMatch(line, R"((?:(?:\S*/)?(?:ba)?sh\s+(?:-c\s+)?)*(\S+\.sh)\s*)", &script)) return;
    const std::filesystem::path local = service.files.local_path(script);
    const std::string text = local.empty() ? "" : tools::read_input_file(local.string(), bytes_max).value_or("");
    std::string code = text;
    RE2::GlobalReplace(&code, R"((?m)(^|\s)#.*)", "");
    const bool starts_a_program =
        RE2::PartialMatch(code, R"(kafka-server-start|redpanda start|/run\b|\bexec\s|\b(python3?|java|node)\s)") ||
        !RE2::PartialMatch(service.image, "kafka|redpanda|confluent");
    if (!starts_a_program && RE2::PartialMatch(code, "(?s)kafka-topics.*--create|rpk .*topic create"))
      service.command = secrets_.command({"sh", "-c", text});
  }

  std::string project_name(const Yaml& document) {
    const auto chosen = expand_.values().find("COMPOSE_PROJECT_NAME");
    std::string name = chosen != expand_.values().end() ? chosen->second : expand_(document["name"]);
    if (name.empty()) name = (folder_ / ".").lexically_normal().parent_path().filename();
    std::ranges::transform(name, name.begin(), [](unsigned char one) { return static_cast<char>(std::tolower(one)); });
    RE2::GlobalReplace(&name, "^[^a-z0-9]+|[^a-z0-9_-]", "");
    return name;
  }

  // An OCI layout may have only a tag, and is then named after its file.
  std::vector<std::string> image_names(const std::string& name, const Yaml& source) {
    const std::string image = expand_(source["image"]);
    if (image.empty()) return {project_ + '-' + name, project_ + '_' + name, name};
    const std::string whole = images::normal_image_name(image);
    return {whole, whole.substr(whole.rfind('/') + 1)};
  }

  ComposeService read_keys(const std::string& name, const Yaml& source, std::optional<ServiceImage> image) {
    ComposeService service{.name = name, .source = source, .saved_image = std::move(image), .context = folder_};
    service.image = expand_(source["image"]);
    RE2::Replace(&service.image, "(:[^/]*|@.*)$", "");
    read_program(service);
    read_environment(service);
    read_volumes(service);
    read_addresses(service);
    read_lifecycle(service);
    return service;
  }

  [[nodiscard]] bool is_profile_active(const Yaml& profiles) const {
    const auto found = expand_.values().find("COMPOSE_PROFILES");
    const std::vector<std::string> active = config_text::parse_list(found == expand_.values().end() ? "" : found->second);
    return std::ranges::any_of(profiles.items(), [&](const Yaml& one) { return std::ranges::count(active, one.text()) > 0; });
  }

  // Compose accepts the spellings of YAML 1.1.
  bool is_flag(const Yaml& node, bool wanted) {
    return RE2::FullMatch(expand_(node), wanted ? "(?i)true|yes|y|on" : "(?i)false|no|n|off");
  }

  std::vector<std::string> words_of(const Yaml& node) {
    if (node.kind() != Yaml::Kind::list) return split_words(expand_(node));
    std::vector<std::string> words;
    for (const Yaml& item : node.items()) words.push_back(expand_(item));
    return words;
  }

  Dockerfile read_build(const Yaml& build, ComposeService& service) {
    const bool is_short = build.kind() == Yaml::Kind::scalar;
    service.is_built = true;
    service.context = (folder_ / expand_(is_short ? build : build["context"])).lexically_normal();
    const std::filesystem::path file =
        service.context / (!is_short && build["dockerfile"] ? expand_(build["dockerfile"]) : "Dockerfile");
    if (std::error_code ignored; !std::filesystem::is_regular_file(file, ignored)) return {};
    return read_dockerfile(file, service.context, is_short ? "" : expand_(build["target"]), secrets_);
  }

  void read_program(ComposeService& service) {
    const Yaml& source = service.source;
    Dockerfile built = source["build"] ? read_build(source["build"], service) : Dockerfile{};
    if (service.saved_image) {
      built = {.files = {.working_directory = ""}};
      if (source["command"]) built.entrypoint = service.saved_image->saved.entrypoint;
      service.user = expand_(source["user"]);
    }
    if (source["entrypoint"]) {
      built.entrypoint = words_of(source["entrypoint"]);
      built.command.clear();
    }
    if (source["command"]) built.command = words_of(source["command"]);
    built.entrypoint.insert(built.entrypoint.end(), built.command.begin(), built.command.end());
    service.command = secrets_.command(std::move(built.entrypoint));
    service.files = std::move(built.files);
    if (source["working_dir"]) service.files.working_directory = expand_(source["working_dir"]);
    for (const auto& [name, value] : built.env) {
      if (RE2::FullMatch(name, "(LD_LIBRARY_|GO)?PATH|.*HOME")) continue;  // these describe the image's own file system
      std::string known = value;
      RE2::GlobalReplace(&known, fmt::format(R"(:\$(\{{{0}\}}|{0}\b)|\$(\{{{0}\}}|{0}):)", RE2::QuoteMeta(name)),
                         "");  // a list that it extends
      if (known.contains('$')) {
        result_.note(ignored, source["build"],
                     fmt::format("the variable {} in the Dockerfile of {}, which needs its base image", name, service.name));
      } else {
        service.env[name] = secrets_.variable(name, known);
      }
    }
    // A worker often shares the Dockerfile of a server, and does not listen.
    const std::string line = fmt::to_string(fmt::join(service.command, " "));
    for (const std::string& port : built.ports) {
      if (!(source["command"] || source["entrypoint"]) || line.contains(port.substr(0, port.find('/')))) {
        add_port(port, service);
      } else if (!source["ports"] && !source["expose"]) {
        result_.note(assumed, source,
                     fmt::format("{} has its own command, so it does not listen on the port of its Dockerfile", service.name));
      }
    }
  }

  void read_environment(ComposeService& service) {
    const Yaml files = service.source["env_file"];
    for (const Yaml& file : files.kind() == Yaml::Kind::scalar ? std::vector{files} : files.items()) {
      const std::string name = expand_(file.kind() == Yaml::Kind::map ? file["path"] : file);
      const bool is_optional = file.kind() == Yaml::Kind::map && is_flag(file["required"], false);
      if (std::error_code missing; !is_optional && !std::filesystem::exists(folder_ / name, missing))
        result_.note(required, file,
                     fmt::format("Create the env_file {} and import again, or add its variables by hand.", name));
      for (const auto& [key, value] : read_env_file(folder_ / name)) {
        expand_.count(key.size() + value.size(), file);
        service.env[key] = secrets_.variable(key, value);
      }
    }
    const Yaml environment = as_mapping(service.source["environment"]);
    for (const auto& [name, value] : environment.members()) {
      if (value) {
        service.env[name] = secrets_.variable(name, expand_(value));
      } else if (expand_.values().contains(name)) {
        expand_.count(expand_.values().at(name).size(), environment);
        service.env[name] = secrets_.variable(name, expand_.values().at(name));
      }
    }
  }

  void read_volumes(ComposeService& service) {
    for (const Yaml& volume : service.source["volumes"].items()) {
      std::string from;
      std::string to;
      if (volume.kind() == Yaml::Kind::map) {
        from = expand_(volume["source"]);
        to = expand_(volume["target"]);
        if (volume["type"].text() == "bind" && !RE2::PartialMatch(from, "^[./~]")) from.insert(0, "./");
      } else if (!RE2::PartialMatch(expand_(volume), "^([^:]+):([^:]+)", &from, &to)) {
        to = expand_(volume);
      }
      // The output of `docker compose config` has absolute paths.
      if (const std::string project = (folder_ / "").lexically_normal(); (from + '/').starts_with(project) && project != "/")
        from = "./" + from.substr(std::min(from.size(), project.size()));
      ComposeVolume& added = service.volumes.emplace_back(ComposeVolume{volume, from, to});
      if (!from.starts_with('.')) continue;
      added.local = (folder_ / from).lexically_normal();
      service.files.copies.emplace_back(to, added.local);
    }
  }

  // Such as "127.0.0.1:8080:80/tcp". A range counts as its first port.
  static void add_port(const std::string& text, ComposeService& service) {
    std::string outer;
    std::int64_t inner = 0;
    if (!RE2::FullMatch(text, R"((?:(?:.*:)?([0-9]{0,5})(?:-[0-9]+)?:)?([0-9]{1,5})(?:-[0-9]+)?(?:/tcp)?)", &outer, &inner) ||
        inner == 0 || inner > UINT16_MAX)
      return;
    if (std::ranges::count(service.ports, inner) == 0) service.ports.push_back(inner);
    if (const auto number = config_text::parse_integer(outer)) service.published[*number] = inner;
  }

  void read_addresses(ComposeService& service) {
    const Yaml& source = service.source;
    for (const std::string_view key : {"ports", "expose"}) {
      const Yaml ports = source[key];
      for (const Yaml& port : ports.items())
        add_port(port.kind() == Yaml::Kind::map ? expand_(port["published"]) + ":" + expand_(port["target"]) : expand_(port),
                 service);
    }
    service.host_names = {expand_(source["hostname"]), expand_(source["container_name"])};
    const Yaml networks = as_mapping(source["networks"]);
    for (const auto& [name, network] : networks.members()) {
      const Yaml aliases = network["aliases"];
      for (const Yaml& alias : aliases.items()) service.host_names.insert(expand_(alias));
    }
    service.host_names.erase("");
  }

  void read_lifecycle(ComposeService& service) {
    const Yaml& source = service.source;
    const Yaml dependencies = as_mapping(source["depends_on"]);
    for (const auto& [name, how] : dependencies.members()) service.depends_on.push_back(name);
    const Yaml links = source["links"];
    for (const Yaml& link : links.items()) {
      const std::string text = expand_(link);
      const std::string name = text.substr(0, text.find(':'));
      if (name != text) service.link_aliases.emplace(text.substr(name.size() + 1), name);
      if (std::ranges::count(service.depends_on, name) == 0) service.depends_on.push_back(name);
    }
    const Yaml test = source["healthcheck"]["test"];
    std::vector<std::string> words =
        test.kind() == Yaml::Kind::scalar ? std::vector<std::string>{"CMD-SHELL", expand_(test)} : words_of(test);
    if (!test && service.saved_image) words = service.saved_image->saved.health_test;
    if (words.size() > 1 && !is_flag(source["healthcheck"]["disable"], true)) {
      const bool is_shell = words.front() == "CMD-SHELL";
      words.erase(words.begin());
      service.health_command =
          secrets_.command(is_shell ? std::vector<std::string>{"sh", "-c", fmt::to_string(fmt::join(words, " "))} : words);
    }
    const std::string restart = expand_(source["restart"]);
    service.always_restarts = restart == "always" || restart == "unless-stopped";
    service.stop_signal = expand_(source["stop_signal"]);
    if (service.stop_signal.empty() && service.saved_image) service.stop_signal = service.saved_image->saved.stop_signal;
    if (const Yaml grace = expand_.node(source["stop_grace_period"])) service.stop_timeout_ms = milliseconds_of(grace);
    if (const Yaml replicas = expand_.node(source["scale"] ? source["scale"] : source["deploy"]["replicas"]))
      service.replicas = replicas.integer("replicas", 0, 32);
    if (const Yaml memory =
            expand_.node(source["mem_limit"] ? source["mem_limit"] : source["deploy"]["resources"]["limits"]["memory"]);
        memory && memory.text() != "0" && memory.text() != "-1")
      service.memory = size_of(memory, true);
  }

  Imported& result_;
  SavedImages& saved_;
  std::filesystem::path folder_;
  SecretMask secrets_;
  Interpolation expand_;
  std::string project_;
};

}  // namespace

std::vector<ComposeService> read_compose(const std::vector<Yaml>& documents, SavedImages& saved, Imported& result) {
  Yaml all = documents.front();
  for (const Yaml& later : std::span{documents}.subspan(1)) all = overridden(all, later, "", 0);
  if (all["include"]) all["include"].fail("`include` is not supported; import the output of `docker compose config`");
  const Yaml sources = all["services"];
  if (sources.members().empty() || sources.members().size() > services_max)
    sources.fail(fmt::format("must have 1 to {} services; import the file with those that use Kafka", services_max));
  ComposeReader reader{all, saved, result};
  for (const auto& [name, source] : sources.members()) static_cast<void>(reader.read(name, source));  // finds all secrets
  std::vector<ComposeService> services;
  for (const auto& [name, source] : sources.members()) services.push_back(reader.read(name, source));
  for (const ComposeService& service : services) {
    const Yaml dependencies = as_mapping(service.source["depends_on"]);
    for (const auto& [name, how] : dependencies.members()) {
      const auto other = std::ranges::find(services, name, &ComposeService::name);
      if (other == services.end())
        how.fail(fmt::format("{} depends on {}, which no file defines; add that file", service.name, name));
      if (how["condition"].text() == "service_completed_successfully") other->must_complete = true;
    }
    for (const std::string& name : service.depends_on) {
      if (std::ranges::count(services, name, &ComposeService::name) == 0)
        service.source["links"].fail(fmt::format("{} links to {}, which no file defines; add that file", service.name, name));
    }
    for (const auto& [alias, name] : service.link_aliases)
      std::ranges::find(services, name, &ComposeService::name)->host_names.insert(alias);
  }
  reader.add_notes(all);
  saved.note_unused(all, result);
  return services;
}

}  // namespace squall::imports
