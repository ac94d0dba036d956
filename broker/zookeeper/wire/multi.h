// Several writes that happen all at once or not at all (3.8: MultiOperationRecord, MultiResponse).
//
// On the wire each is preceded by a header that names its operation, and a last header says that there are no more.
#pragma once

#include <variant>
#include <vector>

#include "broker/zookeeper/wire/error_code.h"
#include "broker/zookeeper/wire/jute.h"
#include "broker/zookeeper/wire/requests.h"

namespace squall::zookeeper {

// Why an operation of a multi was not carried out. Where one has failed, those before it say `ok` and those behind it
// `runtime_inconsistency`; the header of the reply says `ok` all the same.
struct ErrorResult {
  ErrorCode error = ErrorCode::ok;
  static auto fields(auto& self) { return std::tie(self.error); }
  bool operator==(const ErrorResult&) const = default;
};
struct DeleteResult : EmptyResponse {
  bool operator==(const DeleteResult&) const = default;
};
struct CheckResult : EmptyResponse {
  bool operator==(const CheckResult&) const = default;
};
using MultiResult = std::variant<ErrorResult, CreateResponse, Create2Response, DeleteResult, StatResponse, CheckResult>;

struct MultiResponse {
  std::vector<MultiResult> results;
  void read(JuteReader& reader);
  void write(JuteWriter& writer) const;
  // What made the multi fail; ok if nothing did.
  [[nodiscard]] ErrorCode error() const;
  bool operator==(const MultiResponse&) const = default;
};

using MultiOperation = std::variant<CreateRequest, Create2Request, DeleteRequest, SetDataRequest, CheckRequest>;

struct MultiRequest {
  static constexpr OpCode op = OpCode::multi;
  using Response = MultiResponse;
  std::vector<MultiOperation> operations;
  void read(JuteReader& reader);
  void write(JuteWriter& writer) const;
  bool operator==(const MultiRequest&) const = default;
};

}  // namespace squall::zookeeper
