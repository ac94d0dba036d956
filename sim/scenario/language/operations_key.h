// The `operations` key of a workload: a list of names, stored as values of an enum.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/language/keys.h"

namespace squall::scenarios::schema {

template <class Operation>
struct OperationName {
  Operation operation;
  std::string_view name;
};

// Returns indices into `known`; none if the key is absent.
[[nodiscard]] std::vector<std::size_t> read_operations(Section& in, KeyName key, std::span<const std::string_view> known,
                                                       bool is_required);

// An empty `usual` makes the key required.
template <class Operation>
void add_operations(Keys& keys, std::vector<Operation>& list, std::span<const OperationName<Operation>> known,
                    const std::vector<Operation>& usual, std::string_view help) {
  std::vector<std::string_view> names;
  names.reserve(known.size());
  for (const auto& one : known) names.push_back(one.name);
  Key& row = keys.add("operations", {}, words(names), "", help);
  row.reads([&list, known, names, usual](Section& in, KeyName key) {
    for (const std::size_t at : read_operations(in, key, names, usual.empty())) list.push_back(known[at].operation);
    if (list.empty()) list = usual;
  });
  row.writes([&list, known, usual](Table& out, KeyName key) {
    std::vector<std::string> listed;
    for (const Operation operation : list) {
      for (const auto& one : known) {
        if (one.operation == operation) listed.emplace_back(one.name);
      }
    }
    if (list != usual) out.words(key, listed);
  });
}

}  // namespace squall::scenarios::schema
