#include "core/protocol/frame_splitter.h"

#include <gtest/gtest.h>

#include <vector>

namespace squall::protocol {
namespace {

TEST(FrameSplitter, ResultDoesNotDependOnHowTheBytesArrive) {
  const ByteBuffer stream{0, 0, 0, 5, 1, 2, 3, 4, 5, 0, 0, 0, 0, 6, 7, 0, 0, 0, 3, 8, 9, 10, 0, 0, 0, 9, 11, 12};
  for (std::size_t step = 1; step <= stream.size(); ++step) {
    SCOPED_TRACE(step);
    FrameSplitter splitter{6};
    std::vector<std::size_t> sizes;
    std::vector<ByteBuffer> frames;
    const auto keep_eight = [&](const std::uint8_t* /*head*/, std::size_t frame_bytes) {
      sizes.push_back(frame_bytes);
      return std::size_t{8};
    };
    for (std::size_t at = 0; at < stream.size(); at += step) {
      ByteView input = ByteView{stream}.subspan(at, std::min(step, stream.size() - at));
      const ByteBuffer unfilled(input.size(), 0xEE);
      if (splitter.ignores(input.size())) input = unfilled;
      while (!input.empty()) {
        const ByteView kept = splitter.next(input, keep_eight);
        if (!kept.empty()) frames.emplace_back(kept.begin(), kept.end());
      }
    }
    EXPECT_EQ(sizes, (std::vector<std::size_t>{9, 6, 7, 13}));
    EXPECT_EQ(frames, (std::vector<ByteBuffer>{{0, 0, 0, 5, 1, 2, 3, 4}, {0, 0, 0, 0, 6, 7}, {0, 0, 0, 3, 8, 9, 10}}));
    EXPECT_FALSE(splitter.is_between_frames());
  }
}

}  // namespace
}  // namespace squall::protocol
