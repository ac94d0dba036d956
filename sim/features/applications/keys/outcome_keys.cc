// The keys of [[outcome]].
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "sim/features/applications/keys/applications_keys.h"
#include "sim/features/applications/keys/record_field.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace schema {
namespace {

std::vector<std::string> read_one_or_more_strings(Section& in, KeyName key) {
  if (!in.has(key)) return {};
  const toml::array* const list = in.node(key)->as_array();
  if (list == nullptr) return {in.text(key).value_or("")};
  if (!list->is_homogeneous(toml::node_type::string)) in.fail(key, "must be a string, or an array of strings");
  std::vector<std::string> strings;
  for (const toml::node& one : *list) strings.push_back(one.value_or(std::string{}));
  return strings;
}

void write_one_or_more_strings(Table& out, KeyName key, const std::vector<std::string>& strings) {
  if (!strings.empty()) strings.size() == 1 ? out.word(key, strings.front()) : out.words(key, strings);
}

void check_outcome_field(Section& in, KeyName key, const std::string& text, const OutcomeSource& source) {
  const auto field = RecordField::parse(text);
  if (!field) return in.fail(key, field.error());
  if (field->needs_topic() && source.topic.empty() && !(source.is_http() && text.starts_with("header:")))
    in.fail(key, fmt::format("a line has no \"{}\"; name a part of it, such as json:id, csv:2 or word:2", text));
  if (field->needs_column_names() && !source.topic.empty())
    in.fail(key, "a topic has no header row; use a number, as in csv:1");
}

void add_outcome_filter(Keys& keys, KeyName name, OutcomeSource::Filters& filters, const OutcomeSource& source,
                        std::string_view help) {
  keys.add(name, "", help)
      .reads([&](Section& in, KeyName key) {
        const toml::table* const table = in.table(key);
        if (table == nullptr) return;
        for (const auto& [field, node] : *table) {
          const std::string text = node.is_boolean()   ? fmt::to_string(node.value_or(false))
                                   : node.is_integer() ? std::to_string(node.value_or(std::int64_t{}))
                                                       : node.value_or(std::string{});
          if (text.empty() && !node.is_string()) in.fail(key, R"(must hold strings, such as { "json:type" = "paid" })");
          if (const auto pattern = BytePattern::parse(text); !pattern) in.fail(key, pattern.error());
          check_outcome_field(in, key, filters.emplace_back(field.str(), text).first, source);
        }
      })
      .writes([&](Table& out, KeyName key) {
        Table table;
        for (const auto& [field, pattern] : filters) table.word(field, pattern);
        if (!table.empty()) out.table(key, table);
      });
}

void validate_outcome_source(Section& in, const OutcomeSource& spec) {
  const std::array is_unset{spec.topic.empty(),  spec.file.empty(),     spec.command.empty(),
                            spec.output.empty(), spec.requests.empty(), spec.stub.empty()};
  const auto given = std::ranges::count(is_unset, false);
  if (given > 1 || (given == 0 && in.finish()))
    in.fail("", "needs exactly one of `topic`, `file`, `command`, `output`, `requests` and `stub`");
  if (!spec.stream.empty() && spec.output.empty()) in.fail("stream", "needs `output`");
  for (const std::string& field : spec.id) {
    if (!spec.searches_for_ids()) check_outcome_field(in, "id", field, spec);
  }
  if (!spec.key.empty()) check_outcome_field(in, "key", spec.key, spec);
}

void read_outcome_promise(Section& in, KeyName key, OutcomeSpec& spec) {
  constexpr auto known = std::to_array<std::string_view>({"at-least-once", "at-most-once", "exactly-once", "ordered-per-key"});
  if (in.has(key)) spec.at_least_once = false;
  for (std::string word : read_one_or_more_strings(in, key)) {
    std::ranges::replace_if(word, [](char one) { return one == ' ' || one == '_'; }, '-');
    if (std::ranges::count(known, word) == 0)
      in.fail(key, fmt::format("unknown promise \"{}\"{}", word, suggestion(word, known)));
    spec.at_least_once |= word == "at-least-once" || word == "exactly-once";
    spec.at_most_once |= word == "at-most-once" || word == "exactly-once";
    spec.ordered_per_key |= word == "ordered-per-key";
  }
}

void read_outcome_source(Section& in, KeyName key, const toml::node& node, OutcomeSource& into) {
  if (!node.is_table()) return in.fail(key, R"(must be a table, such as { topic = "orders", id = "json:id" })");
  keys_of(into).read(Section{*node.as_table(), in.path_of(key), in.errors()});
}

}  // namespace

