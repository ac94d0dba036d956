#include "reports/database/failure_groups.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <map>
#include <set>

#include "core/base/bytes.h"
#include "core/base/crc32c.h"
#include "core/base/text.h"

namespace squall::reports {
namespace {

bool is_decimal(char c) { return std::isdigit(static_cast<unsigned char>(c)) != 0; }
bool is_hexadecimal(char c) { return std::isxdigit(static_cast<unsigned char>(c)) != 0; }
bool is_word_character(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; }

// Appends '#', unless the number continues a fraction or a list.
void append_number(std::string& pattern) {
  if (pattern.ends_with('-') && (pattern.size() == 1 || !is_word_character(pattern[pattern.size() - 2]))) pattern.pop_back();
  for (const std::string_view earlier : {"#", "#.", "#,", "#, "}) {
    if (!pattern.ends_with(earlier)) continue;
    pattern.resize(pattern.size() - earlier.size());
    break;
  }
  pattern += '#';
}

}  // namespace

std::string message_pattern(std::string_view message) {
  constexpr std::size_t hash_length_min = 8;
  std::string pattern;
  while (!message.empty()) {
    const std::string_view word{message.begin(), std::ranges::find_if_not(message, is_word_character)};
    if (word.empty()) {
      pattern += message.front();
    } else if (is_decimal(word.front()) || (word.size() >= hash_length_min && std::ranges::all_of(word, is_hexadecimal))) {
      append_number(pattern);
    } else {
      for (const char c : word) is_decimal(c) ? append_number(pattern) : pattern.push_back(c);
    }
    message.remove_prefix(std::max<std::size_t>(word.size(), 1));
  }
  return pattern;
}

std::vector<FailureGroup> group_failures(std::span<const RunRow> runs) {
  std::vector<FailureGroup> groups;
  std::map<std::array<std::string, 4>, std::size_t> indexes;
  for (const RunRow& run : runs) {
    if (run.held()) continue;
    // One code stands for all exceptions.
    const bool has_own_code =
        !run.code.empty() && run.check != "no_unexpected_exception" && run.check != "servers_keep_running";
    const auto [entry, is_new] = indexes.try_emplace(
        {run.key.scenario, run.verdict, run.check, message_pattern(has_own_code ? run.code : run.what)}, groups.size());
    if (is_new) groups.emplace_back();
    groups[entry->second].push_back(&run);
  }
  return groups;
}

std::string seed_list(const FailureGroup& group) {
  constexpr std::size_t shown = 5;
  std::set<std::uint64_t> seeds;
  for (const RunRow* run : group) seeds.insert(run->key.seed);
  if (seeds.size() <= shown) return fmt::format("{}", fmt::join(seeds, ", "));
  return fmt::format("{} and {} more", fmt::join(seeds.begin(), std::next(seeds.begin(), shown), ", "), seeds.size() - shown);
}

std::string command_line(std::string_view program, std::string_view subcommand, std::string_view target) {
  return fmt::format("{} {} {}{}", shell_quoted(program), subcommand, target.starts_with('-') ? "-- " : "",
                     shell_quoted(target));
}

std::string bundle_file_name(const RunKey& key) {
  constexpr std::size_t name_max = 80;
  std::string_view scenario = key.scenario;
  scenario.remove_prefix(scenario.rfind('/', scenario.find('[')) + 1);  // the folder; a variant's values may contain '/'
  std::string name;
  for (const char c : std::string{scenario.substr(0, name_max)} + '-') {
    if (is_word_character(c)) {
      name += c;
    } else if (!name.empty() && !name.ends_with('-')) {
      name += '-';
    }
  }
  return fmt::format("{}seed{}-{:08x}.json", name, key.seed, crc32c(as_bytes(key.id)));
}

}  // namespace squall::reports
