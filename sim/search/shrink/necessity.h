// Chooses which edits to try together: probabilistic delta debugging, extended to failures that reproduce only sometimes.
//
// Each edit has a probability of being harmful, that is, of removing something that the failure needs. A trial without harmful
// edits fails at the reproduction rate. A trial that passes raises the probability of its edits by Bayes' rule: a little if the
// rate is low or the edits are many. So chunks get smaller, and the number of retries follows from the rate.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "core/base/random.h"
#include "sim/search/shrink/edits.h"

namespace squall::scenarios {

struct Chunk {
  std::vector<std::size_t> edits;  // indices, ascending; empty if there is nothing left to try
  double gain = 0;                 // expected, if the failure always reproduced
};

class Necessity {
 public:
  // The chunk with the highest expected gain, among the edits that are harmful with a probability below `confidence`.
  [[nodiscard]] Chunk choose(const Step& step, std::span<const Edit> edits, double confidence, Random random) const;
  // A trial of `chunk` passed, although `rate` of such trials fail when their edits are harmless.
  void passed(const Step& step, std::span<const Edit> edits, const Chunk& chunk, double rate);
  // The edits of `chunk` were made. Their keys may come back, for example to halve a duration again.
  void forget(const Step& step, std::span<const Edit> edits, const Chunk& chunk);
  // Lowers every probability to at most `most`, because an edit can become harmless when other things are removed.
  void doubt(double most);

 private:
  [[nodiscard]] double harmful(const Step& step, std::span<const Edit> edits, std::size_t index) const;

  std::map<std::pair<std::string_view, std::string>, double> harmful_;  // by step name and edit key
};

}  // namespace squall::scenarios
