#include "sim/world/file_image.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "core/base/random.h"
#include "sim/world/name.h"

namespace squall::sim {
namespace {

// Every third chunk is noise, which cannot be packed; the others are text.
ByteBuffer long_content(std::size_t chunks) {
  Random random{3};
  ByteBuffer content(chunks * PageCache::chunk_bytes);
  for (std::size_t chunk = 0; chunk < chunks; ++chunk) {
    const auto part = MutableBytes{content}.subspan(chunk * PageCache::chunk_bytes, PageCache::chunk_bytes);
    random.fill(part);
    if (chunk % 3 == 0) continue;
    for (std::size_t at = 0; at < part.size(); ++at) part[at] = static_cast<std::uint8_t>('a' + (at / 100 + chunk) % 7);
  }
  return content;
}

ByteBuffer read_all(const FileImage& image) {
  ByteBuffer content(image.size());
  image.read(content, 0);
  return content;
}

struct LongFile {
  LongFile() {
    constexpr std::size_t piece = 10'000;
    for (std::size_t at = 0; at < content.size(); at += piece) {
      image.write(ByteView{content}.subspan(at, std::min(piece, content.size() - at)), at, Instant{});
    }
    image.commit(image.mark());
  }
  ByteBuffer content = long_content(40);
  PageCache cache{std::uint64_t{1} << 30};
  FileImage image{cache};
};

TEST(FileImage, ALongFileReadsAsItWasWritten) {
  const LongFile file;
  EXPECT_EQ(read_all(file.image), file.content);
  EXPECT_EQ(file.image.allocated(), file.content.size());
}

TEST(FileImage, WhatIsWrittenFarBehindTheEndTakesItsPlaceAmongTheOldBytes) {
  LongFile file;
  const ByteBuffer news(1'000, 'z');
  const std::size_t at = PageCache::chunk_bytes * 4 - 500;
  file.image.write(news, at, Instant{});
  ByteBuffer expected = file.content;
  std::ranges::copy(news, expected.begin() + static_cast<std::ptrdiff_t>(at));
  EXPECT_EQ(read_all(file.image), expected);
  Random random{1};
  file.image.power_cut(random, {.keep = 0, .drop = 1, .tear = 0});
  EXPECT_EQ(read_all(file.image), file.content);
}

TEST(FileImage, ALongFileThatIsCutKeepsWhatLiesBefore) {
  LongFile file;
  const std::size_t left = PageCache::chunk_bytes * 5 + 77;
  file.image.truncate(left, Instant{});
  EXPECT_EQ(read_all(file.image), ByteBuffer(file.content.begin(), file.content.begin() + static_cast<std::ptrdiff_t>(left)));
  EXPECT_EQ(file.image.allocated(), left);
}

TEST(Name, StandsForItsTextHoweverLongThatIs) {
  Name::Kept kept;
  for (std::size_t length = 1; length < 40; ++length) {
    const std::string text(length, 'x');
    EXPECT_EQ((Name{text, kept}.text()), text);
    EXPECT_EQ((Name{text, kept}.text()), text);
  }
  EXPECT_EQ(kept.size(), 24U) << "those of 16 characters and more, once each";
}

}  // namespace
}  // namespace squall::sim
