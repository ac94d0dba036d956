#include "tools/squall/import/yaml_tree.h"

#include <fmt/format.h>
#include <yaml.h>

#include <algorithm>
#include <map>
#include <new>

#include "core/base/config_text.h"

namespace squall::imports {
namespace {

constexpr std::size_t yaml_depth_max = 64;
// Each alias counts as a copy of its anchor.
constexpr std::size_t yaml_nodes_max = 1'000'000;
constexpr std::size_t yaml_text_bytes_max = 4 * file_bytes_max;

std::string text_of_yaml(const yaml_char_t* text, std::size_t size) { return {text, text + size}; }

std::string name_in_event(const yaml_char_t* name) {
  std::string text;
  for (; name != nullptr && *name != 0; ++name) text.push_back(static_cast<char>(*name));
  return text;
}

// NOLINTBEGIN(cppcoreguidelines-pro-type-union-access, misc-no-recursion): libyaml's events are unions, and the depth is
// limited
class YamlParser {
 public:
  YamlParser(std::string_view text, const std::string& file)
      : bytes_{text.begin(), text.end()}, is_template_{text.contains("{{")}, file_{std::make_shared<const std::string>(file)} {
    if (yaml_parser_initialize(&parser_) == 0) throw std::bad_alloc{};
    bytes_.push_back('\n');
    yaml_parser_set_input_string(&parser_, bytes_.data(), text.size());
  }
  YamlParser(const YamlParser&) = delete;
  YamlParser& operator=(const YamlParser&) = delete;
  ~YamlParser() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }

  std::vector<Yaml> documents() {
    std::vector<Yaml> all;
    while (advance() != YAML_STREAM_END_EVENT) {
      if (event_.type != YAML_DOCUMENT_START_EVENT) continue;
      anchors_.clear();
      advance();
      if (Yaml document = node(0)) all.push_back(std::move(document));
    }
    return all;
  }

 private:
  struct Size {
    std::size_t nodes = 0;
    std::size_t bytes = 0;
  };
  struct Anchored {
    Yaml node;
    Size size;
    std::size_t height = 0;
  };

  [[nodiscard]] Yaml::Data data_at(yaml_mark_t mark) const {
    return {.file = file_, .line = mark.line + 1, .column = mark.column + 1};
  }

  // An editor does not show these causes. The parser may notice one only in the next line.
  [[nodiscard]] std::string_view syntax_remedy(std::size_t line) const {
    std::string lines = "\n";
    for (std::size_t at = 0, number = 0; at < bytes_.size() && number <= line; number += bytes_[at++] == '\n' ? 1 : 0) {
      if (number + 1 >= line) lines.push_back(static_cast<char>(bytes_[at]));
    }
    if (lines.contains("\xC2\xA0")) return "replace the no-break space in this line or the previous one by a space";
    if (lines.contains("\n\t") || lines.contains(" \t")) return "indent with spaces, and not with tabs";
    if (lines.contains("\n```")) return "remove the ``` lines of Markdown";
    return is_template_ ? "if this is a Helm template, import the output of `helm template`" : "correct the YAML";
  }

  [[noreturn]] void fail_syntax(yaml_mark_t mark, std::string_view problem) const {
    Yaml{data_at(mark)}.fail(fmt::format("{}; {}", problem, syntax_remedy(mark.line)));
  }

  yaml_event_type_t advance() {
    yaml_event_delete(&event_);
    if (yaml_parser_parse(&parser_, &event_) != 0) return event_.type;
    fail_syntax(parser_.error == YAML_READER_ERROR ? parser_.mark : parser_.problem_mark,
                parser_.problem != nullptr ? parser_.problem : "cannot be parsed");
  }

  void count(Size more) {
    size_ = {size_.nodes + more.nodes, size_.bytes + more.bytes};
    if (size_.nodes <= yaml_nodes_max && size_.bytes <= yaml_text_bytes_max) return;
    Yaml{data_at(event_.start_mark)}.fail(
        fmt::format("with its aliases expanded, the file exceeds {} values or {} MiB; import only the parts about Kafka",
                    yaml_nodes_max, yaml_text_bytes_max >> 20U));
  }

  void reach_depth(std::size_t depth) {
    deepest_ = std::max(deepest_, depth);
    if (depth > yaml_depth_max)
      Yaml{data_at(event_.start_mark)}.fail(fmt::format("is nested deeper than {} levels; remove that part", yaml_depth_max));
  }

  void reject_merge_tag(const yaml_char_t* tag) const {
    if (const std::string name = name_in_event(tag); name == "!reset" || name == "!override")
      Yaml{data_at(event_.start_mark)}.fail(name + " is not supported; import the output of `docker compose config`");
  }

  Yaml alias(std::size_t depth) {
    const auto found = anchors_.find(name_in_event(event_.data.alias.anchor));
    if (found == anchors_.end()) fail_syntax(event_.start_mark, "this alias has no anchor before it");
    count(found->second.size);
    reach_depth(depth + found->second.height);
    return found->second.node;
  }

