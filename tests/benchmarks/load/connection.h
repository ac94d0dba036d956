// The connections that the event loop drives. Each one checks its responses, and fails the program on a wrong one.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "tests/benchmarks/load/batches.h"
#include "tests/benchmarks/load/options.h"
#include "tests/benchmarks/load/round.h"
#include "tests/benchmarks/load/socket.h"
#include "tests/benchmarks/load/topic.h"

namespace squall::kafka_load {

class Connection {
 public:
  Connection(const Options& options, std::int32_t port) : socket{port, options.ca_file} { socket.set_nonblocking(); }
  virtual ~Connection() = default;

  // Queues an unmeasured request for each partition, so that start-up costs fall before the first round.
  virtual void prime(Round& /*round*/) {}
  // Queues a request whose latency counts from `due_ns`.
  virtual void schedule(Round& /*round*/, std::int64_t /*due_ns*/) {}
  virtual void start_round() {}
  // Sends what the round and the in-flight limit permit. False if the socket is full.
  virtual bool send(Round& round) = 0;
  virtual void receive(Round& round) = 0;

  Socket socket;
  bool waits_to_send = false;  // whether the event loop watches for EPOLLOUT
};

// The arguments must outlive the connection.
std::unique_ptr<Connection> connect_producer(const Options& options, std::vector<Partition*> partitions, BatchPool& batches);
std::unique_ptr<Connection> connect_consumer(const Options& options, std::vector<Partition*> partitions);

}  // namespace squall::kafka_load
