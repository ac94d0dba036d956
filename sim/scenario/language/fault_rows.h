// The table of faults while it is built, and the parameters that rows of several features use.
#pragma once

#include <initializer_list>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/scenario/language/vocabulary.h"

namespace squall::scenarios::schema::fault_rows {

using enum FaultTrait;
using enum Generated;
using Text = std::string_view;

// Adds rows to the table. Their order shows in `squall list faults`, and decides which faults a seed generates.
class Faults {
 public:
  explicit Faults(std::vector<FaultInfo>& rows) : rows_{rows}, next_{rows.end()} {}

  void add(FaultKind kind, Text name, Harm harm, std::initializer_list<FaultTrait> traits, Text help,
           std::vector<ParameterInfo> parameters, FaultInfo::StepReader read_step = nullptr);
  // Puts the following rows after an existing one, instead of at the end.
  void list_after(FaultKind kind);

 private:
  std::vector<FaultInfo>& rows_;
  std::vector<FaultInfo>::iterator next_;
};

inline ParameterInfo value(Text name, ValueType type, Text fallback, Text help) {
  return {name, ParameterKind::value, std::move(type), fallback, help};
}
inline ParameterInfo target(Text name, ParameterKind kind, Text fallback, Text help) {
  return {name, kind, {}, fallback, help};
}
inline ParameterInfo own_syntax(Text name, Text help) { return {name, ParameterKind::step, {}, "", help}; }
inline ParameterInfo server(Text fallback = "any.broker", Text help = "target server") {
  return target("node", ParameterKind::broker, fallback, help);
}
inline ParameterInfo node(Text fallback = "any.broker", Text help = "target nodes") {
  return target("node", ParameterKind::node, fallback, help);
}
inline ParameterInfo clients(Text fallback = "any.client", Text help = "target client") {
  return target("node", ParameterKind::client, fallback, help);
}
inline ParameterInfo from() { return target("from", ParameterKind::node, "any.client", "nodes at one end of the links"); }
inline ParameterInfo to() { return target("to", ParameterKind::node, "any.broker", "nodes at the other end"); }

inline ParameterInfo lasts(Text fallback) { return value("for", duration(), fallback, "duration of the fault"); }
inline ParameterInfo down(Text fallback) { return value("for", duration(), fallback, "downtime"); }
inline ParameterInfo share(Text fallback, Text help) { return value("rate", probability(), fallback, help); }

}  // namespace squall::scenarios::schema::fault_rows
