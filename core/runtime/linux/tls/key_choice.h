// Chooses among the keys of a store by their algorithms, as Java's key manager does.
#pragma once

#include <vector>

#include "core/runtime/linux/tls/stores.h"

namespace squall::runtime {

// Each handshake uses the first key that the peer can verify. `context` must already have the first of `keys`.
void choose_key_by_peer(SSL_CTX& context, std::vector<KeyAndChain> keys);

}  // namespace squall::runtime
