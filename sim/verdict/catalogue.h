// The checks and waiver rules of the program. Each is a constant at namespace scope, which registers itself before `main`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace squall::scenarios {

enum class CheckKind : std::uint8_t { safety, liveness };

// The runs whose results list a check.
enum class Listed : std::uint8_t {
  always,
  with_inspector,  // it looks into the servers
  if_used,         // the run has made a `Check` of it
  never,           // only its violations appear
};

struct CheckInfo {
  CheckInfo(std::string_view its_name, CheckKind its_kind, Listed where, std::string_view its_property,
            const char* its_file = __builtin_FILE()) noexcept;
  CheckInfo(const CheckInfo&) = delete;
  CheckInfo& operator=(const CheckInfo&) = delete;

  std::string_view name;
  CheckKind kind;
  Listed listed;
  std::string_view property;  // one sentence
  std::string_view file;      // of the declaration, which names the feature
  std::size_t index;          // in `all_checks`
};

enum class WaiverBasis : std::uint8_t {
  fault,     // an injected fault, or an election or loss that followed from one
  workload,  // something that clients, operators or retention did, such as a write with acks=0
};

struct WaiverRule {
  WaiverRule(std::string_view its_id, WaiverBasis its_basis, std::string_view its_checks, std::string_view its_reason) noexcept;
  WaiverRule(const WaiverRule&) = delete;
  WaiverRule& operator=(const WaiverRule&) = delete;

  struct Target {
    const CheckInfo* check = nullptr;
    std::string_view code;  // empty: every code
  };
  [[nodiscard]] const std::vector<Target>& targets() const;
  [[nodiscard]] std::vector<std::string_view> check_names() const;

  std::string_view id;
  WaiverBasis basis;
  std::string_view checks;  // `check` or `check/code`, separated by spaces
  std::string_view reason;  // one clause: why the property need not hold

 private:
  mutable std::vector<Target> targets_;  // the checks may be registered after the rule
};

// Both are in the order of registration, which differs between builds.
[[nodiscard]] const std::vector<const CheckInfo*>& all_checks();
[[nodiscard]] const std::vector<const WaiverRule*>& all_waiver_rules();
// Null if there is none.
[[nodiscard]] const CheckInfo* find_check(std::string_view name);

}  // namespace squall::scenarios
