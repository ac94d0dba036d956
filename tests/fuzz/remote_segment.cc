// Any bytes as a record of __remote_log_metadata, as an object's name or content, and as a segment to upload.
#include <cstdlib>

#include "broker/tiered/metadata/metadata_records.h"
#include "broker/tiered/upload/segment_scanner.h"
#include "core/base/crc32c.h"
#include "core/log/tiering/tiering.h"
#include "tests/fuzz/target.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace squall;
  const ByteView bytes{data, size};
  if (const auto record = broker::decode_remote_record(bytes)) {
    if (broker::decode_remote_record(broker::encode_remote_record(*record)) != *record) std::abort();
    broker::RemotePartition partition;
    broker::replay_remote_record(*record, partition);
  }
  (void)broker::parse_object_name(as_text(bytes));
  (void)log::parse_remote_checkpoint(as_text(bytes));

  const broker::RemoteSegment segment{
      .id = {}, .end_offset = Offset{100}, .size_bytes = size, .epochs = {{.epoch = LeaderEpoch{0}, .start = Offset{0}}}};
  ByteBuffer object{bytes.begin(), bytes.end()};
  object.resize(size + 4);
  store_be(object.data() + size, crc32c(bytes));
  (void)broker::decode_segment_index(object, segment);
  (void)broker::decode_segment_end_state(object, segment);
  broker::SegmentScanner scanner{segment, 100, true};
  if (scanner.add(bytes.first(size / 3)) && scanner.add(bytes.subspan(size / 3))) (void)scanner.finish({});
  return 0;
}
