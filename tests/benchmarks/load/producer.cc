// Sends Produce v7 requests with one batch each, to the connection's partitions in turn.
#include <poll.h>

#include <array>
#include <deque>

#include "tests/benchmarks/load/connection.h"
#include "tests/benchmarks/load/wire.h"

namespace squall::kafka_load {
namespace {

// Smaller batches are copied, so that one system call sends several requests.
constexpr std::int64_t sendfile_bytes_min = 16 << 10;
constexpr std::size_t output_bytes_max = 64 << 10;

// InitProducerId v1.
std::int64_t init_producer_id(const Options& options) {
  constexpr std::int16_t load_in_progress = 14;
  std::string request;
  Writer{request}.int16(-1).int32(60'000);
  for (int attempt = 0;; ++attempt) {
    const std::string response = Socket{options.port, options.ca_file}.call(22, 1, request);
    Reader reader{response};
    reader.int32();  // throttle time
    const std::int16_t error = reader.int16();
    if (error == 0) return reader.int64();
    if (error != load_in_progress || attempt == 600) expect("the InitProducerId error code", error, 0);
    ::poll(nullptr, 0, 50);
  }
}

class Producer final : public Connection {
 public:
  Producer(const Options& options, std::vector<Partition*> partitions, BatchPool& batches)
      : Connection{options, partitions.front()->leader_port}, options_{options}, batches_{batches} {
    for (Partition* partition : partitions) targets_.push_back({.partition = partition, .next_offset = partition->end_offset});
    if (options.producer != "plain") producer_id_ = init_producer_id(options);
    if (changes_id_) producer_id_ = (producer_id_ + 1) << 32;  // far above the ids that the cluster assigns
  }

  void prime(Round& round) override {
    for (std::size_t count = 0; count < targets_.size(); ++count) schedule(round, round.time_ns);
  }

  void schedule(Round& round, std::int64_t due_ns) override {
    due_ns_.push_back(due_ns);
    ++round.outstanding;
  }

  bool send(Round& round) override {
    while (flush()) {
      while (file_bytes_ == 0 && output_.size() < output_bytes_max && std::ssize(in_flight_) < options_.in_flight) {
        if (due_ns_.empty() && options_.rate == 0 && round.is_sending()) schedule(round, now_ns());
        if (due_ns_.empty()) break;
        encode_request();
      }
      if (output_.empty()) return true;
    }
    ++round.blocked_sends;
    return false;
  }

  void receive(Round& round) override {
    static std::array<char, 64 << 10> buffer;
    std::int64_t size = 0;
    do {
      size = socket.receive(buffer.data(), std::ssize(buffer));
      input_.append(buffer.data(), static_cast<std::size_t>(size));
    } while (size > 0 && socket.is_tls());  // epoll does not see what OpenSSL has buffered
    std::string_view rest = input_;
    while (rest.size() >= 4) {
      const std::size_t frame_bytes = static_cast<std::uint32_t>(Reader{rest}.int32());
      if (rest.size() < 4 + frame_bytes) break;
      check_response(round, Reader{rest.substr(4, frame_bytes)});
      rest.remove_prefix(4 + frame_bytes);
    }
    input_.erase(0, input_.size() - rest.size());
  }

 private:
  struct Target {
    Partition* partition;
    std::int64_t next_offset;  // after the last batch that this connection wrote
    std::int64_t sequence = 0;
  };
  struct Request {
    std::int32_t correlation_id;
    Target* target;
    std::int64_t due_ns;
    std::int64_t batch_bytes;
  };

  void encode_request() {
    const Batch& batch = batches_.next();
    const std::int64_t size = std::ssize(batch.bytes);
    const auto correlation_id = static_cast<std::int32_t>(sent_);
    Target& target = targets_[sent_++ % targets_.size()];
    Writer writer{output_};
    writer.request(0, 7, correlation_id, 26 + std::ssize(options_.topic) + size).int16(-1).int16(options_.acks).int32(180'000);
    writer.int32(1).string(options_.topic).int32(1).int32(target.partition->index).int32(size);
    const std::int64_t written = producer_id_ < 0 ? 0 : batch_header_bytes;
    if (changes_id_) {
      writer.raw(batch.header_for(producer_id_++, 0));
    } else if (producer_id_ >= 0) {
      writer.raw(batch.header_for(producer_id_, target.sequence));
      target.sequence = (target.sequence + options_.batch_records) & INT32_MAX;
    }
    if (size < sendfile_bytes_min || socket.is_tls()) {
      writer.raw(std::string_view{batch.bytes}.substr(static_cast<std::size_t>(written)));
    } else {
      file_offset_ = batch.file_offset + written;
      file_bytes_ = size - written;
    }
    in_flight_.push_back({.correlation_id = correlation_id, .target = &target, .due_ns = due_ns_.front(), .batch_bytes = size});
    due_ns_.pop_front();
  }

  bool flush() {
    while (!output_.empty()) {
      const std::int64_t sent = socket.send(output_, file_bytes_ > 0);
      if (sent == 0) return false;
      output_.erase(0, static_cast<std::size_t>(sent));
    }
    while (file_bytes_ > 0) {
      const std::int64_t sent = socket.send_file(batches_.file(), file_offset_, file_bytes_);
      if (sent == 0) return false;
      file_offset_ += sent;
      file_bytes_ -= sent;
    }
    return true;
  }

  void check_response(Round& round, Reader response) {
    if (in_flight_.empty()) fail("received a Produce response without a request");
    const Request request = in_flight_.front();
    in_flight_.pop_front();
    Target& target = *request.target;
    expect("the Produce correlation id", response.int32(), request.correlation_id);
    expect("the Produce topic count", response.int32(), 1);
    response.string();
    expect("the Produce partition count", response.int32(), 1);
    expect("the Produce partition", response.int32(), target.partition->index);
    expect("the Produce error code", response.int16(), 0);
    const std::int64_t base_offset = response.int64();
    // Other connections to the same partition leave gaps, which verify_end_offsets accounts for.
    if (target.partition->connections == 1 || base_offset < target.next_offset) {
      expect("the Produce base offset", base_offset, target.next_offset);
    }
    target.next_offset = base_offset + options_.batch_records;
    target.partition->end_offset += options_.batch_records;
    round.records += options_.batch_records;
    round.bytes += request.batch_bytes;
    round.complete_request(request.due_ns);
  }

  const Options& options_;
  BatchPool& batches_;
  std::vector<Target> targets_;
  std::deque<std::int64_t> due_ns_;  // of requests that are not yet encoded
  std::deque<Request> in_flight_;
  std::size_t sent_ = 0;
  std::int64_t producer_id_ = -1;
  bool changes_id_ = options_.producer == "new";
  std::string input_;
  std::string output_;
  // The part of the pool's file that follows `output_`.
  std::int64_t file_offset_ = 0;
  std::int64_t file_bytes_ = 0;
};

}  // namespace

std::unique_ptr<Connection> connect_producer(const Options& options, std::vector<Partition*> partitions, BatchPool& batches) {
  return std::make_unique<Producer>(options, std::move(partitions), batches);
}

}  // namespace squall::kafka_load
