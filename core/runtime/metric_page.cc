#include "core/runtime/metric_page.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/bytes.h"
#include "core/base/crc32c.h"
#include "core/base/text.h"

namespace squall::runtime {
namespace {

constexpr std::size_t label_bytes_max = 256;

bool is_plain_label(std::string_view bytes) {
  const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  return bytes.size() <= label_bytes_max && std::ranges::all_of(bytes, is_plain);
}

void append_integer(std::string& out, std::int64_t value) {
  const fmt::format_int digits{value};
  out.append(digits.data(), digits.size());
}

// Exact, and without trailing zeros.
void append_seconds(std::string& out, std::uint64_t ns) {
  constexpr std::uint64_t second = 1'000'000'000;
  append_integer(out, static_cast<std::int64_t>(ns / second));
  if (ns % second == 0) return;
  const fmt::format_int digits{second + ns % second};
  const std::string_view fraction{digits.data() + 1, digits.size() - 1};
  out.append(".").append(fraction.substr(0, fraction.find_last_not_of('0') + 1));
}

}  // namespace

std::string label_value(std::string_view bytes) {
  if (bytes.size() <= label_bytes_max && (is_plain_label(bytes) || printable(bytes) == bytes)) return std::string{bytes};
  constexpr std::size_t kept_bytes = 60;  // each may become four
  return fmt::format("{}~{:08x}", printable(bytes.substr(0, kept_bytes)), crc32c(as_bytes(bytes)));
}

Labels Labels::opened(std::string_view key, std::size_t value_size) const {
  Labels longer;
  longer.text_.reserve(text_.size() + key.size() + value_size + 4);
  longer.text_.append(text_).append(text_.empty() ? "" : ",").append(key).append("=\"");
  return longer;
}

Labels Labels::with(std::string_view key, std::string_view value) const {
  Labels longer = opened(key, value.size());
  if (is_plain_label(value)) {
    longer.text_ += value;
  } else {
    for (const char c : label_value(value)) {
      if (c == '"' || c == '\\') longer.text_ += '\\';
      longer.text_ += c;
    }
  }
  longer.text_ += '"';
  return longer;
}

Labels Labels::with(std::string_view key, std::int64_t value) const {
  Labels longer = opened(key, sizeof value);
  append_integer(longer.text_, value);
  longer.text_ += '"';
  return longer;
}

void MetricPage::Family::begin_line(std::string_view suffix, std::string_view labels) {
  lines_.append(name_).append(suffix);
  if (!labels.empty()) lines_.append("{").append(labels).append("}");
  lines_ += ' ';
}

void MetricPage::Family::add_line(std::string_view suffix, std::string_view labels, std::int64_t value) {
  begin_line(suffix, labels);
  append_integer(lines_, value);
  lines_ += '\n';
}

void MetricPage::Family::add(const Labels& labels, Duration value) {
  begin_line({}, labels.text());
  append_seconds(lines_, static_cast<std::uint64_t>(std::max<std::int64_t>(value.count(), 0)));
  lines_ += '\n';
}

void MetricPage::Family::add(const Labels& labels, const Histogram& value) {
  std::int64_t total = 0;
  for (std::size_t bucket = 0; bucket < Histogram::bucket_count; ++bucket) {
    std::string bound = bucket + 1 == Histogram::bucket_count ? "+Inf" : "";
    if (bound.empty()) append_seconds(bound, static_cast<std::uint64_t>(Histogram::bounds[bucket]));
    total += static_cast<std::int64_t>(value.counts[bucket]);
    add_line("_bucket", labels.with("le", bound).text(), total);
  }
  begin_line("_sum", labels.text());
  append_seconds(lines_, value.sum_ns);
  lines_ += '\n';
  add_line("_count", labels.text(), total);
}

MetricPage::Family& MetricPage::family(std::string_view name) {
  const auto found = families_.find(name);
  return found != families_.end() ? found->second : families_.try_emplace(std::string{name}, name).first->second;
}

}  // namespace squall::runtime
