// The effects of the faults of the object store.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "core/base/plural.h"
#include "sim/targets/sim/simulated_faults.h"
#include "sim/world/object_store.h"

namespace squall::scenarios {
namespace {

using sim::StoreEffect;

struct StoreFaultMode {
  std::string_view word;
  StoreEffect effect;
  std::string_view description;
};

constexpr auto store_fault_modes = std::to_array<StoreFaultMode>({
    {"refuse", StoreEffect::refuse, "refuses the connections"},
    {"timeout", StoreEffect::timeout, "does not respond to the requests"},
    {"error", StoreEffect::error, "returns InternalError for the requests"},
    {"denied", StoreEffect::denied, "rejects the credentials"},
    {"no_bucket", StoreEffect::no_bucket, "returns NoSuchBucket for the requests"},
    {"applied", StoreEffect::applied, "applies, but does not confirm,"},
    {"lost", StoreEffect::lost, "drops"},
    {"late", StoreEffect::late, "fails, and later applies,"},
    {"corrupt", StoreEffect::corrupt, "confirms, but corrupts,"},
    {"any", StoreEffect::unknown, "leaves unknown the outcome of"},
});

// Sets the parameters of `fault`, and returns what the store does.
std::string sample_store_fault(const FaultSpec& spec, Random& random, sim::StoreFault& fault) {
  if (spec.kind == FaultKind::store_slow) {
    fault.effect = StoreEffect::slow;
    fault.delay = spec.value("add").draw_duration(random);
    fault.bytes_per_second = sample_count(spec, "limit", random);
    const std::string limit = show_quantity(static_cast<std::int64_t>(fault.bytes_per_second), Unit::bytes);
    return fmt::format("adds {}{} to the requests", show(fault.delay),
                       fault.bytes_per_second == 0 ? "" : fmt::format(" and a limit of {}/s", limit));
  }
  if (spec.kind != FaultKind::store_outage) fault.per_million = static_cast<std::uint32_t>(sample_count(spec, "rate", random));
  const std::string share = show_quantity(fault.per_million, Unit::probability);
  if (spec.kind == FaultKind::store_throttle) {
    fault.effect = StoreEffect::throttle;
    return fmt::format("returns SlowDown for {} of the requests", share);
  }
  const StoreFaultMode& mode =
      *std::ranges::find(store_fault_modes, spec.value("mode").draw_word(random), &StoreFaultMode::word);
  fault.effect = mode.effect;
  if (spec.kind == FaultKind::store_outage) return std::string{mode.description};
  fault.delay = spec.value("max").draw_duration(random);
  return fmt::format("{} {} of the writes", mode.description, share);
}

}  // namespace

std::optional<AppliedFault> SimulatedFaults::inject_on_store(const FaultSpec& spec, const std::vector<NodeIndex>& brokers,
                                                             Random& random) {
  sim::ObjectStore* const store = simulation_.object_store();
  if (store == nullptr) return std::nullopt;
  AppliedFault applied{.lasts = spec.value("for").draw_duration(random)};
  if (spec.kind == FaultKind::store_damage) {
    const std::size_t count = std::min<std::size_t>(sample_count(spec, "objects", random), store->bucket().objects().size());
    const std::string mode = spec.value("mode").draw_word(random);
    if (count == 0) return std::nullopt;
    applied.id = store->damage_objects(count, mode == "corrupt", random);
    applied.description = fmt::format("the store has {} for {}", counted(count, mode + " object"), show(applied.lasts));
  } else {
    if (brokers.empty()) return std::nullopt;
    sim::StoreFault fault{.nodes = {brokers.begin(), brokers.end()}};
    const std::string effect = sample_store_fault(spec, random, fault);
    const std::string who = brokers.size() == 1 ? nodes_.machine(brokers.front()).name() : counted(brokers.size(), "broker");
    applied.id = store->inject(std::move(fault), fault_info(spec.kind).name, "store");
    applied.description = fmt::format("the store {} of {} for {}", effect, who, show(applied.lasts));
  }
  applied.undo = [this, id = applied.id] { simulation_.end_fault(id); };
  return applied;
}

}  // namespace squall::scenarios
