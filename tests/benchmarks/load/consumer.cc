// Sends Fetch v11 requests for one partition each, one at a time. It reads the batch headers and discards most records.
#include <utility>

#include "tests/benchmarks/load/connection.h"
#include "tests/benchmarks/load/wire.h"

namespace squall::kafka_load {
namespace {

constexpr std::int64_t fetch_bytes_max = 1 << 20;
// One batch in this many is read whole, to check its CRC. It is prime, so that the sample moves through a log that is read
// again.
constexpr std::int64_t crc_sample_interval = 251;

class Consumer final : public Connection {
 public:
  Consumer(const Options& options, std::vector<Partition*> partitions)
      : Connection{options, partitions.front()->leader_port}, options_{options}, partitions_{std::move(partitions)} {
    for (const Partition* partition : partitions_) {
      if (partition->start_offset == partition->end_offset) fail("partition " + std::to_string(partition->index) + " is empty");
    }
  }

  void start_round() override {
    finished_partitions_ = 0;
    offset_ = partition().start_offset;
  }

  bool send(Round& round) override {
    const bool is_done = options_.once && finished_partitions_ == partitions_.size();
    if (expecting_ == Part::nothing && round.is_sending() && !is_done) encode_request(round);
    if (!output_.empty()) output_.erase(0, static_cast<std::size_t>(socket.send(output_, false)));
    return output_.empty();
  }

  void receive(Round& round) override {
    if (expecting_ == Part::nothing) {
      char byte = 0;
      if (socket.receive(&byte, 1) > 0) fail("received a Fetch response without a request");
    }
    while (expecting_ != Part::nothing && fill()) {
      switch (expecting_) {
        case Part::response_header: check_response_header(); break;
        case Part::batch_header: check_batch_header(round); break;
        case Part::sampled_batch:
          if (!has_valid_crc(input_)) fail("the batch before offset " + std::to_string(offset_) + " has a wrong CRC");
          expect_next_batch(round);
          break;
        default: expect_next_batch(round);
      }
    }
  }

 private:
  enum class Part { nothing, response_header, batch_header, sampled_batch, discarded_bytes };

  [[nodiscard]] const Partition& partition() const { return *partitions_[finished_partitions_ % partitions_.size()]; }

  void encode_request(Round& round) {
    Writer writer{output_};
    writer.request(1, 11, ++correlation_id_, 69 + std::ssize(options_.topic));
    writer.int32(-1).int32(500).int32(1).int32(fetch_bytes_max).int8(0).int32(0).int32(-1);  // no fetch session
    writer.int32(1).string(options_.topic).int32(1).int32(partition().index).int32(-1).int64(offset_).int64(-1);
    writer.int32(fetch_bytes_max).int32(0).string("");
    requested_offset_ = offset_;
    sent_ns_ = now_ns();
    ++round.outstanding;
    input_.clear();
    expect_part(Part::response_header, 70 + std::ssize(options_.topic));
  }

  void expect_part(Part part, std::int64_t bytes) {
    expecting_ = part;
    missing_bytes_ = bytes;
    if (part != Part::discarded_bytes) input_.resize(input_.size() + static_cast<std::size_t>(bytes));
  }

  // Receives the rest of the expected part. False if the socket is empty.
  bool fill() {
    while (missing_bytes_ > 0) {
      const std::int64_t size = expecting_ == Part::discarded_bytes
                                    ? socket.discard(missing_bytes_)
                                    : socket.receive(input_.data() + input_.size() - missing_bytes_, missing_bytes_);
      if (size == 0) return false;
      missing_bytes_ -= size;
    }
    return true;
  }

  void check_response_header() {
    Reader response{input_};
    const std::int32_t frame_bytes = response.int32();
    expect("the Fetch correlation id", response.int32(), correlation_id_);
    response.int32();  // throttle time
    expect("the Fetch error code", response.int16(), 0);
    response.int32();  // session id
    expect("the Fetch topic count", response.int32(), 1);
    response.string();
    expect("the Fetch partition count", response.int32(), 1);
    expect("the Fetch partition", response.int32(), partition().index);
    expect("the Fetch partition's error code", response.int16(), 0);
    expect("the Fetch high watermark", response.int64(), partition().end_offset);
    response.take(24);  // last stable offset, log start offset, no aborted transactions, preferred replica
    unread_bytes_ = response.int32();
    expect("the size of the fetched records", unread_bytes_, frame_bytes + 4 - std::ssize(input_));
    expect_part(Part::discarded_bytes, 0);
  }

  void expect_next_batch(Round& round) {
    input_.clear();
    if (unread_bytes_ >= batch_header_bytes) return expect_part(Part::batch_header, batch_header_bytes);
    if (unread_bytes_ > 0) return expect_part(Part::discarded_bytes, std::exchange(unread_bytes_, 0));
    if (offset_ == requested_offset_) fail("a Fetch at offset " + std::to_string(offset_) + " returned no whole batch");
    if (offset_ >= partition().end_offset) {
      ++finished_partitions_;
      offset_ = partition().start_offset;
    }
    expecting_ = Part::nothing;
    round.complete_request(sent_ns_);
  }

  void check_batch_header(Round& round) {
    Reader header{input_};
    expect("a fetched batch's base offset", header.int64(), offset_);
    const std::int64_t size = 12 + std::int64_t{header.int32()};
    header.take(45);
    const std::int32_t records = header.int32();
    if (size < batch_header_bytes || records < 1)
      fail("the batch at offset " + std::to_string(offset_) + " has a corrupt header");
    // A response may end with a partial batch, which does not count.
    if (size > unread_bytes_) return expect_part(Part::discarded_bytes, std::exchange(unread_bytes_, 0) - batch_header_bytes);
    unread_bytes_ -= size;
    offset_ += records;
    round.records += records;
    round.bytes += size;
    expect_part(batches_++ % crc_sample_interval == 0 ? Part::sampled_batch : Part::discarded_bytes, size - batch_header_bytes);
  }

  const Options& options_;
  std::vector<Partition*> partitions_;
  std::size_t finished_partitions_ = 0;
  std::int64_t offset_ = 0;
  std::int64_t requested_offset_ = 0;
  std::int64_t sent_ns_ = 0;
  std::int64_t batches_ = 0;
  std::int32_t correlation_id_ = 0;
  Part expecting_ = Part::nothing;
  std::int64_t missing_bytes_ = 0;  // of the expected part
  std::int64_t unread_bytes_ = 0;   // of the response's records, from the start of the next batch
  std::string input_;
  std::string output_;
};

}  // namespace

std::unique_ptr<Connection> connect_consumer(const Options& options, std::vector<Partition*> partitions) {
  return std::make_unique<Consumer>(options, std::move(partitions));
}

}  // namespace squall::kafka_load
