#include "tools/doctor/sources/exposition.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <unordered_map>

namespace squall::doctor {
namespace {

constexpr std::size_t exposition_line_bytes_max = std::size_t{1} << 20;
// As seconds this is the year 5138, and as milliseconds 1973. OpenMetrics counts seconds, and Prometheus text milliseconds.
constexpr double first_time_in_ms = 1e11;

bool is_blank(char c) { return c == ' ' || c == '\t'; }
bool is_name_start(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c == ':'; }
bool is_name_part(char c) { return is_name_start(c) || (c >= '0' && c <= '9'); }

void skip_blanks(std::string_view& text) {
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
}

bool skip_char(std::string_view& text, char wanted) {
  skip_blanks(text);
  if (!text.starts_with(wanted)) return false;
  text.remove_prefix(1);
  return true;
}

std::string_view take_word(std::string_view& text) {
  skip_blanks(text);
  std::size_t end = 0;
  while (end < text.size() && !is_blank(text[end])) ++end;
  const std::string_view word = text.substr(0, end);
  text.remove_prefix(end);
  return word;
}

// Quotes input for an error message, without control characters.
std::string excerpt_of(std::string_view text) {
  constexpr std::size_t length_max = 40;
  if (text.empty()) return "the end of the line";
  std::string shown{text.substr(0, length_max)};
  std::ranges::replace_if(shown, [](char c) { return c < ' ' || c > '~'; }, '?');
  return fmt::format("'{}{}'", shown, text.size() > length_max ? "..." : "");
}

// Reads a string after its opening quote.
std::expected<std::string, std::string> take_quoted(std::string_view& text) {
  std::string value;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '"') {
      text.remove_prefix(i + 1);
      return value;
    }
    if (text[i] == '\\' && i + 1 < text.size()) {
      const char escaped = text[++i];
      if (escaped != 'n' && escaped != '"' && escaped != '\\') value += '\\';  // OpenMetrics keeps an unknown escape
      value += escaped == 'n' ? '\n' : escaped;
    } else {
      value += text[i];
    }
  }
  return std::unexpected{"a closing quote is missing"};
}

// Reads a plain name, or a quoted one as Prometheus 3 writes it.
std::expected<std::string, std::string> take_name(std::string_view& text, std::string_view what) {
  if (skip_char(text, '"')) return take_quoted(text);
  if (text.empty() || !is_name_start(text.front())) {
    return std::unexpected{fmt::format("expected a {} name, found {}", what, excerpt_of(text))};
  }
  const auto length = static_cast<std::size_t>(std::ranges::find_if_not(text, is_name_part) - text.begin());
  std::string name{text.substr(0, length)};
  text.remove_prefix(length);
  return name;
}

std::expected<SeriesName, std::string> parse_series_name(std::string_view text) {
  SeriesName series;
  if (!text.starts_with('{')) {
    auto metric = take_name(text, "metric");
    if (!metric) return std::unexpected{metric.error()};
    series.metric = *std::move(metric);
    if (text.empty()) return series;
  }
  if (!skip_char(text, '{')) return std::unexpected{"expected '{' or a value after the metric name, found " + excerpt_of(text)};
  while (!skip_char(text, '}')) {
    auto name = take_name(text, "label");
    if (!name) return std::unexpected{name.error()};
    if (skip_char(text, '=')) {
      if (!skip_char(text, '"')) return std::unexpected{fmt::format("the value of label {} needs quotes", excerpt_of(*name))};
      auto value = take_quoted(text);
      if (!value) return std::unexpected{value.error()};
      series.labels.emplace_back(*std::move(name), *std::move(value));
    } else if (series.metric.empty()) {
      series.metric = *std::move(name);
    } else {
      return std::unexpected{fmt::format("expected '=' after label {}", excerpt_of(*name))};
    }
    if (!skip_char(text, ',') && !text.starts_with('}'))
      return std::unexpected{"expected ',' or '}', found " + excerpt_of(text)};
  }
  if (series.metric.empty()) return std::unexpected{"the metric name is missing"};
  std::ranges::sort(series.labels);
  const auto twice = std::ranges::adjacent_find(series.labels, {}, [](const auto& label) -> auto& { return label.first; });
  if (twice != series.labels.end()) return std::unexpected{fmt::format("label {} appears twice", excerpt_of(twice->first))};
  std::erase_if(series.labels, [](const auto& label) { return label.second.empty(); });
  return series;
}

// Finds the end of `name{labels}` without checking its syntax.
std::size_t series_text_length(std::string_view line) {
  std::size_t name_end = 0;
  while (name_end < line.size() && line[name_end] != '{' && !is_blank(line[name_end])) ++name_end;
  std::size_t i = name_end;
  while (i < line.size() && is_blank(line[i])) ++i;
  if (i == line.size() || line[i] != '{') return name_end;
  for (bool quoted = false; i < line.size(); ++i) {
    if (line[i] == '"') {
      quoted = !quoted;
    } else if (line[i] == '\\') {
      ++i;
    } else if (line[i] == '}' && !quoted) {
      return i + 1;
    }
  }
  return line.size();
}

std::optional<double> parse_float_word(std::string_view word) {
  if (word.starts_with('+') && !word.starts_with("+-")) word.remove_prefix(1);
  double value = 0;
  const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), value);
  if (error != std::errc{} || end != word.data() + word.size()) return std::nullopt;
  return value;
}

}  // namespace

std::string_view SeriesName::label(std::string_view name) const {
  for (const auto& [key, value] : labels) {
    if (key == name) return value;
  }
  return {};
}

