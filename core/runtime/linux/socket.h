// TCP on the reactor: each call is tried first, and waits for epoll only when it would block. Under load, large transfers run
// on a network thread.
// Invariant: the descriptor stays open while a thread uses it, even after `close`, so its number cannot be reused meanwhile.
#pragma once

#include <memory>
#include <optional>

#include "core/runtime/io.h"
#include "core/runtime/linux/core.h"
#include "core/runtime/linux/resolve.h"
#include "core/runtime/linux/unique_fd.h"

namespace squall::runtime {

class LinuxConnection final : public Connection {
 public:
  LinuxConnection(Core& core, UniqueFd fd) : core_{core}, fd_{std::move(fd)}, claim_{core.descriptors} { core.files.trim(); }
  ~LinuxConnection() override;

  // Registers the socket and sets its options; first of all.
  Result<void> prepare();
  Result<void> connect(const SocketAddress& address, Instant deadline);
  void set_peer(Endpoint peer) { peer_ = std::move(peer); }

  Result<std::size_t> read(MutableBytes into) override;
  Result<std::size_t> writev(std::span<const ByteView> from, More more) override;
  Result<std::size_t> send_file(File& file, std::uint64_t at, std::uint64_t length, More more) override;
  void set_deadline(Instant deadline) override;
  void set_buffers(SocketBuffers buffers) override;
  Result<void> end_writing() override;
  void close() override;
  [[nodiscard]] Endpoint peer() const override { return peer_; }
  // -1 once it is closed.
  [[nodiscard]] int descriptor() const { return fd_.get(); }

  // Keeps the descriptor open for a network thread.
  class Loan {
   public:
    explicit Loan(LinuxConnection& connection) : connection_{connection} { ++connection_.loans_; }
    ~Loan() {
      if (--connection_.loans_ == 0) connection_.closing_.reset();
    }
    Loan(const Loan&) = delete;
    Loan& operator=(const Loan&) = delete;

   private:
    LinuxConnection& connection_;
  };

 private:
  // Of one system call.
  struct Attempt {
    ssize_t count = 0;
    int error = 0;  // errno, if `count` is negative
  };

  // `call(fd)` is the system call, for `size` bytes. It runs on a network thread if `estimate` is set.
  template <class Call>
  Attempt attempt(Watch::Direction& direction, std::size_t size, std::optional<Duration> estimate, const Call& call);
  // Repeats the attempt until it does not fail with EAGAIN. `plan()` gives the estimate for each.
  template <class Plan, class Call>
  Result<std::size_t> transfer(Watch::Direction& direction, std::size_t size, const Plan& plan, const Call& call);
  [[nodiscard]] std::optional<Duration> plan_read(std::size_t size);
  [[nodiscard]] std::optional<Duration> plan_write(std::size_t size);  // may wait
  Result<void> wait(Watch::Direction& direction);
  void cork(bool on);

  // What was found in the page cache and taken in part only: the call for the rest, which follows at once, need not ask again.
  struct Warmed {
    const File* file = nullptr;
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
  };

  Core& core_;
  UniqueFd fd_;
  DescriptorBudget::Claim claim_;
  MachineMeter::Socket metered_{core_.meter, fd_};
  Watch watch_;
  Instant deadline_ = end_of_time;
  Endpoint peer_;
  Warmed warmed_;
  UniqueFd closing_;  // replaces `fd_` when the connection is closed during a loan
  int loans_ = 0;
  bool corked_ = false;
  bool reads_bulk_ = false;  // the last read filled its buffer, or was large
};

class LinuxListener final : public Listener {
 public:
  LinuxListener(Core& core, UniqueFd fd) : core_{core}, fd_{std::move(fd)}, claim_{core.descriptors} {}
  Result<void> bind(const SocketAddress& address);

  Result<std::unique_ptr<Connection>> accept() override;
  void close() override;
  [[nodiscard]] Endpoint local() const override { return local_; }
  void set_priority(AcceptPriority priority) override { priority_ = priority; }

 private:
  Result<std::unique_ptr<Connection>> accepted(UniqueFd fd, const SocketAddress& from);

  Core& core_;
  UniqueFd fd_;
  DescriptorBudget::Claim claim_;
  Watch watch_;
  Endpoint local_;
  AcceptPriority priority_ = AcceptPriority::normal;
};

// May wait.
Result<std::unique_ptr<Listener>> listen_on(Core& core, const Endpoint& endpoint);
Result<std::unique_ptr<Connection>> connect_to(Core& core, const Endpoint& endpoint, Instant deadline,
                                               const std::string& source_host = {});

}  // namespace squall::runtime
