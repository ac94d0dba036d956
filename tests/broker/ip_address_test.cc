#include "core/base/ip_address.h"

#include <gtest/gtest.h>

namespace squall::broker {
namespace {

TEST(IpAddressBytes, AreFourOrSixteen) {
  EXPECT_EQ(ip_address_bytes("127.0.0.255"), (ByteBuffer{127, 0, 0, 255}));
  EXPECT_EQ(ip_address_bytes("::"), ByteBuffer(16));
  EXPECT_EQ(ip_address_bytes("::1"), (ByteBuffer{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}));
  EXPECT_EQ(ip_address_bytes("fe80::a:102%eth0"), (ByteBuffer{0xfe, 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 10, 1, 2}));
  EXPECT_EQ(ip_address_bytes("1:2:3:4:5:6:7:8"), (ByteBuffer{0, 1, 0, 2, 0, 3, 0, 4, 0, 5, 0, 6, 0, 7, 0, 8}));
  EXPECT_EQ(ip_address_bytes("::ffff:10.0.0.1"), (ByteBuffer{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255, 10, 0, 0, 1}));
}

TEST(IpAddressBytes, DoNotExistForOtherText) {
  for (const char* text :
       {"", "client", "1.2.3", "1.2.3.4.", "1.2.3.256", "1.2.3.4.5", "1:2", "1::2::3", "12345::", "1:2:3:4::5:6:7:8"}) {
    EXPECT_EQ(ip_address_bytes(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace squall::broker
