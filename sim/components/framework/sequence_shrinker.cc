#include "sim/components/framework/sequence_shrinker.h"

#include <algorithm>
#include <utility>

namespace squall::components {
namespace {

struct SequenceShrinker {
  bool keep_if_failing(Sequence candidate) {
    if (candidate.operations.empty() || !has_time() || !still_fails(candidate)) return false;
    best = std::move(candidate);
    has_progress = true;
    return true;
  }

  void remove_kinds() {
    for (const OperationKind& kind : best.component->operations) {
      Sequence candidate = best;
      if (std::erase_if(candidate.operations, [&](const Operation& one) { return one.kind == &kind; }) > 1)
        keep_if_failing(std::move(candidate));
    }
  }

  // From the end, because the operations after the failure have no effect.
  void remove_ranges() {
    for (std::ptrdiff_t length = std::ssize(best.operations) / 2; length > 0; length /= 2) {
      for (std::ptrdiff_t end = std::ssize(best.operations); end > 0 && has_time(); end -= length) {
        Sequence candidate = best;
        const auto first = candidate.operations.begin();
        candidate.operations.erase(first + std::max<std::ptrdiff_t>(end - length, 0), first + end);
        keep_if_failing(std::move(candidate));
      }
    }
  }

  // The position after the last operation stands for the settings.
  static Operation& operation_at(Sequence& sequence, std::size_t at) {
    return at < sequence.operations.size() ? sequence.operations[at] : sequence.settings;
  }

  void simplify_arguments(std::size_t at) {
    const std::vector<Parameter>& parameters = operation_at(best, at).kind->parameters;
    for (std::size_t index = 0; index < parameters.size(); ++index) {
      const std::int64_t least = parameters[index].least;
      const auto current = [&] { return operation_at(best, at).values[index]; };
      const auto try_value = [&](std::int64_t value) {
        Sequence candidate = best;
        operation_at(candidate, at).values[index] = value;
        return keep_if_failing(std::move(candidate));
      };
      if (current() == least || try_value(least) || !parameters[index].words.empty()) continue;
      while (current() > least + 1 && try_value(least + ((current() - least) / 2))) {
      }
    }
  }

  Sequence best;
  const std::function<bool(const Sequence&)>& still_fails;
  const std::function<bool()>& has_time;
  bool has_progress = true;
};

}  // namespace

Sequence shrink_sequence(Sequence sequence, const std::function<bool(const Sequence&)>& still_fails,
                         const std::function<bool()>& has_time) {
  SequenceShrinker shrinker{std::move(sequence), still_fails, has_time};
  while (std::exchange(shrinker.has_progress, false)) {
    shrinker.remove_kinds();
    shrinker.remove_ranges();
    for (std::size_t at = 0; at <= shrinker.best.operations.size() && has_time(); ++at) shrinker.simplify_arguments(at);
  }
  return std::move(shrinker.best);
}

}  // namespace squall::components
