#include "reports/sweep_page/page.h"

#include <fmt/format.h>

#include <array>
#include <string_view>
#include <utility>

#include "reports/html/templates.h"

namespace squall::reports {
namespace {

// What the page shows, as (name in the page, query for a JSON array).
constexpr std::array<std::pair<std::string_view, std::string_view>, 9> parts{{
    {"scenarios",
     "SELECT json_group_array(json_object('name', scenario, 'runs', runs, 'held', held, 'first', first_seed, 'last', "
     "last_seed, "
     "'wall', wall_s, 'virtual', virtual_s)) FROM (SELECT * FROM scenario_summary ORDER BY held = runs, scenario)"},
    {"timelines",
     "SELECT json_group_array(json_object('run', run.run, 'id', id, 'scenario', scenario, 'title', title, 'verdict', verdict, "
     "'trace', trace, "
     "'seconds', virtual_s, "
     "'moments', "
     "(SELECT json_group_array(json_array(at_s, lasts_s, kind, node, text)) FROM moment WHERE moment.run = run.run), "
     "'messages', "
     "(SELECT json_group_array(json_array(sent_s, read_s, sender, receiver, what, bytes)) FROM message WHERE message.run = "
     "run.run), "
     "'series', "
     "(SELECT json_group_array(json_array(name, \"of\", begin_s, step_s, json(points))) FROM series WHERE series.run = "
     "run.run), "
     "'states', (SELECT json_group_array(json_array(node, process, json(replicas))) FROM state WHERE state.run = run.run))) "
     // The first few of each kind: a page that holds thousands is opened by no browser.
     "FROM run WHERE run IN (SELECT run FROM (SELECT run.run, ROW_NUMBER() OVER (PARTITION BY run.scenario, finding.\"check\", "
     "message_pattern(finding.what), run.verdict ORDER BY "
     "(SELECT since FROM program WHERE program.program = run.program) DESC, run.seed) AS nth FROM run LEFT JOIN finding ON "
     "finding.run = run.run "
     "AND finding.nth = 0 "
     "WHERE run.run IN (SELECT run FROM moment)) WHERE nth <= 3 ORDER BY nth LIMIT 200) ORDER BY scenario, run.seed"},
    {"events", "SELECT json_group_array(json_array(event, runs, times)) FROM (SELECT * FROM coverage ORDER BY runs, event)"},
    {"checks",
     "SELECT json_group_array(json_array(\"check\", runs, compared)) FROM (SELECT * FROM compared ORDER BY compared)"},
    {"faults",
     "SELECT json_group_array(json_array(kind, struck, injected, changed, effects)) FROM (SELECT kind, struck, SUM(injected) "
     "AS "
     "injected, SUM(changed_something) AS changed, SUM(effects) AS effects FROM struck_ledger GROUP BY kind, struck ORDER BY "
     "SUM(SUM(changed_something)) OVER (PARTITION BY kind) > 0, kind, struck)"},
    {"reached", "SELECT json_group_array(json_array(point, runs, times)) FROM (SELECT * FROM reached ORDER BY runs, point)"},
    {"trend",
     "SELECT json_group_array(json_array(COALESCE(label, program), since, runs, not_held, speed, failover_s)) FROM trend"},
    {"percentiles",
     "SELECT json_group_array(json_array(name, scenario, count, p50_s, p99_s, most_s)) FROM (SELECT * FROM percentile ORDER BY "
     "name, p99_s DESC, scenario)"},
    {"seconds",
     "SELECT json_group_array(json_array(name, scenario, runs, mean, most)) FROM (SELECT name, scenario, COUNT(*) AS runs, "
     "AVG(value) AS mean, MAX(value) AS most FROM measured WHERE kind = 'seconds' GROUP BY name, scenario ORDER BY name, most "
     "DESC)"},
}};

}  // namespace

std::expected<std::string, std::string> html_page(Database& results, Json data) {
  for (const auto& [name, query] : parts) {
    const auto text = results.value(query);
    if (!text) return std::unexpected(fmt::format("the {} cannot be read: {}", name, text.error()));
    auto part = Json::parse(*text, {.replace_invalid_utf8 = true});
    if (!part) return std::unexpected(fmt::format("the {} cannot be read: malformed JSON", name));
    data.add(name, std::move(*part));
  }
  return fill_template(sweep_page_template(), {{"@DATA@", json_element("data", json_line(data))}, {"@CHART_JS@", chart_js()}});
}

}  // namespace squall::reports
