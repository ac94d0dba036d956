#include "sim/features/applications/network/seeded_crypto.h"

#include <openssl/core_dispatch.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/params.h>
#include <openssl/rand.h>

#include <array>
#include <cstdio>
#include <utility>

#include "core/base/assert.h"
#include "core/base/random.h"

namespace squall::scenarios {
namespace {

// An OpenSSL provider of random bytes. Its context is a `Random`, which all its generators share.
namespace seeded_provider {

constexpr const char* name = "squall-seeded";

template <class Function>
OSSL_DISPATCH entry(int id, Function* function) {
  return {id, reinterpret_cast<void (*)()>(function)};
}

void* new_generator(void* provider, void* /*parent*/, const OSSL_DISPATCH* /*calls*/) { return provider; }

void free_generator(void* /*generator*/) {}

int succeed(void* /*generator*/) { return 1; }

int instantiate(void* /*generator*/, unsigned /*strength*/, int /*resistance*/, const unsigned char* /*text*/,
                std::size_t /*size*/, const OSSL_PARAM* /*parameters*/) {
  return 1;
}

int generate(void* generator, unsigned char* into, std::size_t size, unsigned /*strength*/, int /*resistance*/,
             const unsigned char* /*input*/, std::size_t /*input_size*/) {
  static_cast<Random*>(generator)->fill({into, size});
  return 1;
}

int get_parameters(void* /*generator*/, OSSL_PARAM* parameters) {
  using Setting = std::pair<const char*, int>;
  for (const auto& [key, value] : {Setting{OSSL_RAND_PARAM_STATE, EVP_RAND_STATE_READY}, Setting{OSSL_RAND_PARAM_STRENGTH, 256},
                                   Setting{OSSL_RAND_PARAM_MAX_REQUEST, 65'536}}) {
    OSSL_PARAM* const parameter = OSSL_PARAM_locate(parameters, key);
    if (parameter != nullptr && OSSL_PARAM_set_int(parameter, value) != 1) return 0;
  }
  return 1;
}

const OSSL_ALGORITHM* query(void* /*provider*/, int operation, int* no_cache) {
  static const std::array calls{entry(OSSL_FUNC_RAND_NEWCTX, new_generator),
                                entry(OSSL_FUNC_RAND_FREECTX, free_generator),
                                entry(OSSL_FUNC_RAND_INSTANTIATE, instantiate),
                                entry(OSSL_FUNC_RAND_UNINSTANTIATE, succeed),
                                entry(OSSL_FUNC_RAND_GENERATE, generate),
                                entry(OSSL_FUNC_RAND_ENABLE_LOCKING, succeed),
                                entry(OSSL_FUNC_RAND_GET_CTX_PARAMS, get_parameters),
                                OSSL_DISPATCH{}};
  static const std::array algorithms{OSSL_ALGORITHM{name, "provider=squall", calls.data(), nullptr}, OSSL_ALGORITHM{}};
  *no_cache = 0;
  return operation == OSSL_OP_RAND ? algorithms.data() : nullptr;
}

void tear_down(void* provider) { std::default_delete<Random>{}(static_cast<Random*>(provider)); }

int initialise(const OSSL_CORE_HANDLE* /*core*/, const OSSL_DISPATCH* /*in*/, const OSSL_DISPATCH** out, void** provider) {
  static const std::array calls{entry(OSSL_FUNC_PROVIDER_QUERY_OPERATION, query), entry(OSSL_FUNC_PROVIDER_TEARDOWN, tear_down),
                                OSSL_DISPATCH{}};
  *out = calls.data();
  *provider = std::make_unique<Random>(0).release();
  return 1;
}

}  // namespace seeded_provider
}  // namespace

void require_openssl(bool has_succeeded) {
  if (!has_succeeded) ERR_print_errors_fp(stderr);
  SQUALL_ASSERT(has_succeeded, "OpenSSL accepts the keys and settings that the harness creates");
}

SeededCrypto::SeededCrypto() : context_{OSSL_LIB_CTX_new()} {
  require_openssl(context_ && OSSL_PROVIDER_add_builtin(context(), seeded_provider::name, seeded_provider::initialise) == 1);
  algorithms_.reset(OSSL_PROVIDER_load(context(), "default"));
  random_.reset(OSSL_PROVIDER_load(context(), seeded_provider::name));
  require_openssl(algorithms_ && random_ &&
                  RAND_set_DRBG_type(context(), seeded_provider::name, nullptr, nullptr, nullptr) == 1);
}

void SeededCrypto::restart_random(std::string_view name) {
  *static_cast<Random*>(OSSL_PROVIDER_get0_provider_ctx(random_.get())) = Random{0}.fork(name);
}

}  // namespace squall::scenarios