Keys keys_of(OutcomeSource& spec) {
  Keys keys{"outcome source",
            "`inputs` and `results` of an [[outcome]]. Set one of `topic`, `file`, `command`, `output`, `requests` and `stub`",
            &spec.place};
  keys.add("topic", &spec.topic, any_text(), "",
           "the committed records of a topic; * matches any part of a name, and !(a|b) any topic but these");
  keys.add("file", &spec.file, any_text(), "", R"(the lines of all files that match, such as "${SQUALL_SCRATCH}/*.txt")");
  keys.add("command", "", "the lines that this command prints at the end of the run")
      .reads([&](Section& in, KeyName key) { spec.command = parse_command_words(in, key); })
      .writes([&](Table& out, KeyName key) { write_list(out, key, spec.command); });
  keys.add("output", &spec.output, any_text(), "", "the lines that the application with this name prints");
  keys.add("requests", &spec.requests, any_text(), "", "the HTTP requests that this application answered with a 2xx status");
  keys.add("stub", &spec.stub, any_text(), "", "the HTTP requests that the [[stub]] with this name recorded, or * for all");
  keys.add("stream", &spec.stream, words({"stdout", "stderr", "both"}), "",
           "for `output`: stdout (the default), stderr or both");
  keys.add("application", &spec.application, any_text(), "",
           "the application whose directory and variables apply (default: all for `file`; for `command`, the first that is "
           "not a service)");
  keys.add("id", "",
           R"(the field or fields that name the input, such as "json:id" or ["partition", "offset"] (default: detected))")
      .reads([&](Section& in, KeyName key) { spec.id = read_one_or_more_strings(in, key); })
      .writes([&](Table& out, KeyName key) { write_one_or_more_strings(out, key, spec.id); });
  keys.add("key", &spec.key, any_text(), "", "in `inputs`, the field for ordered-per-key (default: the record's key)");
  add_outcome_filter(keys, "where", spec.where, spec,
                     R"(only records whose fields all match these regular expressions, such as { "json:type" = "paid" })");
  add_outcome_filter(keys, "unless", spec.unless, spec, "leaves out records of which any such field matches");
  keys.validate = [&spec](Section& in) { validate_outcome_source(in, spec); };
  return keys;
}

Keys keys_of(OutcomeSpec& spec) {
  Keys keys{"outcome", "[[outcome]]: what the applications must do with their inputs", &spec.place};
  keys.add("name", &spec.name, any_text(), "", "used in reports (default: the source of the inputs)");
  keys.add("inputs", "", "required: where the inputs are")
      .reads([&](Section& in, KeyName key) {
        if (in.has(key)) read_outcome_source(in, key, *in.node(key), spec.inputs);
      })
      .writes([&](Table& out, KeyName key) { out.table(key, keys_of(spec.inputs).write()); });
  keys.add("results", "", "required: where the results are; an array for several places")
      .reads([&](Section& in, KeyName key) {
        if (!in.has(key)) return;
        const toml::array* const list = in.node(key)->as_array();
        if (list == nullptr || list->empty()) return read_outcome_source(in, key, *in.node(key), spec.results.emplace_back());
        for (const toml::node& one : *list) read_outcome_source(in, key, one, spec.results.emplace_back());
      })
      .writes([&](Table& out, KeyName key) {
        for (OutcomeSource& one : spec.results)
          spec.results.size() == 1 ? out.table(key, keys_of(one).write()) : out.append(key, keys_of(one).write());
      });
  keys.add("promise", "at-least-once", "at-least-once, at-most-once, exactly-once, ordered-per-key, or an array of them")
      .reads([&](Section& in, KeyName key) { read_outcome_promise(in, key, spec); })
      .writes([&](Table& out, KeyName key) { write_one_or_more_strings(out, key, spec.promises()); });
  keys.add(
      "forbid", &spec.forbid, words({"aborted", "unknown", "nothing"}), "aborted",
      "the other results that fail the run: aborted (those of aborted inputs), unknown (also those of no input) or nothing");
  keys.add("same_id", &spec.same_id, words({"either", "one-input", "separate-inputs"}), "either",
           "whether records with the same id count as one-input, as separate-inputs, or as either");
  keys.validate = [&spec](Section& in) {
    if (!in.finish()) return;  // a misspelt key is the better message
    in.require("inputs", R"(a table, such as { topic = "orders" })");
    in.require("results", R"(a table, such as { file = "out.txt" })");
    if (spec.inputs.searches_for_ids()) in.fail("inputs", R"(only results can have id = "contains")");
    for (const OutcomeSource& one : spec.results) {
      if (!one.key.empty()) in.fail("results", "`key` belongs in `inputs`");
      if (!one.topic.empty() && one.topic == spec.inputs.topic && one.where.empty() && one.unless.empty())
        in.fail("results",
                "names the topic of the inputs, so each input would be its own result; name another, or add `where`");
    }
  };
  return keys;
}

}  // namespace schema

void check_outcome_references(const Scenario& scenario, ErrorSink& errors) {
  std::vector<std::string_view> names;
  names.reserve(scenario.applications.size());
  for (const ApplicationSpec& one : scenario.applications) names.emplace_back(one.name);
  for (std::size_t at = 0; at < scenario.outcomes.size(); ++at) {
    const OutcomeSpec& outcome = scenario.outcomes[at];
    const std::string path = fmt::format("outcome[{}]", at + 1);
    if (names.empty()) return errors.report(outcome.place, path, "needs an [[application]]");
    const auto check = [&](const OutcomeSource& source) {
      const auto topic = std::ranges::find(scenario.topics, source.topic, &TopicSpec::name);
      if (topic != scenario.topics.end() && topic->is_preloaded())
        errors.report(source.place, path, "a topic with `preload` cannot be judged; use a feed with `preload` instead");
      for (const std::string& name : {source.output, source.application}) {
        if (!name.empty() && std::ranges::count(names, name) == 0)
          errors.report(source.place, path, fmt::format("there is no application \"{}\"{}", name, suggestion(name, names)));
      }
    };
    check(outcome.inputs);
    std::ranges::for_each(outcome.results, check);
  }
}

}  // namespace squall::scenarios
