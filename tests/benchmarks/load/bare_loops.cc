#include "tests/benchmarks/load/bare_loops.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cinttypes>
#include <thread>
#include <vector>

#include "tests/benchmarks/load/batches.h"
#include "tests/benchmarks/load/round.h"
#include "tests/benchmarks/load/socket.h"
#include "tests/benchmarks/load/wire.h"

namespace squall::kafka_load {
namespace {

// A file of at most this many batches is sent repeatedly, as the fetch load does.
constexpr std::int64_t fetched_batches_max = 256;

struct Transfer {
  bool is_produce;
  std::int64_t batches;  // per connection
  const Batch& batch;
  int batch_file;
};

void write_batch(int file, const std::string& bytes, std::int64_t index) {
  if (::pwrite(file, bytes.data(), bytes.size(), index * std::ssize(bytes)) != std::ssize(bytes))
    fail("cannot write to --directory");
}

void serve(const Transfer& transfer, int socket, int file) {
  std::string buffer = transfer.batch.bytes;
  const std::int64_t size = std::ssize(buffer);
  if (transfer.is_produce) {
    for (std::int64_t index = 0; index < transfer.batches; ++index) {
      if (::recv(socket, buffer.data(), buffer.size(), MSG_WAITALL) != size) fail("recv failed");
      write_batch(file, buffer, index);
    }
    return;
  }
  const std::int64_t file_bytes = std::min(transfer.batches, fetched_batches_max) * size;
  for (std::int64_t sent = 0, total = transfer.batches * size; sent < total;) {
    off_t offset = sent % file_bytes;
    const ssize_t result = ::sendfile(socket, file, &offset, static_cast<std::size_t>(std::min(total - sent, 4 * size)));
    if (result <= 0) fail("sendfile failed");
    sent += result;
  }
}

void drive(const Transfer& transfer, Socket& socket) {
  const std::int64_t size = std::ssize(transfer.batch.bytes);
  for (std::int64_t done = 0, total = transfer.batches * size; done < total;) {
    done += transfer.is_produce
                ? socket.send_file(transfer.batch_file, transfer.batch.file_offset + done % size, size - done % size)
                : socket.discard(total - done);
  }
}

struct Listener {
  Listener() {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    if (::bind(descriptor, generic, size) != 0 || ::listen(descriptor, 1) != 0 ||
        ::getsockname(descriptor, generic, &size) != 0) {
      fail("cannot listen on loopback");
    }
    port = ntohs(address.sin_port);
  }

  int descriptor = ::socket(AF_INET, SOCK_STREAM, 0);
  std::uint16_t port = 0;
};

}  // namespace

void run_bare_loops(const Options& options) {
  BatchPool pool{options};
  const Batch& batch = pool.next();
  const std::int64_t stripe_bytes = options.connections * std::ssize(batch.bytes);
  const Transfer transfer{.is_produce = options.mode == "bare-produce",
                          .batches = std::max<std::int64_t>(options.megabytes * 1'000'000 / stripe_bytes, 1),
                          .batch = batch,
                          .batch_file = pool.file()};
  std::vector<int> files;
  while (std::ssize(files) < options.connections) {
    files.push_back(::open(options.directory.c_str(), O_TMPFILE | O_RDWR, 0600));
    if (files.back() < 0) fail("cannot create a file in " + options.directory);
    const std::int64_t stored = transfer.is_produce ? 0 : std::min(transfer.batches, fetched_batches_max);
    for (std::int64_t index = 0; index < stored; ++index) write_batch(files.back(), batch.bytes, index);
  }

  const Listener listener;
  std::atomic<std::int64_t> server_cpu_ns = 0;
  const std::int64_t started_ns = now_ns();
  std::vector<std::thread> threads;
  for (const int file : files) {
    threads.emplace_back([&] {
      Socket socket{listener.port, ""};
      drive(transfer, socket);
    });
    threads.emplace_back([&, file, socket = ::accept(listener.descriptor, nullptr, nullptr)] {
      serve(transfer, socket, file);
      server_cpu_ns += now_ns(CLOCK_THREAD_CPUTIME_ID);
    });
  }
  for (std::thread& thread : threads) thread.join();
  std::printf(R"({"seconds":%.6f,"bytes":%)" PRId64 R"(,"server_cpu_seconds":%.6f})"
              "\n",
              static_cast<double>(now_ns() - started_ns) / 1e9, transfer.batches * stripe_bytes,
              static_cast<double>(server_cpu_ns) / 1e9);
}

}  // namespace squall::kafka_load
