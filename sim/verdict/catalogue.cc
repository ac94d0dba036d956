#include "sim/verdict/catalogue.h"

#include <algorithm>
#include <ranges>

#include "core/base/assert.h"

namespace squall::scenarios {
namespace {

template <class Entry>
std::vector<const Entry*>& catalogue_of() {
  static std::vector<const Entry*> entries;
  return entries;
}

}  // namespace

CheckInfo::CheckInfo(std::string_view its_name, CheckKind its_kind, Listed where, std::string_view its_property,
                     const char* its_file) noexcept
    : name{its_name}, kind{its_kind}, listed{where}, property{its_property}, file{its_file}, index{all_checks().size()} {
  SQUALL_ASSERT(find_check(name) == nullptr, "a check is declared once");
  catalogue_of<CheckInfo>().push_back(this);
}

WaiverRule::WaiverRule(std::string_view its_id, WaiverBasis its_basis, std::string_view its_checks,
                       std::string_view its_reason) noexcept
    : id{its_id}, basis{its_basis}, checks{its_checks}, reason{its_reason} {
  SQUALL_ASSERT(std::ranges::count(all_waiver_rules(), id, &WaiverRule::id) == 0, "a waiver rule is declared once");
  catalogue_of<WaiverRule>().push_back(this);
}

const std::vector<WaiverRule::Target>& WaiverRule::targets() const {
  if (!targets_.empty()) return targets_;
  for (const auto word : std::views::split(checks, ' ')) {
    const std::string_view text{word.begin(), word.end()};
    const std::size_t slash = text.find('/');
    targets_.push_back({find_check(text.substr(0, slash)), slash == std::string_view::npos ? "" : text.substr(slash + 1)});
    SQUALL_ASSERT(targets_.back().check != nullptr, "a waiver rule names checks that exist");
  }
  return targets_;
}

std::vector<std::string_view> WaiverRule::check_names() const {
  std::vector<std::string_view> names;
  for (const Target& target : targets()) {
    if (std::ranges::count(names, target.check->name) == 0) names.push_back(target.check->name);
  }
  return names;
}

const std::vector<const CheckInfo*>& all_checks() { return catalogue_of<CheckInfo>(); }
const std::vector<const WaiverRule*>& all_waiver_rules() { return catalogue_of<WaiverRule>(); }

const CheckInfo* find_check(std::string_view name) {
  const auto found = std::ranges::find(all_checks(), name, &CheckInfo::name);
  return found == all_checks().end() ? nullptr : *found;
}

}  // namespace squall::scenarios
