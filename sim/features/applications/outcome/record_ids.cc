#include "sim/features/applications/outcome/record_ids.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <ranges>

#include "core/base/config_text.h"
#include "core/base/text.h"
#include "sim/features/applications/keys/text_file.h"

namespace squall::scenarios {
namespace {

bool is_binary_field(std::string_view text) {
  return std::ranges::any_of(text, [](char one) { return static_cast<unsigned char>(one) < '\t'; });
}

// One text for all notations of a number. Integers keep their text, so 007 is not 7.
std::string plain_number_of(std::string_view text) {
  constexpr std::int64_t zeros_max = 308;  // of a double
  // An exponent alone may belong to a hexadecimal id, such as 12e3.
  const bool has_notation = text.find_first_of(".+-", 1) != std::string_view::npos && JsonText::parse(text).is_number();
  const auto number = has_notation ? DecimalNumber::parse(text) : std::nullopt;
  if (!number) return std::string{text};
  if (number->digits.empty()) return "0";
  const std::string digits = (number->is_negative ? "-" : "") + number->digits;
  if (number->exponent < 0 || number->exponent > zeros_max) return fmt::format("{}e{:+}", digits, number->exponent);
  return digits + std::string(static_cast<std::size_t>(number->exponent), '0');
}

// Trims each part of an id, and applies `convert` to it.
template <class Convert>
std::string with_converted_parts(std::string_view id, const Convert& convert) {
  if (is_binary_field(id)) return std::string{id};
  std::string form;
  for (const auto range : std::views::split(id, '/'))
    form.append(convert(config_text::trim({range.begin(), range.end()}))).push_back('/');
  return form.substr(0, form.size() - 1);
}

// Equal for ids that programs commonly turn into each other.
std::string plain_form_of(std::string_view id) { return with_converted_parts(id, plain_number_of); }

// Whether the id is an integer that the text has only as a part of longer numbers, as 1 is in 1.7.
bool is_only_in_longer_numbers(std::string_view id, std::string_view text) {
  if (id.find_first_not_of("0123456789") != std::string_view::npos || is_binary_value(text) || !text.contains(id)) return false;
  const auto is_digit = [&](std::size_t at) { return at < text.size() && text[at] >= '0' && text[at] <= '9'; };
  for (std::size_t at = text.find(id); at != std::string_view::npos; at = text.find(id, at + 1)) {
    std::size_t end = at + id.size();
    if (is_digit(end) || (at > 0 && (is_digit(at - 1) || (at > 1 && text[at - 1] == '.' && is_digit(at - 2))))) continue;
    if (text.substr(end).starts_with('.')) end = text.find_first_not_of('0', end + 1);
    if (!is_digit(end)) return false;
  }
  return true;
}

}  // namespace

bool names_all_topics(const OutcomeSource& source) { return source.topic == "*" || source.topic.starts_with("!("); }

std::string describe(const OutcomeSource& source) {
  if (source.topic.starts_with("!(")) return "the output topics except " + source.topic.substr(2, source.topic.rfind(')') - 2);
  if (!source.topic.empty()) return source.topic == "*" ? "the output topics" : "the topic " + source.topic;
  if (!source.requests.empty()) return "the HTTP requests to " + source.requests;
  if (!source.stub.empty()) return source.stub == "*" || source.stub == "stub" ? "the stub" : "the stub " + source.stub;
  if (!source.file.empty()) return "the file " + source.file;
  return "the output of " + (source.command.empty() ? source.output : source.command.front());
}

bool is_binary_value(std::string_view bytes) {
  return is_binary_field(bytes) || std::ranges::any_of(bytes, [](char one) { return one > '\r' && one < '\x1b'; });
}

void KnownIds::add(const std::string& id, bool is_text) {
  ids_.insert(id);
  lengths_.insert(id.size());
  if (const std::string form = plain_form_of(id); !is_text && !form.empty()) by_plain_form_.emplace(form, id);
  const std::string trimmed = with_converted_parts(id, std::identity{});
  if (trimmed == id || trimmed.empty()) return;
  by_trimmed_form_.emplace(trimmed, id);
  lengths_.insert(trimmed.size());
}

std::optional<std::string> KnownIds::find(const std::string& id) const {
  if (contains(id)) return id;
  std::string trimmed = with_converted_parts(id, std::identity{});
  if (contains(trimmed)) return trimmed;
  if (const auto padded = by_trimmed_form_.find(trimmed); padded != by_trimmed_form_.end()) return padded->second;
  const auto found = by_plain_form_.find(plain_form_of(id));
  return found == by_plain_form_.end() ? std::nullopt : std::optional{found->second};
}

void KnownIds::search(std::string_view text, std::vector<std::string>& into) const {
  constexpr int escape_levels_max = 3;
  search_plain(text, into);
  std::string form{text};
  for (int level = 0; level < escape_levels_max && form.contains('\\'); ++level) {
    form = without_json_escapes(form);
    search_plain(form, into);
  }
  if (text.contains('%')) search_plain(percent_decoded(text), into);
  if (text.contains('+')) {
    form = text;
    std::ranges::replace(form, '+', ' ');  // as in a form
    search_plain(percent_decoded(form), into);
  }
  if (valid_utf8(text) != text) search_plain(decode_windows_1252(text), into);
  if (!text.contains("\"\"")) return;
  form.clear();
  for (std::size_t at = 0; at < text.size(); at += text.substr(at).starts_with("\"\"") ? 2U : 1U) form += text[at];
  search_plain(form, into);
}

void KnownIds::search_plain(std::string_view text, std::vector<std::string>& into) const {
  constexpr std::size_t unmistakable_length = 32;
  const bool is_binary = is_binary_value(text);
  const auto is_word = [&](std::size_t at) {
    return at < text.size() && std::isalnum(static_cast<unsigned char>(text[at])) != 0;
  };
  const auto splits_word = [&](std::size_t at) { return !is_binary && at > 0 && is_word(at - 1) && is_word(at); };
  for (std::size_t at = 0; at < text.size(); ++at) {
    for (const std::size_t length : lengths_) {
      if (at + length > text.size() || (length < unmistakable_length && (splits_word(at) || splits_word(at + length))))
        continue;
      if (contains(text.substr(at, length))) {
        into.emplace_back(text.substr(at, length));
      } else if (const auto other = by_trimmed_form_.find(text.substr(at, length)); other != by_trimmed_form_.end()) {
        into.push_back(other->second);
      }
    }
  }
}

IdReader::IdReader(const OutcomeSource& source) : searches_{source.searches_for_ids()} {
  for (const std::string& field : source.id) {
    if (!searches_) fields_.push_back(RecordField::parse(field).value());
  }
  for (const auto& [field, text] : source.where)
    where_.emplace_back(RecordField::parse(field).value(), BytePattern::parse(text).value());
  for (const auto& [field, text] : source.unless)
    unless_.emplace_back(RecordField::parse(field).value(), BytePattern::parse(text).value());
}

bool IdReader::selects(const UserRecord& record) const {
  const auto matches = [&](const auto& filter) {
    const std::optional<std::string> text = filter.first.of(record);
    return text && filter.second.matches_whole(*text);
  };
  return std::ranges::all_of(where_, matches) && std::ranges::none_of(unless_, matches);
}

bool IdReader::cannot_read(const StreamRecord& record) const {
  const auto is_unknown = [&](const RecordField& field) { return field.cannot_read(record.content); };
  const auto matches = [&](const auto& filter) {
    const std::optional<std::string> text = filter.first.of(record.content);
    return text && filter.second.matches_whole(*text);
  };
  const bool is_compressed = record.content.value && record.content.value->starts_with("\x1f\x8b");  // gzip
  if (!record.fits_no_schema && !is_compressed && std::ranges::none_of(fields_, is_unknown) &&
      std::ranges::none_of(where_ | std::views::keys, is_unknown))
    return false;
  const auto may_match = [&](const auto& filter) { return matches(filter) || is_unknown(filter.first); };
  return std::ranges::all_of(where_, may_match) && std::ranges::none_of(unless_, matches);
}

bool IdReader::is_batch(const UserRecord& record) const {
  return std::ranges::any_of(fields_, [&](const RecordField& field) { return field.is_in_batch(record); });
}

std::vector<std::string> IdReader::ids_named_by(const UserRecord& record, const KnownIds& known) const {
  std::vector<std::string> ids;
  const auto search = [&](std::string_view text) {
    std::vector<std::string> found;
    known.search(text, found);
    std::set<std::string_view> seen;
    for (const std::string& id : found) {
      if (seen.insert(id).second && !is_only_in_longer_numbers(id, text)) ids.push_back(id);
    }
  };
  const std::string_view text = record.value ? std::string_view{*record.value} : std::string_view{};
  // Where the text shows the id's field, the values of its other fields say nothing.
  if (fields_.size() == 1 && !is_binary_value(text)) {
    for (const std::string_view value : fields_.front().labelled_values(text)) {
      if (auto id = known.find(std::string{value})) {
        ids.push_back(*std::move(id));
      } else {
        search(value);
      }
    }
  }
  if (ids.empty()) search(text);
  return ids;
}

bool IdReader::labels_id(const UserRecord& record) const {
  return fields_.size() == 1 && record.value && !fields_.front().labelled_values(*record.value).empty();
}

bool IdReader::has_text_id(const UserRecord& record) const {
  return std::ranges::all_of(fields_, [&](const RecordField& field) { return field.is_json_string(record); });
}

std::optional<std::string> IdReader::id_of(const UserRecord& record) const {
  std::string id;
  for (const RecordField& field : fields_) {
    const std::optional<std::string> part = field.of(record);
    if (!part) return std::nullopt;
    id.append(id.empty() ? "" : "/")
        .append(is_binary_field(*part) || !field.may_be_padded() ? std::string_view{*part} : config_text::trim(*part));
  }
  return id.empty() ? std::nullopt : std::optional{id};
}

std::vector<std::string> IdReader::ids_of(const UserRecord& record, const KnownIds& known) const {
  std::vector<std::string> ids;
  if (const auto id = id_of(record)) {
    const auto padded = fields_.size() == 1 ? fields_.front().padded_cell_of(record) : std::nullopt;
    ids.push_back(padded && known.contains(*padded) ? *padded : known.find(*id).value_or(*id));
  }
  if (!searches_) return ids;
  known.search(record.key.value_or(""), ids);
  known.search(record.value.value_or(""), ids);
  for (const auto& [name, value] : record.headers) known.search(value.value_or(""), ids);
  std::set<std::string> seen;
  std::erase_if(ids, [&](const std::string& id) { return !seen.insert(id).second; });
  return ids;
}

}  // namespace squall::scenarios
