// The request loop of a broker, reduced to its system calls, on epoll and on io_uring (docs/adr/0006-epoll-first.md):
//
//   produce  receive a request of so many KiB, write it to a file, answer with 64 bytes
//   fetch    receive 64 bytes, answer with so many KiB of a file
//
// Each connection has one request under way; one client process, which throws answers away without a copy, serves all. Prints
// requests a second and the server's processor time by request, its kernel threads included: medians of runs in turn, and their
// ratio to epoll.
//
//   request_loops [DIRECTORY]    of the file; /var/tmp without one
#include <fcntl.h>
#include <fmt/core.h>
#include <liburing.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "core/runtime/cost.h"
#include "tests/benchmarks/child_process.h"
#include "tests/benchmarks/raw_socket.h"

namespace squall::benchmarks {
namespace {

constexpr std::size_t small_bytes = 64;
constexpr std::size_t file_bytes = std::size_t{256} << 20;
constexpr int rounds = 7;
constexpr std::chrono::milliseconds run_time{500};

struct Load {
  bool produce;
  std::size_t bytes;
  int connections;
  [[nodiscard]] std::size_t in() const { return produce ? bytes : small_bytes; }
  [[nodiscard]] std::size_t out() const { return produce ? small_bytes : bytes; }
};

// Where the server tells what it did.
struct Report {
  std::atomic<bool> stop{false};
  std::atomic<bool> stopped{false};
  std::uint64_t answered = 0;
  double processor_us = 0;
};

struct Peer {
  explicit Peer(RawSocket its_socket, std::size_t bytes) : socket{std::move(its_socket)}, buffer(bytes) {}
  RawSocket socket;
  ByteBuffer buffer;
  std::size_t done = 0;  // of what is being received, or sent
  std::uint64_t at = 0;  // of the request, in the file
  bool answering = false;
  std::array<int, 2> pipe{-1, -1};
};

long checked(long result, const char* what) {
  if (result < 0) give_up(what);
  return result;
}

class Server {
 public:
  Server(const Load& load, int file, Report& report) : load_{load}, file_{file}, report_{report} {}
  virtual ~Server() = default;
  virtual void serve(std::vector<Peer>& peers) = 0;

 protected:
  std::uint64_t next_place() {
    const std::uint64_t at = place_;
    place_ = place_ + 2 * load_.bytes > file_bytes ? 0 : place_ + load_.bytes;
    return at;
  }
  Load load_;
  int file_;
  Report& report_;

 private:
  std::uint64_t place_ = 0;
};

// As core/runtime/linux does: each call is tried first, and epoll waited for when it would block.
class EpollServer final : public Server {
 public:
  using Server::Server;
  void serve(std::vector<Peer>& peers) override {
    const int epoll = static_cast<int>(checked(epoll_create1(EPOLL_CLOEXEC), "epoll_create1"));
    for (Peer& peer : peers) {
      epoll_event event{.events = EPOLLIN | EPOLLOUT | EPOLLET, .data = {.ptr = &peer}};
      checked(fcntl(peer.socket.descriptor(), F_SETFL, O_NONBLOCK), "O_NONBLOCK");
      checked(epoll_ctl(epoll, EPOLL_CTL_ADD, peer.socket.descriptor(), &event), "epoll_ctl");
    }
    std::array<epoll_event, 256> events;
    while (!report_.stop) {
      const int count = epoll_wait(epoll, events.data(), events.size(), 10);
      for (int i = 0; i < count; ++i) step(*static_cast<Peer*>(events[static_cast<std::size_t>(i)].data.ptr));
    }
  }

 private:
  void step(Peer& peer) {
    while (peer.answering ? answer(peer) : receive(peer)) {
    }
  }
  // False: it would block.
  bool receive(Peer& peer) {
    const auto count = recv(peer.socket.descriptor(), peer.buffer.data() + peer.done, load_.in() - peer.done, 0);
    if (count <= 0) return false;
    peer.done += static_cast<std::size_t>(count);
    if (peer.done < load_.in()) return true;
    peer.at = next_place();
    if (load_.produce) checked(pwrite(file_, peer.buffer.data(), load_.bytes, static_cast<off_t>(peer.at)), "pwrite");
    peer.answering = true;
    peer.done = 0;
    return true;
  }
  bool answer(Peer& peer) {
    auto at = static_cast<off_t>(peer.at + peer.done);
    const auto count = load_.produce ? send(peer.socket.descriptor(), peer.buffer.data(), small_bytes, MSG_NOSIGNAL)
                                     : sendfile(peer.socket.descriptor(), file_, &at, load_.bytes - peer.done);
    if (count <= 0) return false;
    peer.done += static_cast<std::size_t>(count);
    if (peer.done < load_.out()) return true;
    ++report_.answered;
    peer.answering = false;
    peer.done = 0;
    return true;
  }
};

// Whole requests and answers are asked for at once, and each answer is linked to the next request.
class RingServer final : public Server {
 public:
  enum class Files : std::uint8_t { direct, ring, splice };  // by calls of their own; through the ring; through it and a pipe
  RingServer(const Load& load, int file, Report& report, Files files) : Server{load, file, report}, files_{files} {}

