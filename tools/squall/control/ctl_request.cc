// Turns the words of `squall ctl` into a request.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "sim/scenario/language/error.h"
#include "sim/scenario/language/vocabulary.h"
#include "tools/squall/control/ctl.h"

namespace squall::tools {
namespace {

constexpr std::array<std::string_view, 5> ctl_actions{"inject", "heal", "state", "impact", "stop"};
// The keys of a [[fault]] table outside its action.
constexpr std::array<std::string_view, 9> ctl_trigger_keys{"name",  "at",    "on",     "after",          "delay",
                                                           "every", "times", "chance", "spare_last_copy"};

// Returns `object` with `value` at the dotted `key`. The dots of a setting's name, below `config`, are part of that name.
Json with_dotted_key(JsonView object, std::string_view key, Json value, bool is_setting = false) {
  Json changed = object.is_object() ? Json{object} : Json::object();
  const std::size_t dot = is_setting ? std::string_view::npos : key.find('.');
  if (dot == std::string_view::npos) {
    changed.add(key, std::move(value));  // the server rejects a key that is given twice
  } else {
    const std::string_view head = key.substr(0, dot);
    changed.set(head, with_dotted_key(object[head], key.substr(dot + 1), std::move(value), head == "config"));
  }
  return changed;
}

std::expected<std::string, std::string> ctl_fault_json(std::span<const std::string> words) {
  if (words.empty()) return std::unexpected("inject needs a fault, as in `inject pause for=2s`; see `squall list faults`");
  if (words.front().starts_with('{') && words.size() == 1) return words.front();
  const scenarios::FaultInfo* const fault = scenarios::fault_named(words.front());
  if (fault == nullptr) {
    return std::unexpected(
        fmt::format("unknown fault \"{}\"{}", words.front(), scenarios::suggestion(words.front(), scenarios::fault_names())));
  }
  Json table = Json::object();
  Json action = Json::object();
  for (const std::string& word : words.subspan(1)) {
    const std::size_t equals = word.find('=');
    if (equals == std::string::npos || equals == 0 || std::count(word.data(), word.data() + equals, '.') > 16) {
      return std::unexpected(fmt::format("\"{}\" is not KEY=VALUE, such as for=2s; see `squall list faults`", word));
    }
    const std::string key = word.substr(0, equals);
    const std::string text = word.substr(equals + 1);
    Json value{text};
    if ((text.starts_with('[') || text.starts_with('{')) && key != "name" && key != "client_id") {
      auto parsed = Json::parse(text);
      if (!parsed) return std::unexpected(fmt::format("{}: the value is not valid JSON; write a list as in to=[2,3]", key));
      value = *std::move(parsed);
    }
    const std::string head = key.substr(0, key.find('.'));
    const bool is_trigger = std::ranges::count(ctl_trigger_keys, head) > 0 &&
                            std::ranges::count(fault->parameters, head, &scenarios::ParameterInfo::name) == 0;
    Json& owner = is_trigger ? table : action;
    owner = with_dotted_key(owner, key, std::move(value));
  }
  table.add(fault->name, std::move(action));
  return table.dump();
}

}  // namespace

std::expected<scenarios::HttpCall, std::string> ctl_request(const std::vector<std::string>& words) {
  if (words.empty()) return std::unexpected("an action is needed: inject, heal, state, impact or stop");
  const std::string& action = words.front();
  if (std::ranges::count(ctl_actions, action) == 0) {
    return std::unexpected(fmt::format("unknown action \"{}\"{}", action, scenarios::suggestion(action, ctl_actions)));
  }
  const std::span<const std::string> rest = std::span{words}.subspan(1);
  scenarios::HttpCall call{.method = action == "state" || action == "impact" ? "GET" : "POST", .path = "/" + action};
  if (action == "inject") {
    auto fault = ctl_fault_json(rest);
    if (!fault) return std::unexpected(fault.error());
    call.body = *std::move(fault);
  } else if (action == "heal" && rest.size() == 1) {
    call.body = Json::object({{"name", rest.front()}}).dump();
  } else if (!rest.empty()) {
    return std::unexpected(action == "heal" ? "heal takes one fault's name, or none to heal all"
                                            : action + " takes no argument");
  } else if (call.method == "POST") {
    call.body = "{}";
  }
  return call;
}

}  // namespace squall::tools
