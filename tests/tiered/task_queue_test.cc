#include "broker/tiered/upload/task_queue.h"

#include <gmock/gmock.h>

#include "core/runtime/deadline.h"
#include "core/runtime/task.h"
#include "sim/world/simulation.h"

namespace squall::broker {
namespace {

using namespace std::chrono_literals;

TEST(PartitionTaskQueue, TaskThatIsWokenRepeatedlyKeepsItsPlace) {
  sim::Simulation simulation{{}};
  sim::NodeOptions options;
  options.name = "broker";
  std::vector<std::int32_t> order;
  simulation.add_node(options).start("queue", [&](runtime::World& world) {
    TieredSettings settings;
    settings.task_interval = 100ms;
    settings.expirers = 1;
    const auto id_of = [](std::int32_t index) {
      return RemotePartitionId{.topic_id = {}, .partition = index, .topic = "orders"};
    };
    const auto work = [&](const RemotePartitionId& id) {
      order.push_back(id.partition);
      runtime::sleep_for(world, 1s);
      return TaskResult::idle;
    };
    PartitionTaskQueue queue{world, "cleanup", settings, settings.expirers, work};
    const auto running = runtime::start_task(world, "run", [&] { queue.run(); });
    queue.add(id_of(0));
    queue.add(id_of(1));
    while (order.size() < 3) {
      runtime::sleep_for(world, 100ms);
      queue.wake(id_of(2));
    }
    queue.stop();
    runtime::sleep_for(world, 1s);
  });
  simulation.run_for(10s);
  EXPECT_THAT(order, testing::ElementsAre(0, 1, 2));
}

}  // namespace
}  // namespace squall::broker
