#include "broker/security/tls/principal_mapper.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <utility>

#include "core/base/config_text.h"
#include "core/base/quote.h"

namespace squall::broker {
namespace {

// Removes the text up to the next unescaped slash, and the slash, from `rest`.
std::optional<std::string_view> take_rule_part(std::string_view& rest) {
  for (std::size_t at = 0; at < rest.size(); at += rest[at] == '\\' ? 2U : 1U) {
    if (rest[at] != '/') continue;
    const std::string_view part = rest.substr(0, at);
    rest.remove_prefix(at + 1);
    return part;
  }
  return std::nullopt;
}

// Java writes a named group as (?<name>...), and RE2 as (?P<name>...).
std::string with_re2_group_names(std::string_view pattern) {
  std::string converted;
  while (!pattern.empty()) {
    if (pattern.starts_with("(?<") && !pattern.starts_with("(?<=") && !pattern.starts_with("(?<!")) {
      converted += "(?P";
      pattern.remove_prefix(2);
    }
    const std::string_view next = pattern.substr(0, pattern.front() == '\\' ? 2 : 1);
    converted += next;
    pattern.remove_prefix(next.size());
  }
  return converted;
}

bool starts_with_group_digit(std::string_view text) { return !text.empty() && text.front() >= '0' && text.front() <= '9'; }

// Like Java, takes as many digits as still name a group. Returns -1 and takes nothing if the first does not.
int take_group_number(std::string_view& text, int groups) {
  int number = -1;
  while (starts_with_group_digit(text)) {
    const int longer = (std::max(number, 0) * 10) + (text.front() - '0');
    if (longer > groups) break;
    number = longer;
    text.remove_prefix(1);
  }
  return number;
}

// Converts ASCII and Latin-1 letters. Other scripts stay as they are.
std::string in_letter_case(std::string name, char letter_case) {
  const unsigned first = letter_case == 'L' ? unsigned{'A'} : unsigned{'a'};
  const unsigned latin_first = letter_case == 'L' ? 0x80U : 0xA0U;
  bool is_latin = false;
  for (char& c : name) {
    const unsigned byte = static_cast<unsigned char>(c);
    const bool is_letter = is_latin ? byte - latin_first <= 0x1EU && byte - latin_first != 0x17U : byte - first < 26U;
    if (is_letter) c = static_cast<char>(byte ^ 0x20U);
    is_latin = byte == 0xC3U;
  }
  return name;
}

}  // namespace

std::expected<PrincipalMapper, std::string> PrincipalMapper::parse(std::string_view rules) {
  PrincipalMapper mapper;
  for (std::string_view rest = config_text::trim(rules); !rest.empty(); rest = config_text::trim(rest)) {
    if (rest.starts_with(',')) {
      rest.remove_prefix(1);
      continue;
    }
    auto rule = take_rule(rest);
    if (!rule) return std::unexpected{fmt::format("rule {}: {}", mapper.rules_.size() + 1, rule.error())};
    mapper.rules_.push_back(std::move(*rule));
    rest = config_text::trim(rest);
    if (!rest.empty() && !rest.starts_with(',')) {
      return std::unexpected{fmt::format("rule {}: expected a comma before '{}'", mapper.rules_.size(), quote(rest))};
    }
  }
  if (mapper.rules_.empty()) return std::unexpected{"has no rule, so every client would be rejected; the default is DEFAULT"};
  return mapper;
}

std::expected<PrincipalMapper::Rule, std::string> PrincipalMapper::take_rule(std::string_view& rest) {
  Rule rule;
  if (rest.starts_with("DEFAULT")) {
    rest.remove_prefix(std::string_view{"DEFAULT"}.size());
    return rule;
  }
  const std::string malformed = fmt::format("expected DEFAULT or RULE:pattern/replacement/[LU], not '{}'", quote(rest));
  if (!rest.starts_with("RULE:")) return std::unexpected{malformed};
  rest.remove_prefix(std::string_view{"RULE:"}.size());
  const auto pattern = take_rule_part(rest);
  const auto replacement = take_rule_part(rest);
  if (!pattern || !replacement) return std::unexpected{malformed};
  if (rest.starts_with('L') || rest.starts_with('U')) {
    rule.letter_case = rest.front();
    rest.remove_prefix(1);
  }
  rule.pattern = std::make_shared<const re2::RE2>(with_re2_group_names(*pattern), re2::RE2::Quiet);
  if (!rule.pattern->ok()) {
    return std::unexpected{fmt::format("the pattern '{}' is invalid: {}; lookaround and backreferences are not supported",
                                       quote(*pattern), quote(rule.pattern->error()))};
  }
  auto pieces = parse_replacement(*replacement, *rule.pattern);
  if (!pieces) return std::unexpected{pieces.error()};
  rule.replacement = std::move(*pieces);
  return rule;
}

std::expected<std::vector<PrincipalMapper::Piece>, std::string> PrincipalMapper::parse_replacement(std::string_view text,
                                                                                                   const re2::RE2& pattern) {
  std::vector<Piece> pieces(1);
  while (!text.empty()) {
    const char c = text.front();
    text.remove_prefix(1);
    if (c == '\\' && !text.empty()) {
      pieces.back().text += text.front();
      text.remove_prefix(1);
    } else if (c != '$') {
      pieces.back().text += c;
    } else if (starts_with_group_digit(text)) {
      // As in Kafka, a reference to a group that does not exist is literal text.
      pieces.back().group = take_group_number(text, pattern.NumberOfCapturingGroups());
      if (pieces.back().group < 0) pieces.back().text += c;
      pieces.emplace_back();
    } else {
      const std::size_t end = text.starts_with('{') ? text.find('}') : std::string_view::npos;
      const auto& names = pattern.NamedCapturingGroups();
      const auto named = end == std::string_view::npos ? names.end() : names.find(std::string{text.substr(1, end - 1)});
      if (named == names.end()) return std::unexpected{"a $ in the replacement names no group; write \\$ for a dollar sign"};
      pieces.back().group = named->second;
      pieces.emplace_back();
      text.remove_prefix(end + 1);
    }
  }
  return pieces;
}

// Kafka uses String.replaceAll, so a pattern such as `(.*)` also replaces the empty match at the end.
std::string PrincipalMapper::replace_all(const Rule& rule, std::string_view subject) {
  const re2::StringPiece text{subject.empty() ? "" : subject.data(), subject.size()};
  const int count = rule.pattern->NumberOfCapturingGroups() + 1;
  std::vector<re2::StringPiece> groups(static_cast<std::size_t>(count));
  std::string name;
  std::size_t copied = 0;
  std::size_t from = 0;
  while (from <= text.size() && rule.pattern->Match(text, from, text.size(), re2::RE2::UNANCHORED, groups.data(), count)) {
    const auto begin = static_cast<std::size_t>(groups.front().data() - text.data());
    name += subject.substr(copied, begin - copied);
    for (const Piece& piece : rule.replacement) {
      name += piece.text;
      if (piece.group < 0) continue;
      const re2::StringPiece& group = groups.at(static_cast<std::size_t>(piece.group));
      name.append(group.begin(), group.end());
    }
    copied = begin + groups.front().size();
    from = copied;
    if (!groups.front().empty()) continue;
    ++from;
    while (from < subject.size() && (static_cast<unsigned char>(subject[from]) & 0xC0U) == 0x80U) ++from;  // a whole character
  }
  name += subject.substr(copied);
  return name;
}

std::optional<std::string> PrincipalMapper::map(std::string_view subject) const {
  for (const Rule& rule : rules_) {
    if (!rule.pattern) return std::string{subject};
    if (!re2::RE2::FullMatch(re2::StringPiece{subject.data(), subject.size()}, *rule.pattern)) continue;
    std::string name = replace_all(rule, subject);
    return rule.letter_case == 0 ? name : in_letter_case(std::move(name), rule.letter_case);
  }
  return std::nullopt;
}

}  // namespace squall::broker
