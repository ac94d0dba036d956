// A component search applies one sequence of operations to a part of the server and to a reference model, and compares them.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "sim/components/framework/operation.h"

namespace squall::components {

class ComponentRun;

struct Component {
  std::string_view name;
  std::string_view help;
  OperationKind settings;  // only its parameters are used
  std::vector<OperationKind> operations;
  // Builds the server's part and the model, and applies `run.next()` to both until it is null.
  void (*run)(ComponentRun& run);
};

// Every list of operations is valid, so the shrinker can remove any of them.
struct Sequence {
  const Component* component;
  Operation settings;
  std::vector<Operation> operations;
};

[[nodiscard]] Sequence generate_sequence(const Component& component, std::uint64_t seed);

struct Mismatch {
  std::string code;
  std::string what;
  std::string pattern;  // `what` without its values, which tells the comparisons of one rule apart
};

class ComponentRun {
 public:
  ComponentRun(const Sequence& sequence, std::uint64_t seed) : sequence_{sequence}, seed_{seed} {}

  [[nodiscard]] const Operation& settings() const { return sequence_.settings; }
  // For a simulated disk. All other choices are arguments.
  [[nodiscard]] std::uint64_t seed() const { return seed_; }
  // Null after the last operation, and after a mismatch.
  [[nodiscard]] const Operation* next();

  // Adds to the reported result of the current operation. It starts with the case, such as "FENCED_LEADER_EPOCH" or "skipped".
  template <class... Arguments>
  void result(fmt::format_string<const Arguments&...> text, const Arguments&... arguments) {
    add_result(text, fmt::make_format_args(arguments...));
  }

  // One comparison. `code` is a literal that names the rule. Returns `holds`. Only the first mismatch is kept.
  template <class... Arguments>
  bool expect(bool holds, std::string_view code, fmt::format_string<const Arguments&...> message,
              const Arguments&... arguments) {
    ++comparisons_;
    if (!holds) fail(code, message, fmt::make_format_args(arguments...));
    return holds;
  }
  template <class Actual, class Expected>
  bool expect_equal(const Actual& server, const Expected& model, std::string_view code, std::string_view subject) {
    if constexpr (std::is_integral_v<Actual> && std::is_integral_v<Expected>) {
      if (server < model) return expect(false, code, "{}: the server has {}, less than the model's {}", subject, server, model);
    }
    return expect(server == model, code, "{}: the server has {}, and the model {}", subject, server, model);
  }

  [[nodiscard]] const std::optional<Mismatch>& mismatch() const { return mismatch_; }
  [[nodiscard]] std::uint64_t comparisons() const { return comparisons_; }
  // One for each operation that has started.
  [[nodiscard]] const std::vector<std::string>& results() const { return results_; }

 private:
  void add_result(fmt::string_view text, fmt::format_args arguments);
  void fail(std::string_view code, fmt::string_view message, fmt::format_args arguments);

  const Sequence& sequence_;
  std::uint64_t seed_;
  std::vector<std::string> results_;
  std::optional<Mismatch> mismatch_;
  std::uint64_t comparisons_ = 0;
};

}  // namespace squall::components
