// Any bytes as what a ZooKeeper server or client reads from its peer. The first byte chooses what; the rest is one frame.
//
// Decoding must stay within the bytes, and what it understood must survive being written and read again.
#include <cstdlib>

#include "broker/zookeeper/wire/frame.h"
#include "tests/fuzz/target.h"

namespace squall::zookeeper {
namespace {

template <class Record>
void round_trip(const Record& record) {
  ByteBuffer bytes;
  JuteWriter{bytes}.value(record);
  if (decode<Record>(bytes) != record) std::abort();
}

template <class Record>
void take_record(ByteView bytes) {
  if (const auto record = decode<Record>(bytes)) round_trip(*record);
}

void take_request(ByteView bytes) {
  const auto frame = decode_request(bytes);
  if (frame && frame->request) std::visit([](const auto& request) { round_trip(request); }, *frame->request);
}

void take(ByteView input) {
  if (input.empty()) return;
  const ByteView bytes = input.subspan(1);
  switch (input[0] % 8) {
    case 0: return take_record<ConnectRequest>(bytes);
    case 1: return take_record<ConnectResponse>(bytes);
    case 2: return take_record<MultiResponse>(bytes);
    case 3: return take_record<WatcherEvent>(bytes);
    case 4: return take_record<GetDataResponse>(bytes);
    case 5: return take_record<GetChildren2Response>(bytes);
    default: return take_request(bytes);
  }
}

}  // namespace
}  // namespace squall::zookeeper

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  squall::zookeeper::take({data, size});
  return 0;
}
