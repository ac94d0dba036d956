#include "tests/benchmarks/load/batches.h"

#include <isa-l/crc.h>
#include <lz4frame.h>
#include <sys/mman.h>
#include <unistd.h>
#include <zstd.h>

#include <algorithm>
#include <array>
#include <ctime>

#include "tests/benchmarks/load/wire.h"

namespace squall::kafka_load {
namespace {

constexpr std::size_t crc_position = 17;
constexpr std::size_t producer_position = 43;

std::int32_t crc32c(std::string_view bytes, std::uint32_t state = ~0U) {
  auto* data = reinterpret_cast<unsigned char*>(const_cast<char*>(bytes.data()));
  return static_cast<std::int32_t>(~crc32_iscsi(data, static_cast<int>(bytes.size()), state));
}

// Record values from a fixed seed, so that every broker receives the same ones.
class Values {
 public:
  explicit Values(const Options& options)
      : size_{static_cast<std::size_t>(options.record_bytes)}, json_{options.payload == "json"} {}

  std::string next() {
    std::string value;
    while (value.size() < size_) {
      if (json_) {
        append_event(value);
      } else {
        Writer{value}.int64(static_cast<std::int64_t>(random()));
      }
    }
    value.resize(size_);
    return value;
  }

 private:
  // SplitMix64.
  std::uint64_t random() {
    state_ += 0x9E3779B97F4A7C15;
    std::uint64_t mixed = (state_ ^ state_ >> 30) * 0xBF58476D1CE4E5B9;
    mixed = (mixed ^ mixed >> 27) * 0x94D049BB133111EB;
    return mixed ^ mixed >> 31;
  }

  // A web shop's event: repeated keys, a few enumerations and random ids.
  void append_event(std::string& value) {
    static constexpr std::array actions{"view", "search", "add_to_cart", "checkout", "payment", "refund"};
    static constexpr std::array countries{"US", "DE", "IN", "BR", "JP", "GB", "FR", "NG"};
    time_ms_ += random() % 20;
    value.append(R"({"time":)").append(std::to_string(time_ms_));
    value.append(R"(,"session":")").append(std::to_string(random()));
    value.append(R"(","user_id":)").append(std::to_string(random() % 1'000'000));
    value.append(R"(,"action":")").append(actions[random() % actions.size()]);
    value.append(R"(","country":")").append(countries[random() % countries.size()]);
    value.append(R"(","url":"/catalog/products/)").append(std::to_string(random() % 5000));
    value.append(R"(","price_cents":)").append(std::to_string(random() % 20'000)).append("}\n");
  }

  std::size_t size_;
  bool json_;
  std::uint64_t state_ = 0;
  std::uint64_t time_ms_ = 1'700'000'000'000;
};

std::string compress(const std::string& codec, const std::string& records) {
  if (codec == "none") return records;
  LZ4F_preferences_t preferences{};
  preferences.frameInfo.blockMode = LZ4F_blockIndependent;  // Kafka accepts no other
  std::string out(std::max(ZSTD_compressBound(records.size()), LZ4F_compressFrameBound(records.size(), &preferences)), '\0');
  const std::size_t size = codec == "zstd"
                               ? ZSTD_compress(out.data(), out.size(), records.data(), records.size(), ZSTD_CLEVEL_DEFAULT)
                               : LZ4F_compressFrame(out.data(), out.size(), records.data(), records.size(), &preferences);
  if (size > out.size()) fail("cannot compress a batch with " + codec);
  out.resize(size);
  return out;
}

std::string encode_batch(const Options& options, Values& values) {
  std::string records;
  for (std::int64_t index = 0; index < options.batch_records; ++index) {
    std::string record;
    Writer{record}.int8(0).varint(0).varint(index).varint(-1).varint(options.record_bytes).raw(values.next()).varint(0);
    Writer{records}.varint(std::ssize(record)).raw(record);
  }
  const int attributes = options.codec == "zstd" ? 4 : options.codec == "lz4" ? 3 : 0;
  const std::int64_t time_ms = std::time(nullptr) * 1000;
  std::string checked;
  Writer{checked}.int16(attributes).int32(options.batch_records - 1).int64(time_ms).int64(time_ms);
  Writer{checked}.int64(-1).int16(-1).int32(-1).int32(options.batch_records).raw(compress(options.codec, records));
  std::string batch;
  Writer{batch}.int64(0).int32(std::ssize(checked) + 9).int32(-1).int8(2).int32(crc32c(checked)).raw(checked);
  return batch;
}

}  // namespace

std::string Batch::header_for(std::int64_t producer_id, std::int64_t sequence) const {
  const std::string_view plain = std::string_view{bytes}.substr(0, batch_header_bytes);
  std::string header{plain.substr(0, producer_position)};
  Writer{header}.int64(producer_id).int16(0).int32(sequence).raw(plain.substr(plain.size() - 4));
  auto changed = static_cast<std::uint32_t>(crc32c(plain.substr(crc_position + 4)) ^
                                            crc32c(std::string_view{header}.substr(crc_position + 4)));
  auto crc = static_cast<std::uint32_t>(Reader{plain.substr(crc_position)}.int32());
  for (; changed != 0; changed &= changed - 1) crc ^= crc_flips[static_cast<std::size_t>(std::countr_zero(changed))];
  std::string field;
  Writer{field}.int32(crc);
  header.replace(crc_position, field.size(), field);
  return header;
}

BatchPool::BatchPool(const Options& options) : file_{::memfd_create("batches", 0)} {
  Values values{options};
  const auto count = std::clamp<std::int64_t>(4'000'000 / (options.record_bytes * options.batch_records), 1, 1000);
  for (std::int64_t offset = 0; std::ssize(batches_) < count; offset += std::ssize(batches_.back().bytes)) {
    batches_.push_back({.bytes = encode_batch(options, values), .file_offset = offset});
    const std::string& bytes = batches_.back().bytes;
    if (::write(file_, bytes.data(), bytes.size()) != std::ssize(bytes)) fail("cannot store the batches in a memory file");
    const std::string_view records = std::string_view{bytes}.substr(batch_header_bytes);
    for (unsigned bit = 0; bit < 32 && options.producer != "plain"; ++bit)
      batches_.back().crc_flips[bit] = static_cast<std::uint32_t>(crc32c(records, 1U << bit) ^ crc32c(records, 0));
  }
}

BatchPool::~BatchPool() { ::close(file_); }

bool has_valid_crc(std::string_view batch) {
  return Reader{batch.substr(crc_position)}.int32() == crc32c(batch.substr(crc_position + 4));
}

}  // namespace squall::kafka_load
