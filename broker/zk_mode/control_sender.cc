#include "broker/zk_mode/control_sender.h"

#include <deque>
#include <utility>

#include "broker/zk_mode/metadata_updates.h"
#include "core/base/assert.h"
#include "core/client/connector.h"
#include "core/runtime/cost.h"
#include "core/runtime/deadline.h"
#include "core/runtime/news.h"

namespace squall::broker {

namespace {

constexpr Duration control_retry_pause = std::chrono::milliseconds{100};

}  // namespace

struct ControlSender::State {
  State(runtime::World& its_world, runtime::Endpoint its_broker, client::ConnectionOptions its_options, OnAnswer its_on_answer)
      : world{its_world},
        broker{std::move(its_broker)},
        options{std::move(its_options)},
        on_answer{std::move(its_on_answer)},
        news{its_world} {}

  void run();
  // False if it is to be sent again.
  bool send(const zookeeper::ControlRequest& request);

  runtime::World& world;
  runtime::Endpoint broker;
  client::ConnectionOptions options;
  OnAnswer on_answer;
  std::deque<zookeeper::ControlRequest> queue;
  client::Connector connector{world};
  std::shared_ptr<client::Connection> connection;
  runtime::News news;
  runtime::FiberId fiber;
  bool stopped = false;
};

void ControlSender::State::run() {
  while (true) {
    (void)news.wait_until(end_of_time, [this] { return stopped || !queue.empty(); });
    if (stopped) return;
    const zookeeper::ControlRequest request = queue.front();
    if (send(request)) {
      SQUALL_ASSERT(!queue.empty() && queue.front().tag == request.tag, "control requests complete in order");
      queue.pop_front();
    } else if (news.wait_until(runtime::deadline_in(world, control_retry_pause), [this] { return stopped; })) {
      return;
    }
  }
}

bool ControlSender::State::send(const zookeeper::ControlRequest& request) {
  if (connection == nullptr || connection->broken()) {
    auto opened = connector.open(broker, options);
    if (!opened || stopped) return false;
    connection = std::move(*opened);
  }
  const auto held = connection;
  return std::visit(
      [&](auto& body) {
        world.charge(runtime::Cost::told_partition, partitions_told(body));
        body.broker_epoch = request.broker_epoch.value();  // `call` encodes it before it waits
        auto answer = held->call(body);
        if (!answer || stopped) return false;
        on_answer({request.tag, std::move(*answer)});
        return true;
      },
      *request.body);
}

ControlSender::ControlSender(runtime::World& world, std::shared_ptr<void> life, runtime::Endpoint broker,
                             client::ConnectionOptions options, OnAnswer on_answer)
    : state_{std::make_shared<State>(world, std::move(broker), std::move(options), std::move(on_answer))} {
  state_->fiber = world.spawn("control-sender", [life = std::move(life), state = state_] { state->run(); });
}

ControlSender::~ControlSender() {
  state_->stopped = true;
  if (state_->connection) state_->connection->close();
  // It may wait for a broker that cannot be reached.
  state_->world.cancel(state_->fiber);
}

void ControlSender::send(zookeeper::ControlRequest request) {
  state_->queue.push_back(std::move(request));
  state_->news.tell();
}

}  // namespace squall::broker
