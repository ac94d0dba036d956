#include "tools/squall/import/import.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <set>
#include <utility>

#include "core/base/json.h"
#include "core/base/sort.h"
#include "core/base/text.h"
#include "sim/serve/whole_file.h"
#include "tools/squall/host/edited_files.h"
#include "tools/squall/host/exit_codes.h"
#include "tools/squall/host/library.h"
#include "tools/squall/host/output_paths.h"
#include "tools/squall/import/compose.h"
#include "tools/squall/import/strimzi.h"

namespace squall::imports {
namespace {

constexpr std::size_t input_files_max = 10'000;
constexpr std::array note_names{"assumed", "ignored", "questions", "required"};

// Returns the YAML files.
std::vector<std::string> input_files(const std::vector<std::string>& arguments, SavedImages& saved) {
  std::vector<std::string> files;
  std::set<std::filesystem::path> seen;
  for (const std::string& argument : arguments) {
    if (images::looks_like_saved_image(argument)) {
      saved.add_file(argument);
      continue;
    }
    std::error_code error;
    std::set<std::string> found;
    for (const auto& entry : std::filesystem::directory_iterator{argument, error}) {
      if (entry.path().extension() == ".yaml" || entry.path().extension() == ".yml") found.insert(entry.path().string());
    }
    if (!error && found.empty())
      throw InputError{argument + " has no .yaml or .yml file; name the files, or the directory that has them"};
    for (const std::string& file : error ? std::set{argument} : found) {
      if (seen.insert(std::filesystem::absolute(file, error).lexically_normal()).second) files.push_back(file);
    }
  }
  if (files.empty()) throw InputError{arguments.front() + " is a saved image; add the compose file that uses it"};
  if (files.size() > input_files_max)
    throw InputError{fmt::format("there are more than {} files; name only those about Kafka", input_files_max)};
  return files;
}

struct Documents {
  std::vector<Yaml> resources;  // of Kubernetes
  std::vector<Yaml> compose;
};

Documents read_documents(const std::vector<std::string>& files, Imported& result) {
  Documents all;
  for (const std::string& file : files) {
    const auto text = tools::read_input_file(file, file_bytes_max);
    if (!text) throw InputError{text.error()};
    for (const Yaml& document : parse_yaml(*text, file)) {
      const bool is_map = document.kind() == Yaml::Kind::map;
      if (is_map && document["kind"].kind() == Yaml::Kind::scalar) {
        const std::vector<Yaml> items =
            document["kind"].text().ends_with("List") ? document["items"].items() : std::vector{document};
        all.resources.insert(all.resources.end(), items.begin(), items.end());
      } else if (is_map && (document["services"].kind() == Yaml::Kind::map || document["include"])) {
        all.compose.push_back(document);
      } else {
        result.note(NoteKind::ignored, document, file + ", which is neither a Kubernetes resource nor a compose file");
      }
    }
  }
  return all;
}

// A cluster's name is the user's text, so it must not be taken for a path.
std::string folder_of(std::string name) {
  std::ranges::replace_if(name, [](unsigned char one) { return std::isalnum(one) == 0 && one != '.'; }, '-');
  return "cluster-" + name.substr(0, 200) + "/";
}

Imported import_files(const tools::ImportArguments& arguments) {
  Imported result;
  SavedImages saved;
  const std::vector<std::string> files = input_files(arguments.files, saved);
  const Documents documents = read_documents(files, result);
  if (documents.resources.empty() && documents.compose.empty()) {
    throw InputError{files.front() +
                     " has no Kubernetes resource and no `services`; for a Helm chart, import the output of `helm template`"};
  }
  if (!documents.resources.empty() && !documents.compose.empty())
    documents.compose.front().fail("this is a compose file, but others are Kubernetes manifests; import them separately");
  if (documents.compose.empty()) {
    saved.note_unused(documents.resources.front(), result);
    const std::vector<StrimziCluster> clusters = read_strimzi(documents.resources, result);
    for (const StrimziCluster& one : clusters) write_strimzi_suite(one, clusters.size() > 1 ? folder_of(one.name) : "", result);
  } else {
    write_compose_scenario(read_compose(documents.compose, saved, result), arguments.out, result);
  }
  for (const ImportedFile& file : result.files) {
    if (std::ranges::count(result.files, file.name, &ImportedFile::name) > 1)
      file.source.fail("another cluster has almost the same name; import them separately");
    if (const std::string reason = tools::scenario_rejection(file.text); !reason.empty())
      file.source.fail(fmt::format("cannot be simulated as it is: {}; change that in a copy of the file", reason));
  }
  stable_sort_by(result.notes, &Note::kind);
  return result;
}

// Returns the paths.
std::vector<std::string> write_files(const std::string& out, const std::vector<ImportedFile>& files) {
  std::vector<std::string> paths;
  for (const ImportedFile& file : files) {
    const std::filesystem::path path = std::filesystem::path{out} / file.name;
    std::error_code ignored;
    std::filesystem::create_directories(path.parent_path(), ignored);
    const auto copy = tools::move_aside_if_edited(path.string(), /*is_in_suite=*/true);
    if (!copy) throw InputError{copy.error()};
    if (!copy->empty())
      fmt::print(stderr, "note: {} may have your edits, so it is now {}\n", printable(path.string()), printable(*copy));
    if (!tools::write_whole(path.string(), tools::with_checksum_line(file.text + "\n")))
      throw InputError{path.string() + " cannot be written; choose another --out"};
    paths.push_back(path.string());
  }
  return paths;
}

// An earlier import may have asked a question that no longer applies. Edited files stay.
void remove_outdated_files(const std::vector<std::string>& paths) {
  for (const std::string& path : paths) {
    if (!path.ends_with("/broker-loss.toml")) continue;
    for (const std::string_view name : {"zone-loss.toml", "disk-loss.toml"}) {
      const std::string other = std::filesystem::path{path}.replace_filename(name).string();
      std::error_code ignored;
      if (std::ranges::count(paths, other) == 0 && tools::is_unedited(other)) std::filesystem::remove(other, ignored);
    }
  }
}

std::string import_json(const Imported& result, const std::vector<std::string>& paths, const std::string& next) {
  Json json = Json::object({{"files", Json::array(paths)}, {"next", next}});
  for (std::size_t kind = 0; kind < note_names.size(); ++kind) {
    Json notes = Json::array();
    for (const Note& note : result.notes) {
      if (std::to_underlying(note.kind) == kind) notes.push_back(Json::object({{"place", note.place}, {"text", note.text}}));
    }
    json.add(note_names.at(kind), std::move(notes));
  }
  return json.dump() + "\n";
}

std::string import_text(const Imported& result, const std::vector<std::string>& paths, const std::string& next) {
  std::string text = "wrote\n";
  for (const std::string& path : paths) text += "  " + printable(path) + "\n";
  for (const Note* previous = nullptr; const Note& note : result.notes) {
    if (previous == nullptr || previous->kind != note.kind)
      text += fmt::format("{}\n", note_names.at(std::to_underlying(note.kind)));
    text += printable(fmt::format("  {} ({})", note.text, std::filesystem::path{note.place}.filename().string())) + "\n";
    previous = &note;
  }
  return text + "next: " + next + "\n";
}

}  // namespace
}  // namespace squall::imports

namespace squall::tools {

int import_command(const ImportArguments& arguments) {
  try {
    const imports::Imported result = imports::import_files(arguments);
    const std::vector<std::string> paths = imports::write_files(arguments.out, result.files);
    imports::remove_outdated_files(paths);
    const std::string next = result.has_applications
                                 ? pasteable_command(arguments.program, "test", paths.front())
                                 : pasteable_command(arguments.program, "sweep", arguments.out) + " --failures 0";
    fmt::print("{}", arguments.json ? imports::import_json(result, paths, next) : imports::import_text(result, paths, next));
    return std::ranges::count(result.notes, imports::NoteKind::required, &imports::Note::kind) > 0 ? exit_failed : exit_held;
  } catch (const imports::InputError& error) {
    return complain(printable(error.what()), arguments.json, exit_usage);
  }
}

}  // namespace squall::tools
