#include "sim/search/feedback/corpus_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "core/base/json.h"
#include "sim/runner/generator/generator.h"

namespace squall::tools {
namespace {

Json recipe_json(const generator::Recipe& recipe) {
  Json json = Json::object({{"focus", recipe.required}, {"seed", recipe.seed}, {"run_seed", recipe.run_seed}});
  const auto resample = [](const generator::Recipe::Resample& one) {
    return Json::object({{"prefix", one.prefix}, {"seed", one.seed}});
  };
  const auto continuation = [](const generator::Recipe::Continuation& one) {
    return Json::object(
        {{"at_ns", one.from.at.count()}, {"node", one.from.node}, {"partition", one.from.partition}, {"seed", one.seed}});
  };
  if (!recipe.resamples.empty()) json.add("resamples", Json::array(recipe.resamples, resample));
  if (!recipe.continuations.empty()) json.add("continuations", Json::array(recipe.continuations, continuation));
  return json;
}

std::expected<generator::Recipe, std::string> parse_recipe(std::string_view line) {
  const auto json = Json::parse(line, {.values_max = 10'000, .integers_only = true});
  if (!json || !json->is_object()) return std::unexpected("is not a recipe in JSON");
  const auto names = generator::required_feature_names();
  const auto focus = std::ranges::find(names, (*json)["focus"].string().value_or(""));
  if (focus == names.end()) return std::unexpected(fmt::format("needs a \"focus\" out of {}", fmt::join(names, ", ")));
  std::string_view missing;
  const auto number = [&](JsonView object, std::string_view key) {
    if (!object[key].unsigned_integer()) missing = key;
    return object[key].unsigned_integer().value_or(0);
  };
  const auto text = [&](JsonView object, std::string_view key) {
    if (!object[key].string()) missing = key;
    return std::string{object[key].string().value_or("")};
  };
  const auto list = [&](std::string_view key) {
    if ((*json)[key].exists() && !(*json)[key].is_array()) missing = key;
    return (*json)[key].elements();
  };
  generator::Recipe recipe{.seed = number(*json, "seed"), .run_seed = number(*json, "run_seed"), .required = *focus};
  for (const JsonView one : list("resamples")) recipe.resamples.push_back({text(one, "prefix"), number(one, "seed")});
  for (const JsonView one : list("continuations"))
    recipe.continuations.push_back(
        {{Duration{number(one, "at_ns")}, text(one, "node"), text(one, "partition")}, number(one, "seed")});
  if (!missing.empty()) return std::unexpected(fmt::format("has no valid \"{}\"", missing));
  if (recipe.continuations.size() > generator::continuations_max)
    return std::unexpected(fmt::format("has more than {} continuations", generator::continuations_max));
  return recipe;
}

}  // namespace

std::string corpus_text(const std::vector<generator::Recipe>& recipes) {
  std::string text;
  for (const generator::Recipe& recipe : recipes) text += recipe_json(recipe).dump() + '\n';
  return text;
}

std::expected<std::vector<generator::Recipe>, std::string> parse_corpus(std::string_view text) {
  std::vector<generator::Recipe> recipes;
  std::size_t number = 0;
  for (const auto part : std::views::split(text, '\n')) {
    ++number;
    const std::string_view line{part.begin(), part.end()};
    if (line.find_first_not_of(" \t\r") == std::string_view::npos) continue;
    auto recipe = parse_recipe(line);
    if (!recipe) return std::unexpected(fmt::format("line {} {}", number, recipe.error()));
    recipes.push_back(std::move(*recipe));
  }
  return recipes;
}

std::vector<generator::Recipe> built_in_corpus() {
  constexpr std::string_view text =
#include "sim/search/feedback/built_in_corpus.inc"
      ;
  return parse_corpus(text).value();
}

}  // namespace squall::tools
