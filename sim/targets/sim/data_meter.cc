#include "sim/targets/sim/data_meter.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/fifo.h"
#include "core/protocol/api.h"
#include "core/protocol/frame_splitter.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/request.h"
#include "core/runtime/events.h"
#include "sim/scenario/language/limits.h"
#include "sim/targets/sim/handshake_filter.h"

namespace squall::scenarios {

class DataMeter::Metered final : public sim::ConnectionObserver {
 public:
  Metered(const DataMeter& meter, std::unique_ptr<sim::ConnectionObserver> next) : meter_{meter}, next_{std::move(next)} {}

  void written(std::size_t side, ByteView bytes, Instant at) override {
    next_->written(side, bytes, at);
    bytes = handshake_.skip(side, bytes);
    protocol::FrameSplitter& frames = frames_.at(side);
    for (ByteView whole = frames.next(bytes); !whole.empty(); whole = frames.next(bytes)) {
      const ByteView frame = whole.subspan(protocol::frame_size_bytes);
      data_bytes_.at(side) += side == 0 ? data_in_request(frame) : data_in_response(frame);
    }
  }
  void taken(std::size_t side, std::size_t count, Instant at) override { next_->taken(side, count, at); }
  void gone(std::size_t side) override { next_->gone(side); }
  std::uint64_t take_data_bytes(std::size_t side) override { return std::exchange(data_bytes_.at(side), 0); }

 private:
  static constexpr std::size_t request_head_bytes = 8;  // API key, version and correlation id
  static constexpr std::size_t batch_header_bytes = 61;

  struct OpenFetch {
    std::int16_t version = 0;
    std::int32_t correlation = 0;
  };

  std::uint64_t data_in_request(ByteView frame) {
    if (frame.size() < request_head_bytes) return 0;
    const auto api = static_cast<protocol::ApiKey>(load_be<std::int16_t>(frame.data()));
    const auto version = load_be<std::int16_t>(frame.data() + 2);
    if (api == protocol::ApiKey::fetch) fetches_.push_back({version, load_be<std::int32_t>(frame.data() + 4)});
    if (api != protocol::ApiKey::produce) return 0;
    protocol::Reader reader{frame};
    protocol::RequestHeader header;
    protocol::ProduceRequest request;
    if (!protocol::decode_request_header(reader, header) || !decode(reader, version, request)) return 0;
    std::uint64_t bytes = 0;
    for (const auto& topic : request.topic_data) {
      if (!meter_.is_data(topic.name, topic.topic_id)) continue;
      for (const auto& partition : topic.partition_data) bytes += partition.records.bytes.size();
    }
    return bytes;
  }

  std::uint64_t data_in_response(ByteView frame) {
    constexpr std::size_t correlation_bytes = 4;
    if (frame.size() < correlation_bytes || fetches_.empty()) return 0;
    const OpenFetch fetch = fetches_.front();
    if (fetch.correlation != load_be<std::int32_t>(frame.data())) return 0;
    fetches_.pop_front();
    if (frame.size() < batch_header_bytes) return 0;
    protocol::Reader reader{frame.subspan(correlation_bytes)};
    if (protocol::response_header_version(protocol::ApiKey::fetch, fetch.version) > 0) reader.skip_tagged_fields();
    protocol::FetchResponse response;
    if (!decode(reader, fetch.version, response)) return 0;
    std::uint64_t bytes = 0;
    for (const auto& topic : response.responses) {
      if (!meter_.is_data(topic.topic, topic.topic_id)) continue;
      for (const auto& partition : topic.partitions) bytes += partition.records.bytes.size();
    }
    return bytes;
  }

  const DataMeter& meter_;
  std::unique_ptr<sim::ConnectionObserver> next_;
  HandshakeFilter handshake_;
  std::array<protocol::FrameSplitter, 2> frames_;  // by side, like `data_bytes_`
  std::array<std::uint64_t, 2> data_bytes_{};
  Fifo<OpenFetch> fetches_;
};

DataMeter::DataMeter(const Plan& plan, sim::TrafficObserver& next) : next_{next} {
  for (const TopicPlan& topic : plan.topics) topics_.insert(topic.name);
  scale_.factor = static_cast<std::uint32_t>(plan.scale);
  scale_.is_timed = plan.outside_clients;  // otherwise the runner sets it
  scale_.is_data_file = [this](std::string_view path) { return is_data_file(path); };
}

// DIR/TOPIC-INDEX/OFFSET.log. The cleaner adds a suffix to the file, and a move between disks adds `.ID-future` to its folder.
bool DataMeter::is_data_file(std::string_view path) const {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string_view::npos || !path.substr(slash).contains(".log")) return false;
  std::string_view folder = path.substr(0, slash);
  folder.remove_prefix(folder.rfind('/') + 1);
  if (folder.ends_with("-future")) folder = folder.substr(0, folder.rfind('.'));
  return topics_.contains(folder.substr(0, folder.rfind('-')));
}

void DataMeter::event(const runtime::ProductEvent& event) {
  if (event.name != runtime::EventName::leader_elected) return;
  const std::string_view partition = event.text("partition").value_or("");
  const auto id = Uuid::parse(event.text("topic_id").value_or(""));
  if (id && *id != Uuid{} && topics_.contains(partition.substr(0, partition.rfind('-')))) ids_.insert(*id);
}

std::unique_ptr<sim::ConnectionObserver> DataMeter::connected(std::uint32_t from, std::uint32_t to) {
  auto next = next_.connected(from, to);
  if (next == nullptr) return nullptr;
  return std::make_unique<Metered>(*this, std::move(next));
}

}  // namespace squall::scenarios
