#include "sim/verdict/subject.h"

#include <fmt/format.h>

#include <charconv>
#include <vector>

namespace squall::scenarios {
namespace {

std::string subject_range_text(std::string_view unit, const SubjectRange& range) {
  if (range.to <= range.from) return fmt::format("no {}", unit);
  if (range.to == INT64_MAX) return fmt::format("{}s from {}", unit, range.from);
  if (range.from == INT64_MIN) return fmt::format("{}s below {}", unit, range.to);
  if (range.to == range.from + 1) return fmt::format("{} {}", unit, range.from);
  return fmt::format("{}s {} to {}", unit, range.from, range.to - 1);
}

}  // namespace

bool is_within(const Subject& subject, const StoredSubject& scope) {
  const auto has_number = [](std::int64_t wanted, std::int64_t given) { return wanted == -1 || wanted == given; };
  const auto has_name = [](const std::string& wanted, std::string_view given) { return wanted.empty() || wanted == given; };
  return has_number(scope.partition, subject.partition) && has_number(scope.server.value(), subject.server.value()) &&
         has_number(scope.producer, subject.producer) && has_number(scope.transaction, subject.transaction) &&
         scope.offsets.contains(subject.offsets) && scope.sequences.contains(subject.sequences) &&
         has_name(scope.topic, subject.topic) && has_name(scope.node, subject.node) && has_name(scope.group, subject.group) &&
         has_name(scope.item, subject.item);
}

Subject log_subject(std::string_view name, NodeId server) {
  const std::size_t dash = name.rfind('-');
  Subject subject{.topic = name.substr(0, dash), .server = server};
  if (dash != std::string_view::npos) std::from_chars(name.begin() + dash + 1, name.end(), subject.partition);
  return subject;
}

std::string to_string(const StoredSubject& subject) {
  std::vector<std::string> parts;
  if (!subject.item.empty()) parts.push_back(subject.item);
  if (subject.sequences != SubjectRange{}) parts.push_back(subject_range_text("record", subject.sequences));
  if (subject.transaction >= 0) parts.push_back(fmt::format("transaction {}", subject.transaction));
  if (subject.producer >= 0) parts.push_back(fmt::format("client {}", subject.producer + 1));

  if (!subject.group.empty()) parts.push_back("group " + subject.group);
  if (subject.offsets != SubjectRange{}) parts.push_back(subject_range_text("offset", subject.offsets));
  if (!subject.topic.empty())
    parts.push_back(subject.partition < 0 ? subject.topic : fmt::format("{}/{}", subject.topic, subject.partition));
  const std::string node = subject.server == no_node ? subject.node : fmt::format("node {}", subject.server.value());
  if (parts.empty()) return node.empty() ? "cluster" : node;
  return fmt::format("{}{}{}", fmt::join(parts, " of "), node.empty() ? "" : " on ", node);
}

}  // namespace squall::scenarios
