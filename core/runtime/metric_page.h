// The samples of one scrape, in Prometheus' text format. Samples may be added in any order; each family keeps its own lines.
#pragma once

#include <concepts>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "core/base/time.h"
#include "core/runtime/metrics.h"

namespace squall::runtime {

// Any bytes as a label value. Printable UTF-8 of up to 256 bytes stays as it is. Anything else is shortened, escaped as `\xNN`,
// and followed by `~` and a checksum, so that different values stay different. Applying it twice changes nothing.
[[nodiscard]] std::string label_value(std::string_view bytes);

class Labels {
 public:
  // Applies `label_value`.
  [[nodiscard]] Labels with(std::string_view key, std::string_view value) const;
  [[nodiscard]] Labels with(std::string_view key, std::int64_t value) const;
  [[nodiscard]] std::string_view text() const { return text_; }  // without the braces

 private:
  [[nodiscard]] Labels opened(std::string_view key, std::size_t value_size) const;

  std::string text_;
};

class MetricPage {
 public:
  // The caller adds each set of labels at most once.
  class Family {
   public:
    explicit Family(std::string_view name) : name_{name} {}

    template <std::integral Integer>
    void add(const Labels& labels, Integer value) {
      add_line({}, labels.text(), static_cast<std::int64_t>(value));
    }
    void add(const Labels& labels, Duration value);  // in seconds
    void add(const Labels& labels, const Histogram& value);
    [[nodiscard]] const std::string& lines() const { return lines_; }

   private:
    friend class MetricPage;
    void begin_line(std::string_view suffix, std::string_view labels);
    void add_line(std::string_view suffix, std::string_view labels, std::int64_t value);

    std::string name_;
    std::string lines_;
  };

  // The reference is valid as long as the page.
  [[nodiscard]] Family& family(std::string_view name);
  template <class Value>
  void set(std::string_view name, const Value& value) {
    family(name).add({}, value);
  }
  // `name` may end in labels with their braces.
  template <std::integral Integer>
  void add_named(std::string_view name, Integer value) {
    const std::string_view bare = name.substr(0, name.find('{'));
    family(bare).add_line(name.substr(bare.size()), {}, static_cast<std::int64_t>(value));
  }

  [[nodiscard]] const std::map<std::string, Family, std::less<>>& families() const { return families_; }

 private:
  std::map<std::string, Family, std::less<>> families_;
};

}  // namespace squall::runtime
