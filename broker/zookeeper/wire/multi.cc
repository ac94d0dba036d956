#include "broker/zookeeper/wire/multi.h"

#include <algorithm>
#include <array>
#include <tuple>

namespace squall::zookeeper {
namespace {

struct MultiHeader {
  OpCode op = OpCode::error;
  bool done = false;
  ErrorCode error{-1};
  static auto fields(auto& self) { return std::tie(self.op, self.done, self.error); }
};

// The operation of each alternative of MultiResult, in its order.
constexpr std::array result_ops{OpCode::error,  OpCode::create,   OpCode::create2,
                                OpCode::remove, OpCode::set_data, OpCode::check};

// Reads an alternative of `Variant` into `out` if it is of operation `op`.
template <class Alternative, class Variant>
bool read_alternative(JuteReader& reader, bool matches, std::vector<Variant>& out) {
  if (!matches) return false;
  reader.value(out.emplace_back().template emplace<Alternative>());
  return true;
}

template <class... Operations>
bool read_operation(JuteReader& reader, OpCode op, std::vector<std::variant<Operations...>>& out) {
  return (read_alternative<Operations>(reader, Operations::op == op, out) || ...);
}

template <class... Results>
bool read_result(JuteReader& reader, OpCode op, std::vector<std::variant<Results...>>& out) {
  std::size_t index = 0;
  return (read_alternative<Results>(reader, result_ops[index++] == op, out) || ...);
}

// `read_one(op)` reads what the header announced, and is false if it knows no such operation.
template <class ReadOne>
void read_headed(JuteReader& reader, const ReadOne& read_one) {
  MultiHeader header;
  reader.value(header);
  while (!header.done && !reader.failed()) {
    if (!read_one(header.op)) reader.fail("an operation that is not allowed in a multi");
    reader.value(header);
  }
}

}  // namespace

void MultiRequest::read(JuteReader& reader) {
  operations.clear();
  read_headed(reader, [&](OpCode next) { return read_operation(reader, next, operations); });
}

void MultiRequest::write(JuteWriter& writer) const {
  for (const MultiOperation& operation : operations) {
    std::visit(
        [&](const auto& request) {
          writer.value(MultiHeader{.op = request.op});
          writer.value(request);
        },
        operation);
  }
  writer.value(MultiHeader{.done = true});
}

void MultiResponse::read(JuteReader& reader) {
  results.clear();
  read_headed(reader, [&](OpCode next) { return read_result(reader, next, results); });
}

void MultiResponse::write(JuteWriter& writer) const {
  for (const MultiResult& result : results) {
    const auto* const failed = std::get_if<ErrorResult>(&result);
    writer.value(MultiHeader{.op = result_ops[result.index()], .error = failed != nullptr ? failed->error : ErrorCode::ok});
    std::visit([&](const auto& response) { writer.value(response); }, result);
  }
  writer.value(MultiHeader{.done = true});
}

ErrorCode MultiResponse::error() const {
  ErrorCode first = ErrorCode::ok;
  for (const MultiResult& result : results) {
    const auto* const failed = std::get_if<ErrorResult>(&result);
    if (failed == nullptr || failed->error == ErrorCode::ok) continue;
    if (failed->error != ErrorCode::runtime_inconsistency) return failed->error;
    first = failed->error;
  }
  return first;
}

}  // namespace squall::zookeeper
