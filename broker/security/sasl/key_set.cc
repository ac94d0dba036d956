#include "broker/security/sasl/key_set.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/protocol/sasl/crypto.h"

namespace squall::broker {
namespace jwks {
namespace {

template <class T, void (*release)(T*)>
struct Releaser {
  void operator()(T* object) const { release(object); }
};
template <class T, void (*release)(T*)>
using Owned = std::unique_ptr<T, Releaser<T, release>>;
using PublicKey = std::shared_ptr<EVP_PKEY>;
using Number = Owned<BIGNUM, BN_free>;

struct Algorithm {
  std::string_view name;
  std::string_view key_type;
  const char* digest;
  std::size_t coordinate_bytes = 0;  // of ECDSA
};

constexpr std::array algorithms{
    Algorithm{.name = "RS256", .key_type = "RSA", .digest = "SHA256"},
    Algorithm{.name = "RS384", .key_type = "RSA", .digest = "SHA384"},
    Algorithm{.name = "RS512", .key_type = "RSA", .digest = "SHA512"},
    Algorithm{.name = "PS256", .key_type = "RSA", .digest = "SHA256"},
    Algorithm{.name = "PS384", .key_type = "RSA", .digest = "SHA384"},
    Algorithm{.name = "PS512", .key_type = "RSA", .digest = "SHA512"},
    Algorithm{.name = "ES256", .key_type = "P-256", .digest = "SHA256", .coordinate_bytes = 32},
    Algorithm{.name = "ES384", .key_type = "P-384", .digest = "SHA384", .coordinate_bytes = 48},
    Algorithm{.name = "ES512", .key_type = "P-521", .digest = "SHA512", .coordinate_bytes = 66},
    Algorithm{.name = "EdDSA", .key_type = "EdDSA", .digest = nullptr},
};

// Empty if the member is missing, malformed or longer than any key's.
ByteBuffer member_bytes(JsonView key, std::string_view name) {
  constexpr std::size_t text_bytes_max = 4096;
  const std::string_view text = key[name].string().value_or("");
  if (text.size() > text_bytes_max) return {};
  // RFC 7518 requires base64url, but Kafka also accepts the standard alphabet.
  const bool is_standard = text.find_first_of("+/") != std::string_view::npos;
  return (is_standard ? protocol::sasl::from_base64(text) : protocol::sasl::from_base64url(text)).value_or(ByteBuffer{});
}

Number number_of(ByteView bytes) { return Number{BN_bin2bn(bytes.data(), static_cast<int>(bytes.size()), nullptr)}; }

PublicKey key_from(const char* type, OSSL_PARAM_BLD* builder) {
  const Owned<OSSL_PARAM, OSSL_PARAM_free> parameters{OSSL_PARAM_BLD_to_param(builder)};
  const Owned<EVP_PKEY_CTX, EVP_PKEY_CTX_free> context{EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr)};
  EVP_PKEY* key = nullptr;
  if (!parameters || !context || EVP_PKEY_fromdata_init(context.get()) != 1 ||
      EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get()) != 1) {
    return nullptr;
  }
  return {key, &EVP_PKEY_free};
}

PublicKey rsa_key(JsonView key) {
  constexpr int bits_min = 2048;
  const Number modulus = number_of(member_bytes(key, "n"));
  const Number exponent = number_of(member_bytes(key, "e"));
  const Owned<OSSL_PARAM_BLD, OSSL_PARAM_BLD_free> builder{OSSL_PARAM_BLD_new()};
  if (!modulus || !exponent || !builder || BN_num_bits(modulus.get()) < bits_min || BN_num_bits(exponent.get()) < 2 ||
      OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, modulus.get()) != 1 ||
      OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, exponent.get()) != 1) {
    return nullptr;
  }
  return key_from("RSA", builder.get());
}

PublicKey elliptic_key(JsonView key, const std::string& curve) {
  const auto* const algorithm = std::ranges::find(algorithms, curve, &Algorithm::key_type);
  if (algorithm == algorithms.end() || algorithm->coordinate_bytes == 0) return nullptr;
  ByteBuffer point{POINT_CONVERSION_UNCOMPRESSED};
  for (const std::string_view name : {"x", "y"}) {
    const ByteBuffer coordinate = member_bytes(key, name);
    if (coordinate.size() > algorithm->coordinate_bytes) return nullptr;
    point.resize(point.size() + algorithm->coordinate_bytes - coordinate.size());
    point.insert(point.end(), coordinate.begin(), coordinate.end());
  }
  const Owned<OSSL_PARAM_BLD, OSSL_PARAM_BLD_free> builder{OSSL_PARAM_BLD_new()};
  if (!builder || OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, curve.c_str(), 0) != 1 ||
      OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size()) != 1) {
    return nullptr;
  }
  return key_from("EC", builder.get());
}

