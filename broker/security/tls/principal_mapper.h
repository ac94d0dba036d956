// `ssl.principal.mapping.rules` (KIP-371): turns the subject of a client certificate into a user name.
//
// The rules are separated by commas. Each is `DEFAULT`, which keeps the subject, or `RULE:pattern/replacement/` with an
// optional `L` or `U` for lower or upper case. The first rule whose pattern matches the whole subject applies. Patterns are
// RE2's, so matching takes linear time; the replacement has Java's syntax.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace re2 {
class RE2;
}

namespace squall::broker {

class PrincipalMapper {
 public:
  [[nodiscard]] static std::expected<PrincipalMapper, std::string> parse(std::string_view rules);

  // Nothing if no rule matches.
  [[nodiscard]] std::optional<std::string> map(std::string_view subject) const;

 private:
  // Literal text, followed by a group of the match unless `group` is negative.
  struct Piece {
    std::string text;
    int group = -1;
  };
  struct Rule {
    std::shared_ptr<const re2::RE2> pattern;  // null for DEFAULT
    std::vector<Piece> replacement;
    char letter_case = 0;  // 'L', 'U' or 0
  };

  [[nodiscard]] static std::expected<Rule, std::string> take_rule(std::string_view& rest);
  [[nodiscard]] static std::expected<std::vector<Piece>, std::string> parse_replacement(std::string_view text,
                                                                                        const re2::RE2& pattern);
  [[nodiscard]] static std::string replace_all(const Rule& rule, std::string_view subject);

  std::vector<Rule> rules_;
};

}  // namespace squall::broker
