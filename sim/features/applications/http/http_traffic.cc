#include "sim/features/applications/http/http_traffic.h"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <functional>
#include <memory>
#include <utility>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "core/protocol/sasl/crypto.h"
#include "sim/scenario/plan/freeze.h"

namespace squall::scenarios {
namespace {

std::string stub_failure_text(const HttpFailure& failure) {
  std::string requests = failure.left == INT64_MAX ? "requests" : counted(failure.left, "request");
  if (failure.mode == "refuse") return "refuses " + requests;
  const std::string_view when = failure.records ? " after recording" : "";
  if (failure.mode == "status") return fmt::format("responds to {} with status {}{}", requests, failure.status, when);
  return fmt::format("{} {}{}", failure.mode == "hang" ? "hangs on" : "resets", requests, when);
}

}  // namespace

HttpTraffic::HttpTraffic(ClusterRun& run) : run_{run} {
  run.hooks.on(RunStage::started, [this] { std::ranges::for_each(feeders_, &HttpFeeder::start); });
  run.hooks.on(RunStage::clients_recover, [this] { std::ranges::for_each(feeders_, &HttpFeeder::await_recovery); });
  run.hooks.on(RunStage::writers_stop, [this] { std::ranges::for_each(feeders_, &HttpFeeder::finish); }, Turn::early);
}

void HttpTraffic::launch(ApplicationNetwork& network, const Deployments& deployments, const HttpMomentObserver& on_moment) {
  Cluster& cluster = run_.cluster;
  services_ = &network.services();
  if (!cluster.scenario.outcomes.empty()) {
    calls_ = std::make_shared<CallLog>(cluster);
    network.observe_calls(std::bind_front(&CallLog::observe, calls_));
  }
  for (const StubSpec& spec : cluster.scenario.stubs) stubs_.emplace_back(cluster, network, deployments, spec, on_moment);
  if (cluster.scenario.http_feeds.empty()) return;
  for (const HttpFeedSpec& spec : freeze(cluster.scenario, cluster.seed).http_feeds) {
    const auto target =
        std::ranges::find_if(deployments, [&](const Deployment& one) { return one.spec().name == spec.application; });
    feeders_.emplace_back(run_, network, *target, spec, feeders_.size() + 1, on_moment);
  }
}

AppliedFault HttpTraffic::inject(const FaultSpec& spec, Random& random) {
  const std::string name{spec.value("stub").draw_word(random)};
  const std::string subject = name != "*" ? name : stubs_.size() == 1 ? "the stub" : "each stub";
  const Duration lasts = spec.value("for").draw_duration(random);
  const auto failure =
      std::make_shared<HttpFailure>(HttpFailure{.mode = std::string{spec.value("mode").draw_word(random)},
                                                .status = static_cast<std::int32_t>(spec.value("status").draw(random)),
                                                .records = spec.value("recorded").draw_word(random) == "true",
                                                .left = spec.value("count").draw(random),
                                                .id = run_.cluster.target.record_fault("http_error", subject)});
  if (failure->left == 0) failure->left = INT64_MAX;
  if (failure->mode == "refuse") failure->records = false;
  services_->fail(name, failure);
  for (const HttpStub& stub : stubs_) {
    if (name == "*") services_->fail(stub.name(), failure);
  }
  return {.lasts = lasts,
          .id = failure->id,
          .description = fmt::format("{} {} for {}", subject, stub_failure_text(*failure), show(lasts)),
          .undo = [failure] { failure->has_ended = true; }};
}

std::expected<RecordStreams, std::string> HttpTraffic::records(const OutcomeSource& source) const {
  RecordStreams streams;
  for (const HttpFeeder& feeder : feeders_) {
    if (feeder.counts().application == source.requests) feeder.add_streams(streams);
  }
  for (const HttpStub& stub : stubs_) {
    if (source.stub != "*" && source.stub != stub.name()) continue;
    if (stub.is_full())
      return std::unexpected(fmt::format("the requests to {} exceed the limit of 256 MiB; feed less", stub.name()));
    streams.push_back(stub.requests());
  }
  return streams;
}

std::size_t HttpTraffic::stub_requests() const {
  std::size_t count = 0;
  for (const HttpStub& stub : stubs_) count += stub.requests().records.size();
  return count;
}

void HttpTraffic::write_stub_files(const std::string& directory) const {
  for (const HttpStub& stub : stubs_) {
    std::ofstream file{fmt::format("{}/{}.jsonl", directory, stub.name()), std::ios::out | std::ios::noreplace};
    for (const StreamRecord& request : stub.requests().records) {
      if (request.state != StreamRecordState::committed) continue;
      Json headers = Json::object({});
      for (const auto& [name, value] : request.content.headers) headers.add(valid_utf8(name), valid_utf8(value.value_or("")));
      const std::string body = request.content.value.value_or("");
      Json line = Json::object({{"headers", headers}, {"body", valid_utf8(body)}});
      if (line["body"].string() != body) line.add("body_base64", protocol::sasl::to_base64(as_bytes(body)));
      file << line.dump() << '\n';
    }
    if (!file.flush() || stub.is_full())
      run_.hooks.add_unmet_requirement(
          fmt::format("cannot write $SQUALL_SHARED/{}.jsonl: it exceeds 256 MiB, or it exists; rename the stub", stub.name()));
  }
}

void HttpTraffic::add_to(ApplicationsResult& result) const {
  for (const HttpFeeder& feeder : feeders_) feeder.add_to(result);
  for (const HttpStub& stub : stubs_) stub.add_to(result);
  if (calls_ && calls_->is_incomplete()) {
    result.notes.emplace_back(
        "the HTTP calls between services exceeded 64 MiB or had an invalid response, so causes and delays do not use them");
  }
}

}  // namespace squall::scenarios