  void serve(std::vector<Peer>& peers) override {
    if (io_uring_queue_init(1024, &ring_, IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN) < 0)
      give_up("io_uring_setup");
    for (Peer& peer : peers) {
      if (files_ == Files::splice) {
        checked(pipe2(peer.pipe.data(), O_CLOEXEC), "pipe2");
        checked(fcntl(peer.pipe[1], F_SETPIPE_SZ, load_.bytes), "F_SETPIPE_SZ");
      }
      ask(peer);
    }
    while (!report_.stop) {
      io_uring_cqe* done = nullptr;
      __kernel_timespec wait{.tv_sec = 0, .tv_nsec = 10'000'000};
      io_uring_submit_and_wait_timeout(&ring_, &done, 1, &wait, nullptr);
      unsigned head = 0;
      unsigned count = 0;
      io_uring_for_each_cqe(&ring_, head, done) {
        ++count;
        take(*done);
      }
      io_uring_cq_advance(&ring_, count);
    }
  }

 private:
  enum Step : std::uint64_t { received, moved, answered, steps_mask = 3 };  // in the low bits of the peer's address

  io_uring_sqe* entry() {
    io_uring_sqe* free = io_uring_get_sqe(&ring_);
    if (free != nullptr) return free;
    io_uring_submit(&ring_);
    return io_uring_get_sqe(&ring_);
  }
  static void name(io_uring_sqe& entry, Peer& peer, Step step) {
    entry.user_data = reinterpret_cast<std::uint64_t>(&peer) | step;
    if (step != received) entry.flags |= IOSQE_IO_LINK;
  }
  void take(const io_uring_cqe& done) {
    if (report_.stop) return;
    const auto step = static_cast<Step>(done.user_data & steps_mask);
    const std::size_t wanted = step == received ? load_.in() : step == moved ? load_.bytes : load_.out();
    if (done.res != static_cast<int>(wanted)) {
      errno = done.res < 0 ? -done.res : EIO;
      give_up("a completion");
    }
    if (step == answered) ++report_.answered;
    if (step != received) return;
    Peer& peer = *reinterpret_cast<Peer*>(done.user_data & ~std::uint64_t{steps_mask});
    move_file(peer);
    io_uring_sqe* send = entry();
    if (files_ == Files::splice) {
      io_uring_prep_splice(send, peer.pipe[0], -1, peer.socket.descriptor(), -1, static_cast<unsigned>(load_.bytes), 0);
    } else {
      io_uring_prep_send(send, peer.socket.descriptor(), peer.buffer.data(), load_.out(), MSG_NOSIGNAL | MSG_WAITALL);
    }
    name(*send, peer, answered);
    ask(peer);
  }
  void move_file(Peer& peer) {
    const std::uint64_t at = next_place();
    const auto bytes = static_cast<unsigned>(load_.bytes);
    if (files_ == Files::direct) {
      checked(load_.produce ? pwrite(file_, peer.buffer.data(), bytes, static_cast<off_t>(at))
                            : pread(file_, peer.buffer.data(), bytes, static_cast<off_t>(at)),
              "the file");
      return;
    }
    io_uring_sqe* move = entry();
    if (files_ == Files::splice) {
      io_uring_prep_splice(move, file_, static_cast<std::int64_t>(at), peer.pipe[1], -1, bytes, 0);
    } else if (load_.produce) {
      io_uring_prep_write(move, file_, peer.buffer.data(), bytes, at);
    } else {
      io_uring_prep_read(move, file_, peer.buffer.data(), bytes, at);
    }
    name(*move, peer, moved);
  }
  void ask(Peer& peer) {
    io_uring_sqe* receive = entry();
    io_uring_prep_recv(receive, peer.socket.descriptor(), peer.buffer.data(), load_.in(), MSG_WAITALL);
    name(*receive, peer, received);
  }

