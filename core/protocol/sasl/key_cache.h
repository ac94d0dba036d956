// Simulated runs derive the same few SCRAM keys again and again.
#pragma once

namespace squall::protocol::sasl {

// From now on, `pbkdf2` on this thread reuses earlier results. It keeps the passwords in memory, and its duration reveals a
// repeated one, so a real server must not call this.
void cache_derived_keys();

}  // namespace squall::protocol::sasl
