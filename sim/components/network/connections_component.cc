// The model predicts the second in which each request is handled, each response arrives and each connection closes. All waits
// are whole seconds, and the server's own work takes far less.
#include <algorithm>
#include <array>
#include <deque>

#include "broker/network/request_pipeline.h"
#include "sim/components/network/listening_node.h"
#include "sim/components/network/network_components.h"

namespace squall::components {
namespace network_search::connections {
namespace {

using broker::Disposition;
using Second = std::int64_t;
constexpr Second idle_limit = 16;  // the server may add an eighth
constexpr std::size_t frame_limit = 80'000;
constexpr std::size_t inter_broker = 2;  // the listener with its own budget

ByteView pattern(std::size_t from, std::int64_t size) {
  static const ByteBuffer bytes = [] {
    ByteBuffer filled(600'000);
    for (std::size_t at = 0; at < filled.size(); ++at) filled[at] = static_cast<std::uint8_t>(at % 251 + at / 251);
    return filled;
  }();
  return ByteView{bytes}.subspan(from, static_cast<std::size_t>(size));
}

struct Peer {
  std::unique_ptr<runtime::Connection> socket{};
  std::size_t listener = 0;
  bool is_ending = false;
  bool has_reset = false;
  Second written = 0;
  Second next_start = 0;  // of a Produce request
  Second free = 0;        // all requests are done, and the throttle has ended
  std::vector<Second> done{};
  std::pair<Second, Second> closes{};  // the earliest and the latest time
  std::deque<std::size_t> unsent{};
  std::deque<std::size_t> unanswered{};
};

struct Request {
  const Operation& operation;
  Peer& peer;
  Second written = 0;
  Second start = 0;
  Second done = 0;
  bool is_handled = false;

  [[nodiscard]] Disposition disposition() const {
    if (operation.word("error") == "body") return Disposition::close;
    return operation.name() == "produce" && operation.flag("one_way") ? Disposition::no_response : Disposition::respond;
  }
  [[nodiscard]] bool reaches_handler() const { return !operation.flag("error") || operation.word("error") == "body"; }
  [[nodiscard]] Second stall() const {
    return operation.name() == "fetch" && !operation.flag("error") ? operation.number("stall") : 0;
  }
};

broker::ConfigValues config_for(const Operation& settings) {
  const auto text = [&](std::string_view name) { return std::to_string(settings.number(name)); };
  return {{"node.id", "1"},
          {"listeners", "CLIENT://:9092,LIMITED://:9094,PLAINTEXT://:9096"},
          {"listener.security.protocol.map", "CLIENT:PLAINTEXT,LIMITED:PLAINTEXT,PLAINTEXT:PLAINTEXT"},
          {"listener.name.limited.max.connections", "2"},
          {"max.connections", text("connections")},
          {"max.connections.per.ip", text("per_address")},
          {"connections.max.idle.ms", std::to_string(idle_limit * 1000)},
          {"socket.request.max.bytes", std::to_string(frame_limit)},
          {"queued.max.requests", text("slots")},
          {"queued.max.request.bytes", settings.flag("memory_for_one") ? "1" : "-1"},
          {"squall.max.pipelined.requests", text("pipelined")}};
}

class Driver : public ListeningNode {
 public:
  using ListeningNode::ListeningNode;

  void run_operations() {
    for (const auto key : {protocol::ProduceRequest::api_key, protocol::FetchRequest::api_key})
      serve(key, std::bind_front(&Driver::handle, this));
    start();
    while (const Operation* operation = run.next()) {
      if (operation->name() != "wait") {
        apply(*operation);
        continue;
      }
      sleep_until(now() + operation->number("seconds"));
      run.result("until second {}", now());
    }
    if (!run.mismatch()) stop();
  }

 private:
  // The Produce requests of one connection. Each ends by a wake-up, or by its deadline.
  struct Produces final : broker::DeferredRequests {
    Produces(Driver& its_driver, broker::RequestPipeline* its_pipeline)
        : driver{its_driver}, pipeline{std::make_shared<broker::RequestPipeline*>(its_pipeline)} {}
    [[nodiscard]] Size newest_size() const override { return {1, staged.back().second.size()}; }
    [[nodiscard]] bool has_synced() const override { return driver.setting("syncs") != 0; }
    [[nodiscard]] Instant deadline() const override {
      return driver.requests_[waiting.front().first].operation.flag("times_out") ? waiting.front().second : end_of_time;
    }
    State poll(Instant now) override { return now < waiting.front().second ? State::waiting : State::ready; }
    Instant execute() override {
      for (const auto& [id, body] : std::exchange(staged, {})) {
        const Instant due = waiting.emplace_back(id, driver.execute(id, body)).second;
        if (driver.requests_[id].operation.flag("times_out")) continue;
        driver.spawn([&clock = driver.world, due, weak = std::weak_ptr{pipeline}] {
          clock.sleep_until(due);
          if (const auto alive = weak.lock()) (*alive)->wake();
        });
      }
      return driver.world.now();
    }
    Disposition finish(protocol::Writer& response) override {
      const std::size_t id = waiting.front().first;
      waiting.pop_front();
      driver.write_response(id, response, nullptr);
      return driver.requests_[id].disposition();
    }

    Driver& driver;
    std::shared_ptr<broker::RequestPipeline*> pipeline;
    std::vector<std::pair<std::size_t, ByteView>> staged;
    std::deque<std::pair<std::size_t, Instant>> waiting;
  };

  [[nodiscard]] Second now() const { return (world.now() - started_) / std::chrono::seconds{1}; }
  void sleep_until(Second time) {
    if (time > now()) world.sleep_until(started_ + std::chrono::seconds{time});
  }
  void spawn(std::function<void()> work) {
    world.spawn("peer", [alive = shared_from_this(), work = std::move(work)] { work(); });
  }

  // ---- the handlers ----

  Disposition handle(broker::RequestContext& context) {
    const auto id = static_cast<std::size_t>(context.correlation_id);
    const Request& request = requests_.at(id);
    context.throttle = std::chrono::seconds{request.operation.number("throttle")};
    if (request.operation.name() == "produce") {
      const bool is_metered = request.operation.flag("metered");
      if (is_metered && !context.pipeline->finish_earlier(context)) return Disposition::unanswered;
      auto& deferred = context.pipeline->deferred();
      if (deferred == nullptr) deferred = std::make_unique<Produces>(*this, context.pipeline);
      static_cast<Produces&>(*deferred).staged.emplace_back(id, context.body.rest());
      return is_metered ? context.pipeline->await_response(context) : Disposition::deferred;
    }
    if (const Instant due = execute(id, context.body.rest()); request.operation.flag("waits")) {
      context.slot.release();
      world.sleep_until(due);
    }
    write_response(id, context.response, &context.files);
    return request.disposition();
  }

  // Returns the end of the request's wait.
  Instant execute(std::size_t id, ByteView body) {
    Request& request = requests_[id];
    runtime::sleep_for(world, std::chrono::microseconds{50});  // other connections may reuse buffers meanwhile
    run.expect(!std::exchange(request.is_handled, true) && request.reaches_handler() &&
                   as_text(body) == as_text(pattern(id, request.operation.number("bytes"))),
               "request-bytes", "request {} is repeated, invalid or corrupt", id);
    run.expect(request.peer.has_reset || now() == request.start, "request-time", "request {} is handled in second {}, not {}",
               id, now(), request.start);
    return started_ + std::chrono::seconds{now() + request.operation.number("waits")};
  }

  // Without `files`, the records are copied. A stalled response is larger than the socket's buffers.
  void write_response(std::size_t id, protocol::Writer& writer, std::vector<log::FileRange>* files) const {
    const Operation& operation = requests_[id].operation;
    writer.raw(pattern(id, requests_[id].stall() > 0 ? 530'000 : 8));
    for (std::size_t part = 0; operation.name() == "fetch" && part < operation.index("parts", 8); ++part) {
      const ByteView records = pattern(id + part, operation.number("records") / static_cast<std::int64_t>(1 + part % 3) + 1);
      writer.records(files == nullptr ? protocol::Records::of(records) : protocol::Records::external(records.size()), false,
                     false, "records");
      writer.raw(pattern(part, operation.number("fields")));
      if (files == nullptr) continue;
      files->push_back({file_, id + part, records.size()});
      if (!operation.flag("remote")) continue;
      const std::vector<log::MemoryPiece> pieces{{nullptr, records.first(1)}, {nullptr, records.subspan(1)}};
      files->back().memory = std::make_shared<const std::vector<log::MemoryPiece>>(pieces);
    }
  }

  // ---- the clients ----

  void write_requests(Peer& peer) {
    for (; !peer.unsent.empty(); peer.unsent.pop_front()) {
      const std::size_t id = peer.unsent.front();
      const Operation& operation = requests_[id].operation;
      const std::string_view error = operation.word("error");
      ByteBuffer frame =
          frame_of(error == "api"                  ? 3
                   : operation.name() == "produce" ? 0
                                                   : 1,
                   error == "version" ? 2 : 0, static_cast<std::int32_t>(id), pattern(id, operation.number("bytes")));
      if (error.ends_with("size")) {
        frame.resize(4);
        store_be(frame.data(), error == "oversize" ? static_cast<std::int32_t>(frame_limit + 1) : -1);
      }
      // A partial frame would hold the only memory.
      const std::size_t split = operation.index("split", is_memory_limited_ ? 4 : frame.size());
      if (split > 0) (void)runtime::write_all(*peer.socket, ByteView{frame}.first(split));
      sleep_until(requests_[id].written);
      (void)runtime::write_all(*peer.socket, ByteView{frame}.subspan(split));
    }
  }

  void read_responses(Peer& peer) {
    std::array<std::uint8_t, 4> size{};
    for (; runtime::read_exactly(*peer.socket, size); peer.unanswered.pop_front()) {
      if (!run.expect(!peer.unanswered.empty(), "response-bytes", "a response has no request")) return;
      const std::size_t id = peer.unanswered.front();
      ByteBuffer expected;
      protocol::Writer writer{expected};
      writer.integer(static_cast<std::int32_t>(id));
      write_response(id, writer, nullptr);
      writer.finish();
      if (requests_[id].stall() > 0) sleep_until(requests_[id].done);
      const auto received = std::make_unique_for_overwrite<std::uint8_t[]>(expected.size());
      const MutableBytes bytes{received.get(), expected.size()};
      if (!runtime::read_exactly(*peer.socket, bytes)) break;
      run.expect(load_be<std::uint32_t>(size.data()) == bytes.size() && as_text(bytes) == as_text(expected), "response-bytes",
                 "response {} is corrupt or out of order", id);
      run.expect(now() == requests_[id].done, "response-time", "response {} arrives in second {}, not {}", id, now(),
                 requests_[id].done);
    }
    run.expect(peer.has_reset || (peer.unanswered.empty() && now() >= peer.closes.first && now() <= peer.closes.second),
               "connection-end", "a connection ends in second {} and lacks {} responses; it should end in second {} to {}",
               now(), peer.unanswered.size(), peer.closes.first, peer.closes.second);
  }

  // ---- the model ----

  [[nodiscard]] bool is_full(std::size_t listener, bool counts_closing) const {
    std::array<std::int64_t, 3> open{};
    for (const Peer& peer : peers_)
      open.at(peer.listener) += (counts_closing ? now() <= peer.closes.second : now() < peer.closes.first) ? 1 : 0;
    if (listener == inter_broker) return open[inter_broker] >= setting("per_address");
    return open[0] + open[1] >= std::min(setting("per_address"), setting("connections") - open[inter_broker]);
  }

  // A full listener makes a connection wait, which this model does not predict.
  [[nodiscard]] bool may_wait(std::size_t listener) const {
    const auto is_counted = [&](const Peer& peer) { return peer.listener == 1 && now() <= peer.closes.second; };
    return listener == 1 && std::ranges::count_if(peers_, is_counted) >= 2;
  }

  void apply(const Operation& operation) {
    Peer*& peer = clients_.at(operation.index("client", clients_.size()));
    if (peer == nullptr || peer->is_ending || now() >= peer->closes.first) {
      const std::size_t listener = operation.index("client", 3);
      const bool is_rejected = is_full(listener, true);
      if (is_rejected != is_full(listener, false) || may_wait(listener)) return run.result("skipped");
      peers_.push_back(
          {.socket = connect(listener),
           .listener = listener,
           .is_ending = is_rejected,
           .free = now(),
           .closes = is_rejected ? std::pair{now(), now()} : std::pair{now() + idle_limit, now() + idle_limit * 9 / 8}});
      peer = &peers_.back();
      spawn([this, opened = peer] { read_responses(*opened); });
      runtime::sleep_for(world, std::chrono::microseconds{200});  // until it is accepted
      if (is_rejected) return run.result("rejected");
    }
    if (operation.name() != "close") return send(*peer, operation);
    if (!peer->unsent.empty()) return run.result("skipped");
    peer->is_ending = true;
    peer->has_reset = operation.flag("abruptly") && !is_memory_limited_;
    peer->closes = {peer->has_reset ? now() : std::max(now(), peer->free), std::max(now(), peer->free)};
    peer->has_reset ? peer->socket->close() : (void)peer->socket->end_writing();
    run.result("closed with {} responses pending", peer->unanswered.size());
  }

  // Only Produce requests overlap, and only they wait for the memory of other connections.
  void send(Peer& peer, const Operation& operation) {
    Request request{operation, peer, std::max(now(), peer.written) + operation.number("pause")};
    const bool produces = operation.name() == "produce" && request.reaches_handler();
    const bool overlaps = produces && !operation.flag("metered");
    const bool needs_memory = is_memory_limited_ && operation.name() == "produce";
    auto& [taken, released] = memory_.at(peer.listener == inter_broker ? 1 : 0);
    if (peer.free > now() + 60 || request.written >= peer.closes.first || (needs_memory && (taken >= now() || !produces)))
      return run.result("skipped");
    request.start = std::max({request.written, overlaps ? peer.next_start : peer.free, needs_memory ? released : 0});
    request.done =
        std::max(peer.free, request.start + (request.reaches_handler() ? operation.number("waits") : 0)) + request.stall();
    run.result("{} request {} for seconds {} to {}",
               request.start < peer.free ? "pipelined"
               : request.stall() > 0     ? "stalled"
                                         : "sent",
               requests_.size(), request.start, request.done);
    if (needs_memory) std::tie(taken, released) = std::pair{request.start, request.done};
    peer.written = request.written;
    peer.done.push_back(request.done);
    peer.free = request.done + operation.number("throttle");
    peer.next_start = overlaps && !operation.flag("throttle") ? request.start : peer.free;
    if (std::ssize(peer.done) >= setting("pipelined"))
      peer.next_start = std::max(peer.next_start, *(peer.done.end() - setting("pipelined")));
    peer.is_ending = operation.flag("error");
    peer.closes = peer.is_ending ? std::pair{request.done, request.done}
                                 : std::pair{peer.free + idle_limit, peer.free + idle_limit * 9 / 8};
    if (!peer.is_ending && request.disposition() == Disposition::respond) peer.unanswered.push_back(requests_.size());
    peer.unsent.push_back(requests_.size());
    requests_.push_back(request);
    if (peer.unsent.size() == 1) spawn([this, &peer] { write_requests(peer); });
  }

  // A controlled stop ends the throttles, and finishes the requests in progress.
  void stop() {
    for (const Request& request : requests_) sleep_until(request.start + 1);
    for (Peer& peer : peers_) {
      const Second end = std::max(now(), peer.done.empty() ? 0 : peer.done.back());
      peer.closes = {std::min(peer.closes.first, end), std::min(peer.closes.second, end)};
    }
    server.stop(end_of_time);
    sleep_until(now() + 1);
    const auto is_lost = [](const Request& one) { return !one.is_handled && one.reaches_handler() && !one.peer.has_reset; };
    run.expect_equal(std::ranges::count_if(requests_, is_lost), 0, "request-lost", "unhandled requests");
    run.expect(server.connections() == 0 && metrics.request_memory->value == 0 && metrics.pipeline_memory->value == 0, "leak",
               "the stopped server still counts connections or request memory");
  }

  std::shared_ptr<runtime::File> file_ = write_file("/records", pattern(0, 12'000));
  Instant started_ = world.now();
  bool is_memory_limited_ = setting("memory_for_one") != 0;
  std::deque<Peer> peers_;
  std::deque<Request> requests_;  // by correlation id
  std::array<Peer*, 5> clients_{};
  std::array<std::pair<Second, Second>, 2> memory_{{{-1, 0}, {-1, 0}}};  // by budget: the start and end of the last Produce
};

std::vector<Parameter> request_with(std::vector<Parameter> own) {
  own.insert(own.begin(), {number("client", 0, 4, 45), number("bytes", 0, frame_limit - 10, 30), number("split", 0, 20'000, 20),
                           number("pause", 0, 3, 8), number("waits", 0, 32, 30), number("throttle", 0, 4, 8),
                           word("error", {"none", "body", "api", "version", "oversize", "negative_size"}, 3)});
  return own;
}

}  // namespace
}  // namespace network_search::connections

const Component& connections_component() {
  namespace own = network_search::connections;
  static const Component component{
      .name = "connections",
      .help = "framing, pipelining, throttles, idle timeouts and the limits that connections share",
      .settings = {"settings",
                   1,
                   "",
                   {number("slots", 1, 3), number("pipelined", 1, 6), flag("memory_for_one", 30), flag("syncs"),
                    number("connections", 3, 8), number("per_address", 2, 6)}},
      .operations = {{"produce", 14, "send a request that may overlap with the next; times are seconds",
                      own::request_with({flag("one_way", 15), flag("times_out", 30), flag("metered", 10)})},
                     {"fetch", 10, "send a request whose response has records; the client may stall before it reads them",
                      own::request_with({number("parts", 0, 7, 40), number("records", 1, 9'000),
                                         number("fields", 0, 17'000, 30), flag("remote", 25), number("stall", 0, 5, 5)})},
                     {"close", 2, "end a client's connection", {number("client", 0, 4), flag("abruptly")}},
                     {"wait", 10, "let time pass", {number("seconds", 1, 40)}}},
      .run = [](ComponentRun& run) {
        SimulatedNode{run}.run([&](runtime::World& world) {
          std::make_shared<own::Driver>(run, world, own::config_for(run.settings()))->run_operations();
        });
      }};
  return component;
}

}  // namespace squall::components