  Files files_;
  io_uring ring_{};
};

struct Way {
  const char* name;
  bool for_produce;
  std::unique_ptr<Server> (*make)(const Load&, int file, Report&);
};
template <RingServer::Files files>
std::unique_ptr<Server> ring(const Load& load, int file, Report& report) {
  return std::make_unique<RingServer>(load, file, report, files);
}
constexpr std::array<Way, 4> ways{{
    {"epoll", true,
     [](const Load& load, int file, Report& report) -> std::unique_ptr<Server> {
       return std::make_unique<EpollServer>(load, file, report);
     }},
    {"io_uring, files by direct calls", true, &ring<RingServer::Files::direct>},
    {"io_uring for all", true, &ring<RingServer::Files::ring>},
    {"io_uring with splice", false, &ring<RingServer::Files::splice>},
}};

double processor_us() {
  rusage used{};
  getrusage(RUSAGE_SELF, &used);
  return 1e6 * static_cast<double>(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
         static_cast<double>(used.ru_utime.tv_usec + used.ru_stime.tv_usec);
}

struct Cost {
  double rate;
  double us;
};

// One run: the server in a process of its own, the client here.
Cost measure(const Load& load, const Way& way, int file) {
  auto& report = *new (mmap(nullptr, sizeof(Report), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0)) Report;
  RawListener listener;
  const ChildProcess server{[&] {
    std::vector<Peer> peers;
    for (int i = 0; i < load.connections; ++i) peers.emplace_back(listener.accept(), std::max(load.bytes, small_bytes));
    const double before = processor_us();
    way.make(load, file, report)->serve(peers);
    report.processor_us = processor_us() - before;
    report.stopped = true;
    pause();
  }};
  std::vector<RawSocket> sockets;
  for (int i = 0; i < load.connections; ++i) sockets.push_back(RawSocket::connect_to(listener.port()));
  const ByteBuffer request(load.in());
  const auto begun = std::chrono::steady_clock::now();
  std::uint64_t answers = 0;
  for (RawSocket& socket : sockets) socket.send_all(request);
  while (std::chrono::steady_clock::now() - begun < run_time) {
    for (RawSocket& socket : sockets) {
      for (std::size_t left = load.out(); left > 0;)
        left -= static_cast<std::size_t>(checked(recv(socket.descriptor(), nullptr, left, MSG_TRUNC), "recv"));
      socket.send_all(request);
      ++answers;
    }
  }
  const std::chrono::duration<double> taken = std::chrono::steady_clock::now() - begun;
  report.stop = true;
  while (!report.stopped) usleep(1000);  // allowed: until the other process has told its figures
  const Cost cost{static_cast<double>(answers) / taken.count(), report.processor_us / static_cast<double>(report.answered)};
  munmap(&report, sizeof report);
  return cost;
}

double median(std::vector<Cost> costs, double Cost::* of) {
  std::ranges::sort(costs, {}, of);
  return costs[costs.size() / 2].*of;
}

void compare(const Load& load, int file) {
  std::array<std::vector<Cost>, ways.size()> costs;
  for (int round = 0; round < rounds; ++round) {
    for (std::size_t i = 0; i < ways.size(); ++i) {
      if (ways[i].for_produce || !load.produce) costs[i].push_back(measure(load, ways[i], file));
    }
  }
  for (std::size_t i = 0; i < ways.size(); ++i) {
    if (costs[i].empty()) continue;
    const double rate = median(costs[i], &Cost::rate);
    const double us = median(costs[i], &Cost::us);
    fmt::print("| {} {} KiB | {} | {} | {:.0f}/s | {:.2f} | {:.1f} us | {:.2f} |\n", load.produce ? "produce" : "fetch",
               load.bytes >> 10, load.connections, ways[i].name, rate, rate / median(costs[0], &Cost::rate), us,
               us / median(costs[0], &Cost::us));
  }
}

int run(const std::string& directory) {
  const int file = open(directory.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
  checked(file, "a file without a name");
  const ByteBuffer block(std::size_t{1} << 20);
  for (std::size_t at = 0; at < file_bytes; at += block.size()) checked(write(file, block.data(), block.size()), "write");
  fmt::print(
      "| Request | Connections | Loop | Requests | to epoll | CPU | to epoll |\n| --- | --- | --- | --- | --- | --- | --- |\n");
  constexpr std::array<Load, 5> loads{
      {{true, 1024, 64}, {true, 65536, 16}, {true, 1 << 20, 4}, {false, 65536, 16}, {false, 1 << 20, 4}}};
  for (const Load& load : loads) compare(load, file);
  close(file);
  return 0;
}

}  // namespace
}  // namespace squall::benchmarks

int main(int argc, char** argv) { return squall::benchmarks::run(argc > 1 ? argv[1] : "/var/tmp"); }
