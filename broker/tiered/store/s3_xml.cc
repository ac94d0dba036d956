#include "broker/tiered/store/s3_xml.h"

#include <expat.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <memory>
#include <utility>

namespace squall::broker {
namespace {

// Expat may call handlers after it was stopped, so each one checks `has_failed`.
struct S3TreeBuilder {
  static constexpr std::size_t depth_max = 16;

  XML_Parser parser = nullptr;
  std::vector<S3Element> open = std::vector<S3Element>(1);  // the first one receives the root
  bool has_failed = false;

  void fail() {
    has_failed = true;
    (void)XML_StopParser(parser, XML_FALSE);
  }

  static void on_start(void* context, const XML_Char* name, const XML_Char** /*attributes*/) {
    auto& builder = *static_cast<S3TreeBuilder*>(context);
    if (builder.open.size() > depth_max) builder.fail();
    if (!builder.has_failed) builder.open.push_back({.name = name});
  }

  static void on_end(void* context, const XML_Char* /*name*/) {
    auto& builder = *static_cast<S3TreeBuilder*>(context);
    if (builder.has_failed) return;
    S3Element closed = std::move(builder.open.back());
    builder.open.pop_back();
    builder.open.back().children.push_back(std::move(closed));
  }

  static void on_text(void* context, const XML_Char* text, int length) {
    static_cast<S3TreeBuilder*>(context)->open.back().text.append(text, static_cast<std::size_t>(length));
  }

  static void on_doctype(void* context, const XML_Char* /*name*/, const XML_Char* /*system_id*/, const XML_Char* /*public_id*/,
                         int /*has_internal_subset*/) {
    static_cast<S3TreeBuilder*>(context)->fail();
  }
};

}  // namespace

std::string_view S3Element::value(std::string_view child) const {
  const auto found = std::ranges::find(children, child, &S3Element::name);
  return found == children.end() ? std::string_view{} : found->text;
}

std::optional<S3Element> parse_s3_xml(std::string_view document) {
  document.remove_prefix(std::min(document.find_first_not_of(" \t\r\n"), document.size()));
  if (document.empty() || document.size() > std::size_t{std::numeric_limits<int>::max()}) return std::nullopt;
  const std::unique_ptr<XML_ParserStruct, decltype(&XML_ParserFree)> parser{XML_ParserCreate(nullptr), &XML_ParserFree};
  if (parser == nullptr) return std::nullopt;
  S3TreeBuilder builder{.parser = parser.get()};
  XML_SetUserData(parser.get(), &builder);
  XML_SetElementHandler(parser.get(), &S3TreeBuilder::on_start, &S3TreeBuilder::on_end);
  XML_SetCharacterDataHandler(parser.get(), &S3TreeBuilder::on_text);
  XML_SetStartDoctypeDeclHandler(parser.get(), &S3TreeBuilder::on_doctype);
  const XML_Status status = XML_Parse(parser.get(), document.data(), static_cast<int>(document.size()), XML_TRUE);
  if (status != XML_STATUS_OK || builder.has_failed) return std::nullopt;
  return std::move(builder.open.front().children.front());
}

std::optional<WallTime> parse_s3_time(std::string_view text) {
  constexpr std::string_view pattern = "0000-00-00T00:00:00";
  const auto is_digit = [](char one) { return one >= '0' && one <= '9'; };
  const auto fits = [&](char one, char expected) { return expected == '0' ? is_digit(one) : one == expected; };
  if (!std::ranges::equal(text.substr(0, pattern.size()), pattern, fits)) return std::nullopt;
  const auto number = [&](std::size_t at, std::size_t digits) {
    unsigned value = 0;
    for (const char digit : text.substr(at, digits)) value = value * 10 + static_cast<unsigned>(digit - '0');
    return value;
  };
  const std::chrono::year_month_day date{std::chrono::year{static_cast<int>(number(0, 4))}, std::chrono::month{number(5, 2)},
                                         std::chrono::day{number(8, 2)}};
  if (!date.ok() || number(11, 2) > 23 || number(14, 2) > 59 || number(17, 2) > 60) return std::nullopt;
  std::int64_t ms = (number(11, 2) * 3600 + number(14, 2) * 60 + number(17, 2)) * 1000;
  text.remove_prefix(pattern.size());
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    for (int weight = 100; !text.empty() && is_digit(text.front()); weight /= 10, text.remove_prefix(1)) {
      ms += (text.front() - '0') * weight;
    }
  }
  if (text != "Z" && text != "+00:00") return std::nullopt;
  return WallTime{std::chrono::sys_days{date}.time_since_epoch() + std::chrono::milliseconds{ms}};
}

std::string s3_xml_escaped(std::string_view text) {
  std::string escaped;
  for (const char one : text) {
    switch (one) {
      case '&': escaped += "&amp;"; break;
      case '<': escaped += "&lt;"; break;
      case '>': escaped += "&gt;"; break;
      default: escaped += one;
    }
  }
  return escaped;
}

}  // namespace squall::broker