void SeriesName::set_label(std::string_view name, std::string_view value) {
  std::pair<std::string, std::string> added{name, value};  // copied first: the views may point into `labels`
  std::erase_if(labels, [&](const auto& label) { return label.first == added.first; });
  if (added.second.empty()) return;
  const auto place = std::ranges::lower_bound(labels, added);
  labels.insert(place, std::move(added));
}

// The series by the 128-bit hash of their text, which takes a third of the memory of the text itself.
struct ExpositionParser::KnownSeries {
  using Key = std::pair<std::uint64_t, std::uint64_t>;
  struct FirstHalf {
    std::size_t operator()(const Key& key) const noexcept { return key.first; }
  };
  std::unordered_map<Key, std::optional<SampleSink::Handle>, FirstHalf> handles;
};

ExpositionParser::ExpositionParser(SampleSink& sink) : sink_{sink}, known_{std::make_unique<KnownSeries>()} {}
ExpositionParser::~ExpositionParser() = default;

std::expected<void, ExpositionError> ExpositionParser::feed(std::string_view text) {
  for (std::size_t end = text.find('\n'); end != std::string_view::npos; end = text.find('\n')) {
    std::string_view line = text.substr(0, end);
    if (!unfinished_.empty()) line = unfinished_.append(line);
    if (auto taken = take_line(line); !taken) return taken;
    unfinished_.clear();
    text.remove_prefix(end + 1);
  }
  unfinished_.append(text);
  if (unfinished_.size() > exposition_line_bytes_max) {
    return std::unexpected{ExpositionError{.line = line_ + 1, .message = "the line is longer than 1 MiB"}};
  }
  return {};
}

std::expected<ExpositionSummary, ExpositionError> ExpositionParser::finish() {
  std::optional<ExpositionError> truncation;
  const std::size_t first = unfinished_.find_first_not_of(" \t\r");
  if (first != std::string::npos) {
    // Before the first sample nothing can be lost, and a syntax error says more about a file of another type.
    if (samples_ == 0 || std::string_view{unfinished_}.substr(first).starts_with("# EOF")) {
      if (auto taken = take_line(unfinished_); !taken) return std::unexpected{taken.error()};
    } else {
      truncation = {.line = line_ + 1, .message = "the last line has no line feed and was ignored"};
    }
  }
  if (!truncation && needs_eof_) truncation = {.line = line_, .message = "OpenMetrics text must end with '# EOF'"};
  return ExpositionSummary{.samples = samples_, .truncation = std::move(truncation)};
}

std::expected<void, ExpositionError> ExpositionParser::take_line(std::string_view line) {
  ++line_;
  if (line_ == 1 && (line.starts_with("\xFF\xFE") || line.starts_with("\xFE\xFF"))) {
    return std::unexpected{
        ExpositionError{.line = 1, .message = "the text is UTF-16; convert it with `iconv -f UTF-16 -t UTF-8`"}};
  }
  if (line.starts_with("\xEF\xBB\xBF")) line.remove_prefix(3);  // on any line, because files may have been concatenated
  while (!line.empty() && (line.back() == '\r' || is_blank(line.back()))) line.remove_suffix(1);
  skip_blanks(line);
  Failure failure;
  if (line.contains('\r')) {
    failure = "a carriage return is inside the line; lines must end with LF or CRLF";
  } else if (line.starts_with('#')) {
    if (line == "# EOF") needs_eof_ = false;
    if (line.starts_with("# UNIT ")) needs_eof_ = true;
  } else if (!line.empty()) {
    failure = take_sample(line);
  }
  if (failure) return std::unexpected{ExpositionError{.line = line_, .message = *std::move(failure)}};
  return {};
}

// Sets `series_text_` and `series_` to the series that starts the line.
ExpositionParser::Failure ExpositionParser::select_series(std::string_view line) {
  // OpenMetrics lists the samples of a series together.
  if (series_text_.ends_with('}') && line.starts_with(series_text_)) return std::nullopt;
  series_text_ = line.substr(0, series_text_length(line));
  const XXH128_hash_t hash = XXH3_128bits(series_text_.data(), series_text_.size());
  const auto [known, is_new] = known_->handles.try_emplace({hash.low64, hash.high64});
  if (is_new) {
    auto name = parse_series_name(series_text_);
    if (!name) return name.error();
    known->second = sink_.open_series(*std::move(name));
  }
  series_ = known->second;
  return std::nullopt;
}

ExpositionParser::Failure ExpositionParser::take_sample(std::string_view line) {
  if (Failure failure = select_series(line)) return failure;
  line.remove_prefix(series_text_.size());
  std::string_view word = take_word(line);
  const std::optional<double> value = parse_float_word(word);
  if (!value) return "expected a number, found " + excerpt_of(word);
  std::optional<std::int64_t> time_ms;
  word = take_word(line);
  if (!word.empty() && word != "#") {
    const auto parsed = parse_time(word);
    if (!parsed) return parsed.error();
    time_ms = *parsed;
    word = take_word(line);
  }
  if (!word.empty() && word != "#") return fmt::format("unexpected {} after the timestamp", excerpt_of(word));
  if (word == "#") {
    if (!skip_char(line, '{')) return "expected an exemplar after '#', found " + excerpt_of(line);
    needs_eof_ = true;
  }
  ++samples_;
  return series_ ? sink_.add_sample(*series_, time_ms, *value) : std::nullopt;
}

std::expected<std::int64_t, std::string> ExpositionParser::parse_time(std::string_view word) {
  const std::optional<double> time = parse_float_word(word);
  if (!time || !(*time >= 0 && *time < first_time_in_ms * 1000)) {
    return std::unexpected{"expected a Unix timestamp in seconds or milliseconds, found " + excerpt_of(word)};
  }
  if (*time >= first_time_in_ms) return std::llround(*time);
  needs_eof_ = true;
  return std::llround(*time * 1000);
}

}  // namespace squall::doctor
