#include "tools/squall/import/local_programs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <sstream>

#include "core/base/text.h"

namespace squall::imports {
namespace {

namespace fs = std::filesystem;

bool is_executable_file(const fs::path& path) {
  std::error_code ignored;
  return fs::is_regular_file(path, ignored) && ::access(path.c_str(), X_OK) == 0;
}

bool is_on_path(const std::string& name) {
  const char* const path = std::getenv("PATH");  // NOLINT(concurrency-mt-unsafe): the command has one thread
  std::istringstream folders{path != nullptr ? path : ""};
  for (std::string folder; std::getline(folders, folder, ':');) {
    if (is_executable_file(fs::path{folder} / name)) return true;
  }
  return false;
}

bool is_shell_line(const std::vector<std::string>& command) {
  return command.size() >= 3 && RE2::FullMatch(command[0], "(/bin/)?(ba)?sh") && RE2::FullMatch(command[1], "-[a-z]*c");
}

std::string first_program(const std::vector<std::string>& command) {
  for (const std::string& word : is_shell_line(command) ? split_words(command[2]) : command) {
    if (word != "exec" && !word.contains('=')) return word;
  }
  return "";
}

std::string variable_or(const ComposeService& service, const std::string& name, const std::string& fallback) {
  return service.env.contains(name) && !service.env.at(name).empty() ? service.env.at(name) : fallback;
}

// Debian keeps the server's programs off the path.
fs::path postgres_folder() {
  fs::path newest;
  std::error_code ignored;
  for (const auto& version : fs::directory_iterator{"/usr/lib/postgresql", ignored}) {
    if (is_executable_file(version.path() / "bin/postgres")) newest = std::max(newest, version.path() / "bin");
  }
  return newest;
}

std::vector<std::string> variables_besides(const ComposeService& service, const std::set<std::string>& used) {
  std::vector<std::string> names;
  for (const auto& [name, value] : service.env) {
    if (!used.contains(name)) names.push_back(name);
  }
  return names;
}

// The local files by their names in the container, which decide the order.
std::map<std::string, fs::path> postgres_init_files(const ComposeService& service) {
  std::map<std::string, fs::path> files;
  for (const auto& [inside, local] : service.files.copies) {
    if (!inside.string().starts_with("/docker-entrypoint-initdb.d")) continue;
    std::error_code ignored;
    if (!fs::is_directory(local, ignored)) files[(fs::exists(local, ignored) ? inside : local).filename()] = local;
    for (const auto& entry : fs::directory_iterator{local, ignored}) files[entry.path().filename()] = entry.path();
  }
  return files;
}

// Does what the image's entrypoint does: it creates the user and the database, and runs the mounted SQL files.
LocalProgram local_postgres(const ComposeService& service) {
  const fs::path folder = postgres_folder();
  const std::string user = variable_or(service, "POSTGRES_USER", "postgres");
  const std::string database = variable_or(service, "POSTGRES_DB", user);
  const auto tool = [&](std::string_view name) { return shell_quoted((folder / name).string()); };
  const std::string psql =
      fmt::format(R"({} -X -v ON_ERROR_STOP=1 -h 127.0.0.1 -p 5431 -U {})", tool("psql"), shell_quoted(user));
  std::vector<std::string> steps{
      fmt::format("{} --username={} --auth=trust --no-sync --no-locale --encoding=UTF8", tool("initdb"), shell_quoted(user))};
  std::vector<fs::path> scripts;
  std::vector<std::string> dropped;
  for (const auto& [name, local] : postgres_init_files(service)) {
    if (name.ends_with(".sql")) {
      scripts.push_back(local.lexically_relative((service.context / ".").lexically_normal()));
    } else {
      dropped.push_back("the init script " + name);
    }
  }
  std::ranges::copy(variables_besides(service, {"POSTGRES_USER", "POSTGRES_DB"}), std::back_inserter(dropped));
  if (database != "postgres" || !scripts.empty()) {
    steps.push_back(tool("pg_ctl") + " -w -o '-p 5431 --unix_socket_directories= --fsync=off' start");
    if (database != "postgres")
      steps.push_back(
          fmt::format("{} -h 127.0.0.1 -p 5431 -U {} -- {}", tool("createdb"), shell_quoted(user), shell_quoted(database)));
    for (const fs::path& script : scripts)
      steps.push_back(fmt::format("{} -d {} -f {}", psql, shell_quoted(database), shell_quoted(script.string())));
    steps.push_back(tool("pg_ctl") + " -w stop");
  }
  LocalProgram program{
      .command = {(folder / "postgres").string(), "-p", "${PORT}", "--unix_socket_directories=", "--fsync=off"},
      .directory = scripts.empty() ? "/" : service.context,
      .env = {{"PGDATA", "${SQUALL_SCRATCH}/data"}},
      .replaced_image = folder.empty() ? "PostgreSQL" : "PostgreSQL " + folder.parent_path().filename().string(),
      .setup = {"sh", "-c", fmt::to_string(fmt::join(steps, " && "))},
      .user = "postgres",
      .ready_output = "ready to accept connections",
      .stop_signal = "SIGINT",
      .port = 5432,
      .dropped = std::move(dropped)};
  const auto options = std::ranges::find_if(service.command, [](const std::string& word) { return word.starts_with('-'); });
  for (auto word = options; word != service.command.end() && !is_shell_line(service.command); ++word) {
    if (!word->contains("=/")) {
      program.command.push_back(*word);
      continue;
    }
    // It names a file of the container, such as config_file.
    if (program.command.back() == "-c") program.command.pop_back();
    program.dropped.push_back("the option " + *word);
  }
  if (is_shell_line(service.command)) program.dropped.emplace_back("its command");
  if (folder.empty() && !is_on_path("postgres")) program.obstacle = "PostgreSQL is not installed";
  return program;
}

LocalProgram local_redis(const ComposeService& service) {
  LocalProgram program{.command = {is_on_path("valkey-server") ? "valkey-server" : "redis-server"},
                       .directory = "/",
                       .replaced_image = "Redis",
                       .port = 6379,
                       .dropped = variables_besides(service, {})};
  const auto options = std::ranges::find_if(service.command, [](const std::string& word) { return word.starts_with("--"); });
  if (!is_shell_line(service.command)) program.command.insert(program.command.end(), options, service.command.end());
  const auto file =
      std::ranges::find_if(service.command.begin(), options, [](const std::string& word) { return word.ends_with(".conf"); });
  if (is_shell_line(service.command) || file != options)
    program.dropped.push_back(is_shell_line(service.command) ? "its command" : "the file " + *file);
  program.command.insert(program.command.end(), {"--port", "${PORT}", "--dir", "${SQUALL_SCRATCH}", "--protected-mode", "no"});
  if (!is_on_path(program.command.front())) program.obstacle = "redis-server is not installed";
  return program;
}

// A word that names a file of the container becomes the local path.
std::string local_word(const std::string& word, const ContainerFiles& files, const fs::path& directory) {
  std::error_code ignored;
  const fs::path local = word.empty() || word.starts_with('-') || word == "/" ? "" : files.local_path(word);
  if (local.empty() || (!word.starts_with('/') && fs::equivalent(local, directory / word, ignored))) return word;
  const fs::path relative = local.lexically_relative(directory);
  return relative.has_parent_path() || relative == "." ? relative.string() : "./" + relative.string();
}

bool may_name_url_path(const std::string& variable) {
  return RE2::FullMatch(variable,
                        "(?i)(.*_)?((context|base|url|api|root|servlet|health|metrics|ws)_?path|prefix|route|endpoint)");
}

// The variables that name files of the container, with the local paths.
Variables local_path_variables(const ComposeService& service, const fs::path& directory) {
  Variables changed;
  for (const auto& [name, value] : service.env) {
    if (may_name_url_path(name) || !RE2::FullMatch(name, "(?i).*path|(.*_)?(file|dir|directory|folder|location|config)"))
      continue;
    std::vector<std::string> paths;
    std::istringstream list{value};
    for (std::string path; std::getline(list, path, ':');)
      paths.push_back(path.starts_with('/') && !path.starts_with("//") ? local_word(path, service.files, directory) : path);
    const std::string local = fmt::format("{}{}", fmt::join(paths, ":"), value.ends_with(':') ? ":" : "");
    if (local != value) changed[name] = local;
  }
  return changed;
}

// Points the variables that name a path in a named volume to the run's shared directory.
void place_named_volumes(const ComposeService& service, LocalProgram& program) {
  for (const ComposeVolume& volume : service.volumes) {
    if (!RE2::FullMatch(volume.source, R"(\w[\w.-]*)") || volume.target.contains("node_modules")) continue;
    const std::string target = (fs::path{volume.target} / "").parent_path();
    const RE2 inside{fmt::format(R"((|[\w+]+:(?://+)?){}(|/.*))", RE2::QuoteMeta(target))};
    const std::string folder = "${SQUALL_SHARED}/volumes/" + volume.source;
    std::set<std::string> folders;
    for (const auto& [name, value] : service.env) {
      if (std::string scheme, rest; !may_name_url_path(name) && RE2::FullMatch(value, inside, &scheme, &rest)) {
        program.env[name] = fmt::format("{}{}{}", scheme, folder, rest);
        folders.insert(folder + rest.substr(0, rest.rfind('/')));
      }
    }
    if (folders.empty()) program.unplaced_volumes.push_back(target);
    if (!folders.empty() && program.setup.empty()) program.setup = {"mkdir", "-p"};
    program.setup.insert(program.setup.end(), folders.begin(), folders.end());
  }
}

std::string local_shell_line(const std::string& line, const ContainerFiles& files, const fs::path& directory) {
  static const RE2 next_word{R"(([\s;&|()]*)([^\s;&|()]+))"};
  std::string result;
  re2::StringPiece rest{line};
  for (std::string gap, word; RE2::Consume(&rest, next_word, &gap, &word);) {
    const std::string local = local_word(word, files, directory);
    result += gap + (local == word ? word : shell_quoted(local));
  }
  return result.append(rest.data(), rest.size());
}

}  // namespace

// Squall would put a variable's value into the line, where the shell would parse it. It leaves ${NAME-} to the shell.
std::vector<std::string> with_shell_variables(std::vector<std::string> command) {
  for (std::size_t at = 2; at < command.size(); ++at) {
    if (is_shell_line({command[at - 2], command[at - 1], ""})) RE2::GlobalReplace(&command[at], R"(\$\{(\w+)\})", R"(${\1-})");
  }
  return command;
}

bool can_run_here(const std::vector<std::string>& command, const fs::path& directory) {
  const std::string program = first_program(command);
  if (is_shell_line(command) && RE2::FullMatch(program, "cd|set|export|until|while|for|if|exit")) return true;
  return program.contains('/') ? is_executable_file(directory / program) : !program.empty() && is_on_path(program);
}

LocalProgram find_local_program(const ComposeService& service) {
  if (service.saved_image) return {.command = with_shell_variables(service.command), .user = service.user};
  if (!service.is_built && RE2::FullMatch(service.image, "(.*/)?postgres(ql)?")) return local_postgres(service);
  if (!service.is_built && RE2::FullMatch(service.image, "(.*/)?(redis|valkey)")) return local_redis(service);
  LocalProgram program{.directory = service.files.local_path(".")};
  if (program.directory.empty()) program.directory = service.context;
  for (const std::string& word : service.command) program.command.push_back(local_word(word, service.files, program.directory));
  if (is_shell_line(program.command))
    program.command[2] = local_shell_line(with_shell_variables(service.command)[2], service.files, program.directory);
  if (!program.command.empty() && program.command.front() == "python" && !is_on_path("python"))
    program.command.front() = "python3";
  const std::vector<std::string> words = is_shell_line(program.command) ? split_words(program.command[2]) : program.command;
  if (RE2::FullMatch(first_program(program.command), "np[mx]|yarn|pnpm"))
    program.env = {{"npm_config_cache", "${SQUALL_SCRATCH}/npm"}, {"npm_config_update_notifier", "false"}};
  place_named_volumes(service, program);
  program.env.merge(local_path_variables(service, program.directory));
  const auto is_missing_file = [&](const std::string& word) {
    std::error_code ignored;
    return RE2::FullMatch(word, R"([^-$][^=$]*\.(jar|py|m?js|sh|rb|dll))") && !fs::exists(program.directory / word, ignored);
  };
  const auto missing = std::ranges::find_if(words, is_missing_file);
  if (program.command.empty() || program.command.front().starts_with('-')) {
    program.obstacle = !service.is_built         ? "its command is in the image " + service.image
                       : program.command.empty() ? "its Dockerfile is missing, or names no command"
                                                 : "its entrypoint is in the base image of its Dockerfile";
  } else if (!can_run_here(program.command, program.directory)) {
    program.obstacle = fmt::format("its program {} is not on this machine", first_program(program.command));
  } else if (missing != words.end()) {
    program.obstacle = fmt::format("its file {} is not on this machine", *missing);
  }
  return program;
}

}  // namespace squall::imports
