#include "sim/search/shrink/necessity.h"

#include <algorithm>

namespace squall::scenarios {

// The prior rises as a step runs out of edits: the needed ones are among those that are left.
double Necessity::harmful(const Step& step, std::span<const Edit> edits, std::size_t index) const {
  const double prior = step.together ? std::clamp(step.needed / static_cast<double>(edits.size()), 0.01, 0.5) : 0.5;
  const auto known = harmful_.find({step.name, edits[index].key});
  return known == harmful_.end() ? prior : std::max(prior, known->second);
}

Chunk Necessity::choose(const Step& step, std::span<const Edit> edits, double confidence, Random random) const {
  // The jitter mixes edits of equal probability into different chunks each time.
  std::vector<std::pair<double, std::size_t>> order;
  for (std::size_t index = 0; index < edits.size(); ++index) {
    const double risk = harmful(step, edits, index);
    const double jitter = step.together ? 1 + static_cast<double>(random.below(100)) / 500 : 1;
    if (risk < confidence) order.emplace_back(risk / (1 - risk) / edits[index].gain * jitter, index);
  }
  std::ranges::sort(order);
  Chunk chunk;
  double gain = 0;
  double harmless = 1;
  for (const auto& [cost, index] : order) {
    gain += step.gain * edits[index].gain;
    harmless *= 1 - harmful(step, edits, index);
    if (gain * harmless <= chunk.gain) break;
    chunk.edits.push_back(index);
    chunk.gain = gain * harmless;
    if (!step.together) break;
  }
  std::ranges::sort(chunk.edits);
  return chunk;
}

void Necessity::passed(const Step& step, std::span<const Edit> edits, const Chunk& chunk, double rate) {
  double harmless = 1;
  for (const std::size_t index : chunk.edits) harmless *= 1 - harmful(step, edits, index);
  for (const std::size_t index : chunk.edits) {
    const double posterior = harmful(step, edits, index) / (1 - rate * harmless);
    harmful_[{step.name, edits[index].key}] = std::min(posterior, 1.0);
  }
}

void Necessity::forget(const Step& step, std::span<const Edit> edits, const Chunk& chunk) {
  for (const std::size_t index : chunk.edits) harmful_.erase({step.name, edits[index].key});
}

void Necessity::doubt(double most) {
  for (auto& [edit, probability] : harmful_) probability = std::min(probability, most);
}

}  // namespace squall::scenarios