  Yaml node(std::size_t depth) {
    if (event_.type == YAML_ALIAS_EVENT) return alias(depth);
    Yaml::Data data = data_at(event_.start_mark);
    const std::size_t outer_deepest = std::exchange(deepest_, 0);
    reach_depth(depth);
    const Size before = size_;
    count({.nodes = 1});
    std::string anchor;
    if (event_.type == YAML_SCALAR_EVENT) {
      anchor = name_in_event(event_.data.scalar.anchor);
      reject_merge_tag(event_.data.scalar.tag);
      read_scalar(data);
    } else if (event_.type == YAML_SEQUENCE_START_EVENT) {
      anchor = name_in_event(event_.data.sequence_start.anchor);
      reject_merge_tag(event_.data.sequence_start.tag);
      data.kind = Yaml::Kind::list;
      while (advance() != YAML_SEQUENCE_END_EVENT) data.items.push_back(node(depth + 1));
    } else {
      anchor = name_in_event(event_.data.mapping_start.anchor);
      reject_merge_tag(event_.data.mapping_start.tag);
      read_map(data, depth);
    }
    Yaml result{std::move(data)};
    if (!anchor.empty())
      anchors_.insert_or_assign(anchor,
                                Anchored{result, {size_.nodes - before.nodes, size_.bytes - before.bytes}, deepest_ - depth});
    deepest_ = std::max(deepest_, outer_deepest);
    return result;
  }

  void read_scalar(Yaml::Data& data) {
    std::string text = text_of_yaml(event_.data.scalar.value, event_.data.scalar.length);
    count({.bytes = text.size()});
    const bool is_null = text.empty() || text == "~" || text == "null" || text == "Null" || text == "NULL";
    if (is_null && event_.data.scalar.style == YAML_PLAIN_SCALAR_STYLE) return;
    data.kind = Yaml::Kind::scalar;
    data.text = std::move(text);
  }

  void read_map(Yaml::Data& data, std::size_t depth) {
    std::map<std::string, Yaml> own;
    std::vector<Yaml> merged;
    while (advance() != YAML_MAPPING_END_EVENT) {
      const yaml_mark_t mark = event_.start_mark;
      const Yaml key = node(depth + 1);
      if (key.kind() > Yaml::Kind::scalar) fail_syntax(mark, "a key must be a name");
      advance();
      const Yaml value = node(depth + 1);
      if (key.text() == "<<") {
        value.kind() == Yaml::Kind::list
            ? static_cast<void>(merged.insert(merged.end(), value.items().begin(), value.items().end()))
            : merged.push_back(value);
      } else if (!own.emplace(key.text(), value).second) {
        key.fail("this key appears twice in its mapping; remove one");
      }
    }
    for (const Yaml& source : merged) own.insert(source.members().begin(), source.members().end());
    data.kind = Yaml::Kind::map;
    data.members.assign(own.begin(), own.end());
  }

  std::vector<unsigned char> bytes_;
  bool is_template_;
  std::shared_ptr<const std::string> file_;
  yaml_parser_t parser_{};
  yaml_event_t event_{};
  std::map<std::string, Anchored> anchors_;
  Size size_;
  std::size_t deepest_ = 0;  // within the current node
};
// NOLINTEND(cppcoreguidelines-pro-type-union-access, misc-no-recursion)

}  // namespace

std::string Yaml::place() const { return fmt::format("{}:{}:{}", data_->file ? *data_->file : "", data_->line, data_->column); }

void Yaml::fail(std::string_view message) const { throw InputError{fmt::format("{}: {}", place(), message)}; }

// The null node of a missing key is a temporary. Any other node lives as long as its document.
const Yaml::Data& Yaml::lasting_data() const {
  static const Data empty;
  return kind() == Kind::null ? empty : *data_;
}

void Yaml::require(Kind wanted, std::string_view form) const {
  if (kind() != wanted && kind() != Kind::null) fail(fmt::format("must be {}; check the indentation", form));
}

Yaml Yaml::operator[](std::string_view key) const {
  const auto found =
      std::ranges::lower_bound(members(), key, {}, [](const Member& one) { return std::string_view{one.first}; });
  if (found != members().end() && found->first == key) return found->second;
  return Yaml{Data{.file = data_->file, .line = data_->line, .column = data_->column}};
}

const std::vector<Yaml::Member>& Yaml::members() const {
  require(Kind::map, "a mapping of keys to values");
  return lasting_data().members;
}

const std::vector<Yaml>& Yaml::items() const {
  require(Kind::list, "a list");
  return lasting_data().items;
}

const std::string& Yaml::text() const {
  require(Kind::scalar, "one value");
  return lasting_data().text;
}

std::int64_t Yaml::integer(std::string_view name, std::int64_t least, std::int64_t most) const {
  const std::optional<std::int64_t> number = config_text::parse_integer(text());
  if (number && least <= *number && *number <= most) return *number;
  if (text().contains('$') || text().contains("{{")) fail("this is a template; import the file with its variables filled in");
  fail(fmt::format("`{}` {} an integer from {} to {}", name, *this ? "must be" : "is missing; set it to", least, most));
}

std::vector<Yaml> parse_yaml(std::string_view text, const std::string& file) { return YamlParser{text, file}.documents(); }

}  // namespace squall::imports
