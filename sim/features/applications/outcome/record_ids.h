// Applies the filters and the `id` of a source to its records.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/features/applications/topics/record_stream.h"
#include "sim/scenario/language/outcome_spec.h"

namespace squall::scenarios {

struct SourceRecords {
  OutcomeSource source{};
  RecordStreams streams{};
};

struct OutcomeRecords {
  SourceRecords inputs{};
  std::vector<SourceRecords> results{};
};

// Whether its topic is `*`, or a pattern such as `!(orders|payments)`, which leaves out those two.
[[nodiscard]] bool names_all_topics(const OutcomeSource& source);
// Such as `the topic orders`. Not printable yet.
[[nodiscard]] std::string describe(const OutcomeSource& source);

// Whether it has a control character that text does not use.
[[nodiscard]] bool is_binary_value(std::string_view bytes);

class KnownIds {
 public:
  // An id from JSON strings is text, so it has no other notation: the version "1.10" is not "1.1".
  void add(const std::string& id, bool is_text = false);
  [[nodiscard]] bool contains(std::string_view id) const { return ids_.contains(id); }
  // `id` itself if it is known. Otherwise the known id that differs only in white space around it, or that is the same
  // number in another notation, because programs write 19.90 as 19.9, and 17.0 as 17.
  [[nodiscard]] std::optional<std::string> find(const std::string& id) const;
  [[nodiscard]] std::size_t size() const { return ids_.size(); }
  // The ids in `text`, in order. In plain text a short id must be a whole word. An id may be escaped for JSON, CSV or a URL.
  void search(std::string_view text, std::vector<std::string>& into) const;

 private:
  void search_plain(std::string_view text, std::vector<std::string>& into) const;

  std::set<std::string, std::less<>> ids_;
  std::map<std::string, std::string, std::less<>> by_trimmed_form_;
  std::map<std::string, std::string, std::less<>> by_plain_form_;  // not searched for, because 1.0 would be found in 1.5
  std::set<std::size_t, std::greater<>> lengths_;
};

class IdReader {
 public:
  // `source` has passed the parser.
  explicit IdReader(const OutcomeSource& source);

  [[nodiscard]] bool selects(const UserRecord& record) const;
  // Whether the record's id or the effect of a filter is unknown, because the record is not valid JSON or CSV.
  [[nodiscard]] bool cannot_read(const StreamRecord& record) const;
  // Whether it holds several results, of which the fields read at most one.
  [[nodiscard]] bool is_batch(const UserRecord& record) const;
  // The known ids for which a record that cannot be read may be the result.
  [[nodiscard]] std::vector<std::string> ids_named_by(const UserRecord& record, const KnownIds& known) const;
  // Whether a record that cannot be read shows the name of the id's field, with a value.
  [[nodiscard]] bool labels_id(const UserRecord& record) const;
  // Whether all parts of the id are JSON strings.
  [[nodiscard]] bool has_text_id(const UserRecord& record) const;
  // The fields, joined by "/". Empty if one is absent.
  [[nodiscard]] std::optional<std::string> id_of(const UserRecord& record) const;
  // That id, or for "contains" each known id that the record has.
  [[nodiscard]] std::vector<std::string> ids_of(const UserRecord& record, const KnownIds& known) const;

 private:
  bool searches_;
  std::vector<RecordField> fields_;
  std::vector<std::pair<RecordField, BytePattern>> where_;
  std::vector<std::pair<RecordField, BytePattern>> unless_;
};

}  // namespace squall::scenarios
