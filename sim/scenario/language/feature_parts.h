// The structs that features add to a table of a scenario, by their type. A feature declares them in its own folder.
#pragma once

#include <any>
#include <list>

namespace squall::scenarios {

class FeatureParts {
 public:
  // Creates the part at the first call. The reference stays valid.
  template <class Part>
  [[nodiscard]] Part& get() {
    for (std::any& one : parts_) {
      if (Part* const part = std::any_cast<Part>(&one)) return *part;
    }
    return parts_.emplace_back().emplace<Part>();
  }

  // A part that was never created has its default.
  template <class Part>
  [[nodiscard]] const Part& get() const {
    for (const std::any& one : parts_) {
      if (const Part* const part = std::any_cast<Part>(&one)) return *part;
    }
    static const Part unset{};
    return unset;
  }

 private:
  std::list<std::any> parts_;
};

}  // namespace squall::scenarios
