// Ways to send requests other than one call at a time: pipelines, polls, and requests with many results.
#pragma once

#include <deque>
#include <functional>

#include "sim/features/api/conformance/api_client.h"

namespace squall::scenarios::conformance {

// Sends requests on the round's current connection without waiting for their responses.
class Pipeline {
 public:
  explicit Pipeline(ApiClient& api) : api_{api}, channel_{api.channel()} {}
  ~Pipeline();
  Pipeline(const Pipeline&) = delete;
  Pipeline& operator=(const Pipeline&) = delete;

  // `finish` passes the response to `check`. An empty `check` means that the request has no response.
  template <class Request>
  void send(const Request& request, std::int16_t version, std::function<void(const typename Request::Response&)> check) {
    if (!api_.is_active() || version < 0) return;
    Pending* const pending = check ? &pending_.emplace_back() : nullptr;
    if (pending != nullptr) {
      pending->check = [this, version, check](ByteView bytes) {
        api_.set_last_request(Request::api_key, version);
        typename Request::Response response;
        protocol::Reader reader{bytes};
        if (api_.expect(decode(reader, version, response).has_value(), "has a response that cannot be decoded"))
          check(response);
      };
    }
    if (!channel_.connection->send(request, version, pending, end_of_time)) api_.disconnect();
  }
  // Waits for the responses, and checks them in order until one ends the round. False if one is missing.
  bool finish();

 private:
  struct Pending final : client::ResponseHandler {
    void on_response(client::ArrivedResponse& response) override { response.claim(body); }
    void on_failure(const client::Error& /*error*/) override {}  // `finish` gets the same error

    client::ResponseBody body;
    std::function<void(ByteView)> check;
  };

  ApiClient& api_;
  ApiClient::Channel channel_;
  std::deque<Pending> pending_;
};

// Calls `is_done` with backoff until it returns true. Otherwise the round ends, which is a violation in a quiet period.
// `timer` is the time for which the server may wait on purpose.
bool poll_until(ApiClient& api, std::string_view outcome, const std::function<bool()>& is_done, Duration timer = {});

// Adds the error code of each innermost result. An error of an outer part replaces the codes inside it.
template <class Part>
void collect_codes(const Part& part, std::vector<Code>& codes) {
  if constexpr (requires { part.error_code; }) {
    if (part.error_code != 0) return codes.push_back(static_cast<Code>(part.error_code));
  }
  bool is_innermost = true;
  const auto enter = [&](const auto& list) {
    is_innermost = false;
    for (const auto& inner : list) collect_codes(inner, codes);
  };
  if constexpr (requires { part.responses; }) enter(part.responses);
  if constexpr (requires { part.results; }) enter(part.results);
  if constexpr (requires { part.groups; }) enter(part.groups);
  if constexpr (requires { part.markers; }) enter(part.markers);
  if constexpr (requires { part.coordinators; }) enter(part.coordinators);
  if constexpr (requires { part.topics; }) enter(part.topics);
  if constexpr (requires { part.partitions; }) enter(part.partitions);
  if constexpr (requires { part.partition_responses; }) enter(part.partition_responses);
  if constexpr (requires { part.replica_election_results; }) enter(part.replica_election_results);
  if constexpr (requires { part.partition_result; }) enter(part.partition_result);
  if constexpr (requires { part.results_by_topic_v3_and_below; }) enter(part.results_by_topic_v3_and_below);
  if constexpr (requires { part.results_by_partition; }) enter(part.results_by_partition);
  if constexpr (requires { part.partition_error_code; }) {
    codes.push_back(static_cast<Code>(part.partition_error_code));
  } else if (is_innermost) {
    codes.push_back(Code::none);
  }
}

struct Expected {
  std::string_view subject;
  std::vector<Code> codes{Code::none};  // in any order
  std::int16_t lowest = 0;              // of the versions to choose from
  std::int16_t highest = INT16_MAX;
  Code if_stale = Code::concurrent_transactions;  // as in ApiClient::expect_code
};
[[nodiscard]] bool expect_codes(ApiClient& api, const std::vector<Code>& codes, const Expected& expected);

// Returns the response if it has the expected error codes.
template <class Request>
std::optional<typename Request::Response> send_expecting(ApiClient& api, const Request& request, const Expected& expected) {
  auto response = api.call(request, std::min(api.version<Request>(expected.lowest), expected.highest));
  std::vector<Code> codes;
  if (response) collect_codes(*response, codes);
  if (response && !expect_codes(api, codes, expected)) response.reset();
  return response;
}

enum class CoordinatorOf : std::uint8_t { group, transaction };
// Opens another connection. The round ends if there is no coordinator.
[[nodiscard]] ApiClient::Channel open_coordinator(ApiClient& api, CoordinatorOf type, const std::string& key);

// The metrics of the round's broker, if it is simulated and has `squall.metrics.port`. Otherwise nothing is compared.
class MetricsScrape {
 public:
  explicit MetricsScrape(ApiClient& api);
  // `series` is a name with its labels.
  void expect(const std::string& series, std::int64_t value);

 private:
  ApiClient& api_;
  std::string page_;
};

}  // namespace squall::scenarios::conformance
