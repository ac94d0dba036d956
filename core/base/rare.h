// A value that most of its owners never need other than as it is by default: until one changes it, it takes a pointer there.
#pragma once

#include <memory>

namespace squall {

template <class T>
class Rare {
 public:
  Rare() = default;
  Rare(const Rare& other) : own_{other.own_ ? std::make_unique<T>(*other.own_) : nullptr} {}
  Rare(Rare&& other) noexcept = default;
  Rare& operator=(const Rare& other) {
    if (this != &other) *this = Rare{other};
    return *this;
  }
  Rare& operator=(Rare&& other) noexcept = default;
  ~Rare() = default;

  [[nodiscard]] const T& operator*() const { return own_ ? *own_ : default_; }
  [[nodiscard]] const T* operator->() const { return &**this; }
  // Good until `reset`.
  [[nodiscard]] T& change() {
    if (!own_) own_ = std::make_unique<T>();
    return *own_;
  }
  void reset() { own_.reset(); }
  bool operator==(const Rare& other) const { return own_ == other.own_ || **this == *other; }

 private:
  static const T default_;  // not a function's own: then each look would ask first whether it has been made

  std::unique_ptr<T> own_;
};

template <class T>
const T Rare<T>::default_{};

}  // namespace squall
