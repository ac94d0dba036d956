#include "sim/components/framework/component.h"

#include <algorithm>
#include <bit>

#include "core/base/random.h"

namespace squall::components {
namespace {

constexpr std::int64_t generated_operations_min = 100;
constexpr std::int64_t generated_operations_max = 600;

std::int64_t sample_argument(const Parameter& parameter, Random& random) {
  if (parameter.percent > 0 && !random.chance(static_cast<std::uint64_t>(parameter.percent), 100)) return parameter.least;
  const std::int64_t least = std::min(parameter.least + (parameter.percent > 0 ? 1 : 0), parameter.most);
  auto span = static_cast<std::uint64_t>(parameter.most - least);
  if (span >= 32 && parameter.words.empty()) {
    if (random.chance(1, 20)) return parameter.most;
    span >>= random.below(static_cast<std::uint64_t>(std::bit_width(span)));
  }
  return least + static_cast<std::int64_t>(random.below(span + 1));
}

// Swarm testing (Groce et al., 2012): without some operations and values, the others build up states that those would undo.
OperationKind vary_kind(OperationKind kind, Random& random) {
  const bool is_left_out = kind.weight < OperationKind::essential_weight && random.chance(1, 3);
  kind.weight *= is_left_out ? 0 : 1 << random.below(3);
  for (Parameter& parameter : kind.parameters) {
    if (parameter.percent == 0) continue;
    parameter.percent *= static_cast<int>(random.below(3));
    if (parameter.percent == 0) parameter.most = parameter.least;
  }
  return kind;
}

Operation sample_operation(const OperationKind& kind, const OperationKind& varied, Random& random) {
  Operation operation{kind};
  for (std::size_t at = 0; at < operation.values.size(); ++at)
    operation.values[at] = sample_argument(varied.parameters[at], random);
  return operation;
}

}  // namespace

Sequence generate_sequence(const Component& component, std::uint64_t seed) {
  Random random = Random{seed}.fork(component.name);
  Sequence sequence{&component, sample_operation(component.settings, component.settings, random), {}};
  std::vector<OperationKind> varied;
  std::vector<std::size_t> tickets;
  std::vector<const OperationKind*> second_phase;
  for (const OperationKind& kind : component.operations) {
    if (kind.weight == OperationKind::second_phase) {
      second_phase.push_back(&kind);
      continue;
    }
    SQUALL_ASSERT(second_phase.empty(), "the kinds of the second phase are listed last");
    varied.push_back(vary_kind(kind, random));
    tickets.insert(tickets.end(), static_cast<std::size_t>(varied.back().weight), varied.size() - 1);
  }
  SQUALL_ASSERT(!tickets.empty(), "a component has an essential operation");
  for (std::int64_t left = random.between(generated_operations_min, generated_operations_max); left > 0; --left) {
    const std::size_t at = tickets[random.below(tickets.size())];
    sequence.operations.push_back(sample_operation(component.operations[at], varied[at], random));
  }
  for (std::size_t left = second_phase.empty() ? 0 : sequence.operations.size() / 5; left > 0; --left) {
    const OperationKind& kind = *second_phase[random.below(second_phase.size())];
    sequence.operations.push_back(sample_operation(kind, kind, random));
  }
  return sequence;
}

const Operation* ComponentRun::next() {
  if (mismatch_ || results_.size() == sequence_.operations.size()) return nullptr;
  results_.emplace_back();
  return &sequence_.operations[results_.size() - 1];
}

void ComponentRun::add_result(fmt::string_view text, fmt::format_args arguments) {
  if (!results_.empty()) results_.back().append(results_.back().empty() ? "" : "; ").append(fmt::vformat(text, arguments));
}

void ComponentRun::fail(std::string_view code, fmt::string_view message, fmt::format_args arguments) {
  if (!mismatch_) mismatch_ = {std::string{code}, fmt::vformat(message, arguments), {message.data(), message.size()}};
}

}  // namespace squall::components
