#include "reports/sweep/differences.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <numeric>
#include <set>
#include <tuple>

#include "core/base/text.h"
#include "reports/database/reader.h"

namespace squall::reports {
namespace {

constexpr double false_difference_rate = 0.05;  // of the whole report
constexpr std::size_t difference_examples_max = 3;
constexpr std::size_t uncertain_differences_shown = 5;  // of each kind, in the text
constexpr std::array difference_kinds{"verdict", "loss", "outage", "error"};

// Otherwise the run could not be carried out.
bool outcome_has_verdict(JsonView outcome) { return outcome["verdict"].exists(); }
// A violation ends a run at once, so its figures cover only a part of the scenario.
bool outcome_is_whole(JsonView outcome) { return outcome["errors"].exists(); }

bool both_sides_have(const std::vector<JsonView>& outcomes, bool (*has)(JsonView)) {
  return !outcomes.empty() && has(outcomes.front()) && std::ranges::count_if(outcomes, has) > 1;
}

bool is_much_longer(double seconds, double than) { return seconds > (1.5 * than) + 1; }

}  // namespace

Json compared_outcome(JsonView report, JsonView errors, const std::string& command) {
  Json outcome = Json::object({{"command", command}});
  const std::string verdict = text_of(report, "verdict");
  const std::vector<JsonView> findings = report["findings"].elements();
  if (verdict == "failed" && !findings.empty())
    outcome.add({{"verdict", "fails " + text_of(findings.front(), "check")}, {"what", findings.front()["what"]}});
  if (verdict == "did-nothing") outcome.add("verdict", "is inconclusive");
  if (verdict != "held") return outcome;
  outcome.add("verdict", "passes");
  if (errors.is_null()) return outcome;
  const JsonView impact = report["impact"];
  outcome.add({{"outage_s", impact["outage_s"]}, {"read_outage_s", impact["read_outage_s"]}, {"errors", errors}});
  if (impact["complete"].boolean().value_or(false))
    outcome.add({{"records_lost", impact["records_lost"]}, {"records_duplicated", impact["records_duplicated"]}});
  return outcome;
}

void Differences::add(const std::vector<JsonView>& outcomes) {
  if (!both_sides_have(outcomes, outcome_has_verdict)) {
    ++not_compared_;
    return;
  }
  ++compared_;
  if (!both_sides_have(outcomes, outcome_is_whole)) ++verdict_only_;
  add_verdicts(outcomes);
  add_losses(outcomes);
  add_outages(outcomes, "outage_s", "write outage");
  add_outages(outcomes, "read_outage_s", "read outage");
  add_errors(outcomes);
}

void Differences::add_verdicts(const std::vector<JsonView>& outcomes) {
  std::set<std::string> verdicts;
  for (const JsonView one : outcomes) verdicts.insert(text_of(one, "verdict"));
  verdicts.erase("passes");
  for (const std::string& verdict : verdicts) {
    Observations seen;
    for (const JsonView one : outcomes) {
      auto& added = seen.emplace_back();
      if (outcome_has_verdict(one))
        added = Observation{text_of(one, "verdict") == verdict, text_of(one, one["what"].exists() ? "what" : "verdict")};
    }
    add_trait({"verdict", "the run " + verdict}, outcomes, seen);
  }
}

void Differences::add_losses(const std::vector<JsonView>& outcomes) {
  for (const auto& [key, name] :
       {std::pair{"records_lost", "acknowledged records are lost"}, {"records_duplicated", "records are duplicated"}}) {
    Observations seen;
    for (const JsonView one : outcomes) {
      auto& added = seen.emplace_back();
      if (const auto records = one[key].integer()) added = Observation{*records > 0, fmt::format("{} records", *records)};
    }
    add_trait({"loss", name}, outcomes, seen);
  }
}

// The median is that of both sides' runs, because the test needs a trait that favours neither.
void Differences::add_outages(const std::vector<JsonView>& outcomes, const char* key, const std::string& name) {
  std::vector<double> lengths;
  for (const JsonView one : outcomes) {
    if (const auto length = one[key].real()) lengths.push_back(*length);
  }
  if (lengths.empty()) return;
  std::ranges::sort(lengths);
  const double median = lengths[lengths.size() / 2];
  for (const bool is_long : {true, false}) {
    Observations seen;
    for (const JsonView one : outcomes) {
      auto& added = seen.emplace_back();
      if (const auto length = one[key].real())
        added = Observation{is_long ? is_much_longer(*length, median) : is_much_longer(median, *length),
                            fmt::format("{:.2f} s", *length)};
    }
    add_trait({"outage", fmt::format("the {} is unusually {}", name, is_long ? "long" : "short")}, outcomes, seen);
  }
}

// A run in which an API had no response says nothing about its errors.
void Differences::add_errors(const std::vector<JsonView>& outcomes) {
  std::set<std::pair<std::string_view, std::string_view>> errors;
  for (const JsonView one : outcomes) {
    for (const auto& [api, codes] : one["errors"].members()) {
      for (const auto& [code, occurrences] : codes.members()) errors.emplace(api, code);
    }
  }
  for (const auto& [api, code] : errors) {
    Observations seen;
    for (const JsonView one : outcomes) {
      auto& added = seen.emplace_back();
      const JsonView codes = one["errors"][api];
      if (const JsonView found = codes[code]; found.exists()) {
        added = Observation{true, fmt::format("count {}, first {}", integer_of(found, "count"), text_of(found, "first"))};
      } else if (codes.exists()) {
        added = Observation{false, "never"};
      }
    }
    add_trait({"error", fmt::format("{} returns {}", api, code)}, outcomes, seen);
  }
}

void Differences::add_trait(const TraitKey& key, const std::vector<JsonView>& outcomes, const Observations& seen) {
  const auto runs = std::ranges::count_if(seen, [](const auto& one) { return one.has_value(); });
  const auto with_trait = std::ranges::count_if(seen, [](const auto& one) { return one && one->has_trait; });
  if (!seen.front() || runs < 2 || with_trait == 0) return;
  const bool on_target = seen.front()->has_trait;
  const double baseline_share = static_cast<double>(with_trait - (on_target ? 1 : 0)) / static_cast<double>(runs - 1);
  Trait& trait = traits_[key];
  ++trait.scenarios;
  trait.on_target += on_target ? 1 : 0;
  trait.on_baseline += baseline_share;
  trait.only_target += on_target && with_trait == 1 ? 1 : 0;
  trait.only_baseline += !on_target && with_trait == runs - 1 ? 1 : 0;

  const double chance = static_cast<double>(with_trait) / static_cast<double>(runs);
  trait.chances.push_back(0);
  for (double one_less = 0; double& entry : trait.chances)
    one_less = std::exchange(entry, (entry * (1 - chance)) + (one_less * chance));

  const auto other = std::ranges::find_if(seen, [&](const auto& one) { return one && one->has_trait != on_target; });
  if (other == seen.end()) return;
  const auto side = [&](std::size_t run) {
    return Json::object({{"value", seen[run]->value}, {"command", outcomes[run]["command"]}});
  };
  const double contrast = on_target ? 1 - baseline_share : baseline_share;
  std::vector<Example>& examples = on_target ? trait.of_excess : trait.of_lack;
  examples.insert(std::ranges::find_if(examples, [&](const Example& one) { return one.contrast < contrast; }),
                  Example{contrast, Json::object({{"target", side(0)},
                                                  {"baseline", side(static_cast<std::size_t>(other - seen.begin()))}})});
  if (examples.size() > difference_examples_max) examples.pop_back();
}

double Differences::Trait::p_value() const {
  const auto observed = chances.begin() + on_target;
  return std::min(
      {1.0, 2 * std::accumulate(chances.begin(), observed + 1, 0.0), 2 * std::accumulate(observed, chances.end(), 0.0)});
}

Json Differences::to_json() const {
  std::set<std::tuple<std::ptrdiff_t, double, TraitKey>> order;
  for (const auto& [key, trait] : traits_)
    order.emplace(std::find(difference_kinds.begin(), difference_kinds.end(), key.first) - difference_kinds.begin(),
                  trait.p_value(), key);
  Json groups = Json::array();
  for (const auto& [rank, p_value, key] : order) {
    const Trait& trait = traits_.at(key);
    const bool is_systematic = p_value * static_cast<double>(traits_.size()) < false_difference_rate;
    // A failure matters even if only one seed has it.
    const bool is_rare_failure = key.first == "verdict" && !(trait.of_excess.empty() && trait.of_lack.empty());
    if (!is_systematic && !is_rare_failure && trait.only_target + trait.only_baseline == 0) continue;
    const auto& examples = static_cast<double>(trait.on_target) > trait.on_baseline ? trait.of_excess : trait.of_lack;
    groups.push_back(Json::object({{"kind", key.first},
                                   {"what", key.second},
                                   {"systematic", is_systematic},
                                   {"p", p_value},
                                   {"scenarios", trait.scenarios},
                                   {"on_target", trait.on_target},
                                   {"on_baseline", trait.on_baseline},
                                   {"only_on_target", trait.only_target},
                                   {"only_on_baseline", trait.only_baseline},
                                   {"examples", Json::array(examples, [](const Example& one) { return one.sides; })}}));
  }
  return Json::object({{"target", target_},
                       {"baseline", baseline_},
                       {"compared", compared_},
                       {"verdict_only", verdict_only_},
                       {"not_compared", not_compared_},
                       {"groups", std::move(groups)}});
}

std::string Differences::to_text() const {
  std::string text;
  const auto line = [&text](const std::string& one) { text += printable(one) + '\n'; };
  line("");
  line(fmt::format("{} against {}: {} runs compared ({} only by verdict), {} not compared", target_, baseline_, compared_,
                   verdict_only_, not_compared_));
  const Json all = to_json();
  std::map<std::string, std::size_t> uncertain;  // by kind
  std::size_t hidden = 0;
  for (const JsonView group : all["groups"].elements()) {
    const bool is_systematic = group["systematic"].boolean().value_or(false);
    if (!is_systematic && ++uncertain[text_of(group, "kind")] > uncertain_differences_shown) {
      ++hidden;
      continue;
    }
    line(fmt::format("  {}: {} ({}, p = {:.2g})", text_of(group, "kind"), text_of(group, "what"),
                     is_systematic ? "systematic" : "may be chance", real_of(group, "p")));
    const JsonView example = group["examples"].elements().front();
    for (const auto& [side, label] : {std::pair{"target", target_}, {"baseline", baseline_}}) {
      line(fmt::format("    {}: in {:.4g} runs; example: {}", label, real_of(group, fmt::format("on_{}", side)),
                       text_of(example[side], "value")));
      line("      " + text_of(example[side], "command"));
    }
  }
  if (hidden > 0) line(fmt::format("  {} more may be chance; --json lists them", hidden));
  if (compared_ > 0 && all["groups"].elements().empty()) line("  no difference was found");
  return text;
}

}  // namespace squall::reports
