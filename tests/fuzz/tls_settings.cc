// Any bytes as a key store, a trust store, and principal mapping rules with a subject on the last line.
#include <cstdlib>
#include <string>

#include "broker/security/tls/principal_mapper.h"
#include "core/base/bytes.h"
#include "core/runtime/linux/tls/certificate.h"
#include "core/runtime/linux/tls/stores.h"
#include "tests/fuzz/target.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace runtime = squall::runtime;
  const std::string text{squall::as_text({data, size})};
  const runtime::TlsStore store{.origin = "store", .content = text};
  if (const auto keys = runtime::open_key_store(store, std::nullopt); keys && keys->at(0).chain.empty()) std::abort();
  if (const auto trusted = runtime::open_trust_store(store)) {
    if (runtime::describe_chain(*trusted).subject.contains('\0')) std::abort();
  } else if (!trusted.error().starts_with("store ")) {
    std::abort();
  }
  const std::size_t end = text.rfind('\n') + 1;
  if (const auto mapper = squall::broker::PrincipalMapper::parse(text.substr(0, end))) (void)mapper->map(text.substr(end));
  return 0;
}
