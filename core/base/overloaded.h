// Lambdas made into one visitor, for std::visit.
#pragma once

namespace squall {

template <class... F>
struct Overloaded : F... {
  using F::operator()...;
};

}  // namespace squall
