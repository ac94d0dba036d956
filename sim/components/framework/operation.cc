#include "sim/components/framework/operation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "core/base/assert.h"

namespace squall::components {
namespace {

template <class Named>
std::string names_in(const Named& all) {
  std::string names;
  for (const auto& one : all) names += fmt::format("{}{}", names.empty() ? "" : ", ", one.name);
  return names.empty() ? "none" : names;
}

std::size_t position_of_parameter(const OperationKind& kind, std::string_view name) {
  return static_cast<std::size_t>(std::ranges::find(kind.parameters, name, &Parameter::name) - kind.parameters.begin());
}

std::string_view take_token(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  const std::string_view token = text.substr(0, text.find_first_of(" \t\r\n"));
  text.remove_prefix(token.size());
  return token;
}

std::optional<std::int64_t> parse_argument(const Parameter& parameter, std::string_view text) {
  std::int64_t value = std::ranges::find(parameter.words, text) - parameter.words.begin();
  if (parameter.words.empty()) {
    const auto [end, error] = std::from_chars(text.begin(), text.end(), value);
    if (error != std::errc{} || end != text.end()) return std::nullopt;
  }
  return value >= parameter.least && value <= parameter.most ? std::optional{value} : std::nullopt;
}

}  // namespace

Parameter number(std::string_view name, std::int64_t least, std::int64_t most, int percent) {
  SQUALL_ASSERT(least < most, "a parameter has at least two values");
  return {name, least, most, {}, percent};
}

Parameter word(std::string_view name, std::initializer_list<std::string_view> words, int percent) {
  Parameter parameter = number(name, 0, std::ssize(words) - 1, percent);
  parameter.words = words;
  return parameter;
}

Parameter flag(std::string_view name, int percent) { return word(name, {"false", "true"}, percent); }

Operation::Operation(const OperationKind& of_kind) : kind{&of_kind} {
  values.reserve(kind->parameters.size());
  for (const Parameter& parameter : kind->parameters) values.push_back(parameter.least);
}

std::int64_t Operation::number(std::string_view parameter) const {
  const std::size_t at = position_of_parameter(*kind, parameter);
  SQUALL_ASSERT(at < values.size(), "an operation declares each parameter that it reads");
  return values[at];
}

std::int32_t Operation::int32(std::string_view parameter) const {
  const std::int64_t value = number(parameter);
  SQUALL_ASSERT(std::in_range<std::int32_t>(value), "the parameter has a range of 32 bits");
  return static_cast<std::int32_t>(value);
}

std::size_t Operation::index(std::string_view parameter, std::size_t size) const {
  SQUALL_ASSERT(size > 0, "there is something to choose");
  return static_cast<std::size_t>(number(parameter)) % size;
}

std::string_view Operation::word(std::string_view parameter) const {
  const auto value = static_cast<std::size_t>(number(parameter));
  return kind->parameters[position_of_parameter(*kind, parameter)].words.at(value);
}

std::string Operation::arguments() const {
  std::string text;
  for (std::size_t at = 0; at < values.size(); ++at) {
    const Parameter& parameter = kind->parameters[at];
    if (values[at] == parameter.least) continue;
    text.append(text.empty() ? "" : " ").append(parameter.name).append("=");
    text += parameter.words.empty() ? std::to_string(values[at]) : std::string{word(parameter.name)};
  }
  return text;
}

std::string Operation::text() const {
  const std::string rest = arguments();
  return std::string{name()}.append(rest.empty() ? "" : " ").append(rest);
}

std::string describe(const Parameter& parameter) {
  return parameter.words.empty() ? fmt::format("{}..{}", parameter.least, parameter.most)
                                 : fmt::to_string(fmt::join(parameter.words, "|"));
}

std::expected<Operation, std::string> parse_arguments(const OperationKind& kind, std::string_view text) {
  Operation operation{kind};
  std::vector<bool> is_set(kind.parameters.size());
  for (std::string_view token = take_token(text); !token.empty(); token = take_token(text)) {
    const std::string_view name = token.substr(0, token.find('='));
    const std::size_t at = position_of_parameter(kind, name);
    if (at == kind.parameters.size())
      return std::unexpected(fmt::format("unknown parameter \"{}\"; valid: {}", name, names_in(kind.parameters)));
    if (is_set[at]) return std::unexpected(fmt::format("{} is set twice; remove one", name));
    const auto value = parse_argument(kind.parameters[at], token.substr(std::min(name.size() + 1, token.size())));
    if (!value)
      return std::unexpected(fmt::format("\"{}\" is invalid; write {}={}", token, name, describe(kind.parameters[at])));
    operation.values[at] = *value;
    is_set[at] = true;
  }
  return operation;
}

std::expected<Operation, std::string> parse_operation(std::span<const OperationKind> kinds, std::string_view text) {
  const std::string_view name = take_token(text);
  const auto kind = std::ranges::find(kinds, name, &OperationKind::name);
  if (kind == kinds.end()) return std::unexpected(fmt::format("unknown operation \"{}\"; valid: {}", name, names_in(kinds)));
  return parse_arguments(*kind, text);
}

}  // namespace squall::components
