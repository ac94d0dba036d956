#include "sim/scenario/plan/run_id.h"

#include <fmt/format.h>

#include "sim/scenario/language/value.h"

namespace squall::scenarios {
namespace {

// "4711:3"
std::optional<Branch> read_branch(std::string_view text) {
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const auto step = whole_number(text.substr(0, colon));
  const auto seed = whole_number(text.substr(colon + 1));
  if (!step || !seed) return std::nullopt;
  return Branch{*step, *seed};
}

}  // namespace

std::string RunId::to_string() const {
  std::string seeds = fmt::format("{}", seed);
  for (const Branch& branch : branches) seeds += fmt::format("/{}:{}", branch.step, branch.seed);
  return fmt::format("{}@{}#{}", name, seeds, digest);
}

std::optional<RunId> RunId::parse(std::string_view text) {
  const std::size_t hash = text.rfind('#');
  const std::size_t at = text.rfind('@', hash);
  if (hash == std::string_view::npos || at == std::string_view::npos || at > hash) return std::nullopt;
  std::string_view seeds = text.substr(at + 1, hash - at - 1);
  RunId id{std::string{text.substr(0, at)}, 0, std::string{text.substr(hash + 1)}};
  if (id.name.empty() || id.digest.empty()) return std::nullopt;
  const auto seed = whole_number(seeds.substr(0, seeds.find('/')));
  if (!seed) return std::nullopt;
  id.seed = *seed;
  for (std::size_t slash = seeds.find('/'); slash != std::string_view::npos; slash = seeds.find('/')) {
    seeds.remove_prefix(slash + 1);
    const auto branch = read_branch(seeds.substr(0, seeds.find('/')));
    if (!branch || (!id.branches.empty() && branch->step < id.branches.back().step)) return std::nullopt;
    id.branches.push_back(*branch);
  }
  return id;
}

}  // namespace squall::scenarios