PublicKey edwards_key(JsonView key, std::string_view curve) {
  const ByteBuffer point = member_bytes(key, "x");
  if (point.empty() || (curve != "Ed25519" && curve != "Ed448")) return nullptr;
  const int type = curve == "Ed25519" ? EVP_PKEY_ED25519 : EVP_PKEY_ED448;
  return {EVP_PKEY_new_raw_public_key(type, nullptr, point.data(), point.size()), &EVP_PKEY_free};
}

// A JWS holds R and S side by side, and OpenSSL wants DER. Empty if the length is wrong.
ByteBuffer ecdsa_der(ByteView signature, std::size_t coordinate_bytes) {
  const Owned<ECDSA_SIG, ECDSA_SIG_free> pair{ECDSA_SIG_new()};
  if (!pair || signature.size() != 2 * coordinate_bytes) return {};
  Number r = number_of(signature.first(coordinate_bytes));
  Number s = number_of(signature.last(coordinate_bytes));
  if (!r || !s || ECDSA_SIG_set0(pair.get(), r.release(), s.release()) != 1) return {};
  ByteBuffer der(static_cast<std::size_t>(std::max(i2d_ECDSA_SIG(pair.get(), nullptr), 0)));
  std::uint8_t* next = der.data();
  if (der.empty() || i2d_ECDSA_SIG(pair.get(), &next) <= 0) return {};
  return der;
}

bool is_signed_by(const protocol::sasl::Jwt& token, const Algorithm& algorithm, EVP_PKEY* key) {
  const ByteBuffer signature =
      algorithm.coordinate_bytes > 0 ? ecdsa_der(token.signature, algorithm.coordinate_bytes) : token.signature;
  const Owned<EVP_MD_CTX, EVP_MD_CTX_free> context{EVP_MD_CTX_new()};
  EVP_PKEY_CTX* options = nullptr;
  bool valid = context && !signature.empty() &&
               EVP_DigestVerifyInit_ex(context.get(), &options, algorithm.digest, nullptr, nullptr, key, nullptr) == 1;
  if (valid && algorithm.name.starts_with("PS")) {
    valid = EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) == 1 &&
            EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) == 1;
  }
  const ByteView text = as_bytes(token.signed_text);
  valid = valid && EVP_DigestVerify(context.get(), signature.data(), signature.size(), text.data(), text.size()) == 1;
  ERR_clear_error();
  return valid;
}

std::optional<std::string> member_text(JsonView key, std::string_view name) {
  const auto text = key[name].string();
  return text ? std::optional{std::string{*text}} : std::nullopt;
}

bool is_for_signatures(JsonView key) {
  const auto verifies = [](JsonView operation) { return operation.string() == "verify"; };
  return key["use"].string().value_or("sig") == "sig" &&
         (!key["key_ops"].exists() || std::ranges::any_of(key["key_ops"].elements(), verifies));
}

}  // namespace
}  // namespace jwks

std::expected<KeySet, std::string> KeySet::parse(std::string_view json) {
  const auto document = Json::parse(json);
  if (!document || !(*document)["keys"].is_array()) return std::unexpected("it is not a JSON object with a \"keys\" array");
  KeySet set;
  for (const JsonView member : (*document)["keys"].elements()) {
    if (!jwks::is_for_signatures(member)) continue;
    Key key{.id = jwks::member_text(member, "kid"), .algorithm = jwks::member_text(member, "alg"), .type = {}, .key = {}};
    const auto family = member["kty"].string();
    const std::string curve = jwks::member_text(member, "crv").value_or("");
    if (family == "RSA") {
      key.type = "RSA";
      key.key = jwks::rsa_key(member);
    } else if (family == "EC") {
      key.type = curve;
      key.key = jwks::elliptic_key(member, curve);
    } else if (family == "OKP") {
      key.type = "EdDSA";
      key.key = jwks::edwards_key(member, curve);
    }
    if (key.key) set.keys_.push_back(std::move(key));
  }
  ERR_clear_error();
  if (set.keys_.empty()) return std::unexpected("it has no signing key of type RSA (2048 bits or more), EC or OKP");
  return set;
}

KeySet::Verification KeySet::verify(const protocol::sasl::Jwt& token) const {
  const auto* const algorithm =
      std::ranges::find(jwks::algorithms, token.header["alg"].string().value_or(""), &jwks::Algorithm::name);
  // No critical extension is understood (RFC 7515 section 4.1.11).
  if (algorithm == jwks::algorithms.end() || token.header["crit"].exists()) return Verification::unsupported_algorithm;
  const auto id = token.header["kid"].string();
  Verification result = Verification::unknown_key;
  for (const Key& key : keys_) {
    if (key.type != algorithm->key_type || (id && key.id != *id) || (key.algorithm && key.algorithm != algorithm->name))
      continue;
    if (jwks::is_signed_by(token, *algorithm, key.key.get())) return Verification::valid;
    // Without an id, the token may be of a newer key.
    if (id) result = Verification::wrong_signature;
  }
  return result;
}

}  // namespace squall::broker
