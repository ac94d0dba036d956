#include "sim/features/zookeeper/znode_round.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <optional>
#include <variant>

#include "sim/features/api/history/service_checks.h"
#include "sim/features/zookeeper/history/znode_checks.h"
#include "sim/features/zookeeper/znode_model.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios::conformance {
namespace {

namespace zk = zookeeper;

// The characters are at the ends of the ranges that ZooKeeper's PathUtils accepts or rejects.
constexpr auto valid_znode_names =
    std::to_array<std::string_view>({" ", "~", "...", "\u00A0", "\u07FF", "\u0800", "\uD7FF", "\uF900", "\uFFEF"});
constexpr auto invalid_znode_names =
    std::to_array<std::string_view>({"", ".", "..", "\x1F", "\x7F", "\xC2\x9F", "\uE000", "\uF8FF", "\uFFF0", "\U00010000"});

class ZnodeRound {
 public:
  ZnodeRound(const ZnodeClients& clients, zk::Session& session, Random& random, const std::string& root)
      : clients_{clients}, session_{session}, random_{random}, root_{root}, model_{session.id()} {}

  void run() {
    const auto created = session_.call(zk::Create2Request{.path = root_});
    if (!created) return;
    zk::Stat& stat = model_.znodes[root_].stat;
    stat.created_zxid = stat.modified_zxid = stat.children_zxid = created->zxid;
    for (std::int64_t left = random_.between(10, 30); left > 0 && is_active_; --left) test_one();
    // A znode without the permission to delete its children stays.
    const std::map<std::string, ModelZnode> remaining = model_.znodes;
    for (auto znode = remaining.rbegin(); znode->first != root_; ++znode) test_write(zk::DeleteRequest{znode->first});
    if (!is_active_) return;
    ++clients_.model.tally.operations;
    static_cast<void>(session_.call(zk::DeleteRequest{root_}));
  }

 private:
  void test_one() {
    const std::uint64_t choice = random_.below(16);
    if (choice < 7) return std::visit([this](const auto& request) { test_write(request); }, sample_write(false));
    if (choice < 10) return test_multi();
    if (choice == 10) return test_invalid_path();
    const std::string path = sample_path();
    if (choice == 11 && path != root_) return test_write(zk::SetAclRequest{path, sample_acl(), sample_version()});
    switch (random_.below(5)) {
      case 0: return test_read(zk::ExistsRequest{path});
      case 1: return test_read(zk::GetDataRequest{path});
      case 2: return test_read(zk::GetAclRequest{path});
      case 3: return test_read(zk::GetChildrenRequest{path});
      default: return test_read(zk::GetChildren2Request{path});
    }
  }

  // ---- arguments ----
  std::string existing_path() {
    return std::next(model_.znodes.begin(), random_.between(0, std::ssize(model_.znodes) - 1))->first;
  }
  std::string child_path(const std::string& parent) {
    const std::string_view unusual = valid_znode_names[random_.below(valid_znode_names.size())];
    return fmt::format("{}/{}", parent, random_.chance(1, 3) ? unusual : random_.chance(1, 2) ? "a" : "b");
  }
  std::string sample_path() { return random_.chance(5, 6) ? existing_path() : child_path(existing_path()); }
  std::int32_t sample_version() {
    return static_cast<std::int32_t>(random_.chance(1, 2) ? zk::any_version : random_.between(0, 2));
  }
  zk::Data sample_data() { return random_.chance(1, 4) ? std::nullopt : zk::Data{ByteBuffer(random_.below(4), ++writes_)}; }
  std::vector<zk::Acl> sample_acl() {
    if (random_.chance(1, 20)) return {};
    const std::int32_t denied = random_.chance(1, 4) ? 1 << random_.below(5) : 0;
    return {zk::Acl{zk::all_permissions - denied}};
  }

  zk::MultiOperation sample_write(bool in_multi) {
    const std::string path = sample_path();
    const std::uint64_t choice = random_.below(in_multi ? 6 : 5);
    if (choice == 0 && path != root_) return zk::DeleteRequest{path, sample_version()};
    if (choice == 1) return zk::SetDataRequest{path, sample_data(), sample_version()};
    if (choice == 5) return zk::CheckRequest{path, sample_version()};
    const auto mode = static_cast<zk::CreateMode>(random_.chance(1, 2) ? 0 : random_.below(4));
    if (choice == 2) return zk::CreateRequest{child_path(path), sample_data(), sample_acl(), mode};
    return zk::Create2Request{child_path(path), sample_data(), sample_acl(), mode};
  }

  // ---- verdicts ----
  bool expect(bool holds, std::string_view path, std::string_view problem) {
    is_active_ = is_active_ && holds;
    Check{clients_.checks.list, api_conforms_check}.expect(holds, "znode_request", {.item = root_},
                                                           "a ZooKeeper request with op code {} for {} {}",
                                                           static_cast<int>(op_), path, problem);
    return holds;
  }
  bool expect_error(zk::ErrorCode error, zk::ErrorCode expected, std::string_view path) {
    if (error == expected) return expect(true, path, "");
    return expect(false, path, fmt::format("returned {} instead of {}", to_string(error), to_string(expected)));
  }

