// kafka_load: a single-threaded load generator for any Kafka cluster on loopback. See --help.
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>

#include "tests/benchmarks/load/bare_loops.h"
#include "tests/benchmarks/load/connection.h"
#include "tests/benchmarks/load/wire.h"

namespace squall::kafka_load {
namespace {

constexpr std::int64_t second_ns = 1'000'000'000;
constexpr std::int64_t silence_ns_max = 200 * second_ns;

// The next line of stdin, or "" at its end. It is unbuffered, so that epoll sees every unread line.
std::string read_command() {
  std::string line;
  for (char letter = 0; ::read(STDIN_FILENO, &letter, 1) == 1 && letter != '\n';) line.push_back(letter);
  return line;
}

class Generator {
 public:
  explicit Generator(const Options& options) : options_{options}, batches_{options}, partitions_{describe_topic(options)} {
    for (std::vector<Partition*>& assigned : assign_partitions(partitions_, static_cast<std::size_t>(options.connections))) {
      connections_.push_back(options.mode == "produce" ? connect_producer(options, std::move(assigned), batches_)
                                                       : connect_consumer(options, std::move(assigned)));
      watch(EPOLL_CTL_ADD, connections_.back()->socket.descriptor(), EPOLLIN, connections_.back().get());
    }
    Round priming;
    for (const auto& connection : connections_) connection->prime(priming);
    run(priming);
    if (options.driven) watch(EPOLL_CTL_ADD, STDIN_FILENO, EPOLLIN, nullptr);
  }

  void measure() {
    Round round;
    round.deadline_ns = round.started_ns + options_.milliseconds * 1'000'000;
    round.bytes_max = options_.megabytes * 1'000'000;
    run(round);
    round.print(options_.driven);
  }

  void verify() const { verify_end_offsets(options_, partitions_); }

 private:
  void watch(int operation, int descriptor, std::uint32_t events, Connection* connection) const {
    epoll_event event{.events = events, .data = {.ptr = connection}};
    if (::epoll_ctl(epoll_, operation, descriptor, &event) != 0) fail("epoll_ctl failed; --driven needs a pipe on stdin");
  }

  void send(Round& round, Connection& connection) const {
    const bool is_blocked = !connection.send(round);
    if (is_blocked == connection.waits_to_send) return;
    connection.waits_to_send = is_blocked;
    watch(EPOLL_CTL_MOD, connection.socket.descriptor(), is_blocked ? EPOLLIN | EPOLLOUT : EPOLLIN, &connection);
  }

  // Open loop: schedules every request that is due, however late the earlier ones are. Returns the time until the next one,
  // or 0 after the last.
  std::int64_t schedule_due_requests(Round& round, std::int64_t& scheduled) {
    for (;; ++scheduled) {
      const std::int64_t due_ns =
          round.started_ns + scheduled / options_.rate * second_ns + scheduled % options_.rate * second_ns / options_.rate;
      if (due_ns >= round.deadline_ns || round.bytes >= round.bytes_max) return 0;
      if (due_ns > round.time_ns) return due_ns - round.time_ns;
      Connection& connection = *connections_[static_cast<std::size_t>(scheduled) % connections_.size()];
      connection.schedule(round, due_ns);
      if (!connection.waits_to_send) send(round, connection);
    }
  }

  void run(Round& round) {
    for (const auto& connection : connections_) {
      connection->start_round();
      send(round, *connection);
    }
    std::array<epoll_event, 256> events{};
    for (std::int64_t scheduled = 0, last_event_ns = round.time_ns;;) {
      round.time_ns = now_ns();
      const std::int64_t next_due_ns = options_.rate > 0 ? schedule_due_requests(round, scheduled) : 0;
      if (round.outstanding == 0 && next_due_ns == 0) return;
      if (round.time_ns - last_event_ns > silence_ns_max) fail("timed out waiting for a response");
      const std::int64_t wait_ns = next_due_ns > 0 ? next_due_ns : second_ns;
      const timespec timeout{.tv_sec = wait_ns / second_ns, .tv_nsec = wait_ns % second_ns};
      const int count = ::epoll_pwait2(epoll_, events.data(), static_cast<int>(events.size()), &timeout, nullptr);
      if (count < 0 && errno != EINTR) fail(std::string{"epoll_pwait2 failed: "} + std::strerror(errno));
      if (count > 0) last_event_ns = round.time_ns;
      for (int index = 0; index < count; ++index) handle(round, events[static_cast<std::size_t>(index)]);
    }
  }

  void handle(Round& round, const epoll_event& event) const {
    auto* connection = static_cast<Connection*>(event.data.ptr);
    if (connection == nullptr) {
      if (read_command() != "stop") fail("expected \"stop\" on stdin during a round");
      round.deadline_ns = std::min(round.deadline_ns, now_ns());
      return;
    }
    if (event.events != EPOLLOUT) connection->receive(round);
    if (!connection->waits_to_send || (event.events & EPOLLOUT) != 0) send(round, *connection);
  }

  const Options& options_;
  BatchPool batches_;
  std::vector<Partition> partitions_;
  std::vector<std::unique_ptr<Connection>> connections_;
  int epoll_ = ::epoll_create1(0);
};

void generate_load(const Options& options) {
  Generator generator{options};
  if (options.driven) {
    std::puts("ready");
    std::fflush(stdout);
    // A "stop" may arrive after its round has ended.
    for (std::string command = read_command(); !command.empty(); command = read_command()) {
      if (command == "start") generator.measure();
    }
  } else {
    generator.measure();
  }
  generator.verify();
}

}  // namespace
}  // namespace squall::kafka_load

int main(int argc, char** argv) {
  const squall::kafka_load::Options options = squall::kafka_load::parse_options(argc, argv);
  std::signal(SIGPIPE, SIG_IGN);
  ::prctl(PR_SET_TIMERSLACK, 1);  // the default of 50 µs would count as latency in an open loop
  if (options.mode.starts_with("bare")) {
    squall::kafka_load::run_bare_loops(options);
  } else {
    squall::kafka_load::generate_load(options);
  }
}
