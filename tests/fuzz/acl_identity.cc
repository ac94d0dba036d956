// Any bytes as the host of an ACL and as the principal of an Envelope. What is accepted must survive a round trip.
#include <cstdlib>

#include "broker/control/controller_channel.h"
#include "core/base/ip_address.h"
#include "tests/fuzz/target.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const squall::ByteView bytes{data, size};
  if (const auto network = squall::IpNetwork::parse(squall::as_text(bytes))) {
    const auto first = squall::IpNetwork::parse(squall::ip_address_text(network->address).value_or(""));
    if (!first || network->prefix_bits > network->address.size() * 8) std::abort();
    // The first address of a wide IPv6 network can be an IPv4-mapped one.
    if (first->address.size() == network->address.size() && !network->contains(*first)) std::abort();
  }
  if (const auto principal = squall::broker::decode_principal(bytes)) {
    if (squall::broker::decode_principal(squall::broker::encode_principal(*principal)) != principal) std::abort();
  }
  return 0;
}