  // Compares the fields that `response` has with the znode at `path`.
  template <class Response>
  void check_response(const Response& response, const std::string& path) {
    if constexpr (requires { response.path; }) expect(response.path == path, path, "returned another path");
    if constexpr (requires { response.stat; }) {
      zk::Stat stat = response.stat;
      stat.created_ms = stat.modified_ms = 0;
      expect(stat == model_.znodes.at(path).stat && response.stat.created_ms > 0 && response.stat.modified_ms > 0, path,
             "returned a wrong version, zxid, owner or count");
    }
    if constexpr (requires { response.data; })
      expect(response.data == model_.znodes.at(path).data, path, "returned other data");
    if constexpr (requires { response.acl; }) {
      expect(response.acl == std::vector{zk::Acl{model_.znodes.at(path).permissions}}, path, "returned another ACL");
    }
    if constexpr (requires { response.children; }) {
      expect(std::ranges::is_permutation(response.children, model_.children(path)), path, "returned other children");
    }
  }

  // Empty if there was no response.
  template <class Request>
  std::optional<zk::Result<Request>> call(const Request& request) {
    if (!is_active_) return std::nullopt;
    op_ = Request::op;
    zk::Result<Request> result = session_.call(request);
    is_active_ =
        result || (result.error().fate == zk::Error::Fate::refused && result.error().code != zk::ErrorCode::session_expired);
    if (!is_active_) return std::nullopt;
    return std::optional<zk::Result<Request>>{std::in_place, std::move(result)};
  }
  template <class Result>
  static zk::ErrorCode error_in(const Result& result) {
    return result ? zk::ErrorCode::ok : result.error().code;
  }

  // ---- requests ----
  template <class Request>
  void test_write(const Request& request) {
    const auto result = call(request);
    if (!result) return;
    if (*result) model_.zxid = (*result)->zxid;
    if (expect_error(error_in(*result), model_.apply(request), request.path) && *result) {
      check_response((*result)->response, model_.last_path);
    }
  }

  template <class Request>
  void test_read(const Request& request) {
    const auto result = call(request);
    const zk::ErrorCode expected =
        Request::op == zk::OpCode::get_acl ? model_.get_acl_error(request.path) : model_.read_error(request.path);
    if (result && expect_error(error_in(*result), expected, request.path) && *result)
      check_response((*result)->response, request.path);
  }

  void test_invalid_path() {
    const std::string path = fmt::format("{}/{}", root_, invalid_znode_names[random_.below(invalid_znode_names.size())]);
    const auto test = [&](const auto& request) {
      if (const auto result = call(request)) expect_error(error_in(*result), zk::ErrorCode::bad_arguments, path);
    };
    random_.chance(2, 3) ? test(zk::CreateRequest{path}) : test(zk::SetDataRequest{path});
  }

  // Each operation sees the earlier ones. If one fails, none has an effect.
  void test_multi() {
    const auto apply = [this](const zk::MultiOperation& operation) {
      return std::visit([this](const auto& request) { return model_.apply(request); }, operation);
    };
    const ZnodeModel before = model_;
    zk::MultiRequest request;
    std::vector<zk::ErrorCode> errors;
    bool fails = false;
    for (std::int64_t left = random_.between(1, 4); left > 0; --left) {
      const zk::MultiOperation& operation = request.operations.emplace_back(sample_write(true));
      errors.push_back(fails ? zk::ErrorCode::runtime_inconsistency : apply(operation));
      fails = errors.back() != zk::ErrorCode::ok;
    }
    model_ = before;
    const auto result = call(request);
    if (!result || !expect_error(error_in(*result), zk::ErrorCode::ok, root_)) return;
    const std::vector<zk::MultiResult>& results = (*result)->response.results;
    model_.zxid = (*result)->zxid;
    expect(results.size() == errors.size(), root_, "returned another number of results");
    for (std::size_t at = 0; at < errors.size() && is_active_; ++at) {
      const auto* const failure = std::get_if<zk::ErrorResult>(&results[at]);
      if (!expect((failure != nullptr) == fails, root_, fails ? "succeeded in part" : "failed")) return;
      if (fails) {
        expect_error(failure->error, errors[at], root_);
        continue;
      }
      apply(request.operations[at]);
      // The results follow the error in MultiResult in the order of their operations.
      if (!expect(results[at].index() == request.operations[at].index() + 1, root_, "returned the result of another operation"))
        return;
      std::visit([this](const auto& response) { check_response(response, model_.last_path); }, results[at]);
    }
  }

  const ZnodeClients& clients_;
  zk::Session& session_;
  Random& random_;
  std::string root_;
  ZnodeModel model_;
  zk::OpCode op_{};  // of the last request
  std::uint8_t writes_ = 0;
  bool is_active_ = true;
};

}  // namespace

void run_znode_round(const ZnodeClients& clients, zookeeper::Session& session, Random& random, const std::string& root) {
  ZnodeRound{clients, session, random, root}.run();
}

}  // namespace squall::scenarios::conformance
