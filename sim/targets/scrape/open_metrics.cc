#include "sim/targets/scrape/open_metrics.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

namespace squall::scenarios {
namespace {

// Removes the text up to the first `separator`, and the separator, from `text`.
std::string_view take_field(std::string_view& text, char separator) {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), field.size() + 1));
  return field;
}

// Removes the first `name="value"` and its comma. A value may contain commas and escaped quotes.
std::string_view take_label(std::string_view& labels) {
  std::size_t end = std::min(labels.find('"'), labels.size()) + 1;
  while (end < labels.size() && labels[end] != '"') end += labels[end] == '\\' ? 2U : 1U;
  const std::string_view label = labels.substr(0, end + 1);
  labels.remove_prefix(std::min(labels.size(), end + 2));
  return label;
}

bool is_sample_of_histogram(std::string_view sample, std::string_view histogram) {
  if (!sample.starts_with(histogram)) return false;
  const std::string_view suffix = sample.substr(histogram.size());
  return suffix == "_bucket" || suffix == "_sum" || suffix == "_count";
}

// Prometheus' format escapes backslashes and newlines in help texts. OpenMetrics also escapes quotes.
std::string open_metrics_help(std::string_view help) {
  std::string escaped;
  for (const char character : help) {
    if (character == '"') escaped += '\\';
    escaped += character;
  }
  return escaped;
}

}  // namespace

OpenMetricsWriter::Family& OpenMetricsWriter::family_named(std::string_view name) {
  const auto found = families_.find(name);
  return found != families_.end() ? found->second : families_[std::string{name}];
}

void OpenMetricsWriter::add_scrape(std::string_view instance, WallTime started, const ScrapeResult& result) {
  overflowed_ = bytes_ >= bytes_max_;
  if (overflowed_) return;
  const std::string target_labels = fmt::format(R"(instance="{}",job="squall")", instance);
  const std::string timestamp = fmt::format("{}.{:03}", to_ms(started) / 1'000, to_ms(started) % 1'000);
  const auto took_us = std::chrono::duration_cast<std::chrono::microseconds>(result.took).count();
  add_page(fmt::format("# HELP up 1 if the scrape succeeded, else 0.\n# TYPE up gauge\nup {}\n"
                       "# HELP scrape_duration_seconds Duration of the scrape.\n# TYPE scrape_duration_seconds gauge\n"
                       "scrape_duration_seconds {}.{:06}\n",
                       result.page ? 1 : 0, took_us / 1'000'000, took_us % 1'000'000),
           target_labels, timestamp);
  if (result.page) add_page(*result.page, target_labels, timestamp);
}

void OpenMetricsWriter::add_page(std::string_view page, std::string_view target_labels, std::string_view timestamp) {
  std::string_view family_name;
  Family* family = nullptr;
  while (!page.empty()) {
    std::string_view line = take_field(page, '\n');
    if (line.starts_with("# TYPE ") || line.starts_with("# HELP ")) {
      const bool is_type = line.starts_with("# TYPE ");
      line.remove_prefix(std::string_view{"# TYPE "}.size());
      family_name = take_field(line, ' ');
      family = &family_named(family_name);
      if (is_type && line != "untyped") family->type = line;
      if (!is_type && family->help.empty()) family->help = open_metrics_help(line);
    } else if (!line.starts_with('#') && line.contains(' ')) {
      const std::string_view name = line.substr(0, line.find_first_of("{ "));
      const bool is_declared =
          family != nullptr &&
          (name == family_name || (family->type == "histogram" && is_sample_of_histogram(name, family_name)));
      add_sample(is_declared ? *family : family_named(name), line, target_labels, timestamp);
    }
  }
}

void OpenMetricsWriter::add_sample(Family& family, std::string_view line, std::string_view target_labels,
                                   std::string_view timestamp) {
  const std::string_view series = line.substr(0, line.rfind(' '));
  const std::string_view value = line.substr(series.size() + 1);
  std::string_view labels = series;
  const std::string_view name = take_field(labels, '{');
  if (labels.ends_with('}')) labels.remove_suffix(1);

  label_key_ = target_labels;
  if (family.type == "histogram") {
    for (std::string_view rest = labels; !rest.empty();) {
      const std::string_view label = take_label(rest);
      if (!label.starts_with("le=")) label_key_ += label;
    }
  } else {
    label_key_ += labels;
  }
  const auto [entry, is_new] = family.index_of_labels.try_emplace(label_key_, family.samples.size());
  std::string& samples = is_new ? family.samples.emplace_back() : family.samples[entry->second];

  const std::size_t size_before = samples.size();
  samples.append(name).append("{").append(target_labels).append(labels.empty() ? "" : ",").append(labels).append("} ");
  samples.append(value).append(" ").append(timestamp).append("\n");
  bytes_ += samples.size() - size_before;
}

std::string OpenMetricsWriter::text() const {
  constexpr std::string_view counter_suffix = "_total";
  constexpr std::size_t metadata_bytes = 512;  // an estimate, per family
  std::string text;
  text.reserve(bytes_ + (families_.size() + 1) * metadata_bytes);
  for (const auto& [full_name, family] : families_) {
    if (family.samples.empty()) continue;
    std::string_view name = full_name;
    std::string_view type = family.type;
    if (type == "counter") {
      // An OpenMetrics counter is declared without the suffix, so its name may be taken by another family.
      const std::string_view stem = name.substr(0, name.size() - std::min(name.size(), counter_suffix.size()));
      if (name.ends_with(counter_suffix) && !families_.contains(stem)) {
        name = stem;
      } else {
        type = "unknown";
      }
    }
    text += fmt::format("# TYPE {} {}\n", name, type);
    if (!family.help.empty()) text += fmt::format("# HELP {} {}\n", name, family.help);
    for (const std::string& samples : family.samples) text += samples;
  }
  text += "# EOF\n";
  return text;
}

}  // namespace squall::scenarios
