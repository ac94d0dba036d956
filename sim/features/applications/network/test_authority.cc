#include "sim/features/applications/network/test_authority.h"

#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/x509v3.h>

#include <array>
#include <cstdint>

#include "core/base/bytes.h"
#include "core/base/random.h"

namespace squall::scenarios {
namespace {

// Java trusts a certificate in a PKCS#12 file only if it has this attribute.
constexpr const char* java_trusted_key_usage = "2.16.840.1.113894.746875.1.1";
constexpr int test_store_iterations = 1;  // the password is public

using TestStorePointer = OpenSslPointer<PKCS12, PKCS12_free>;

template <class Write>
std::string written_to_bio(Write write) {
  const OpenSslPointer<BIO, BIO_free> bio{BIO_new(BIO_s_mem())};
  require_openssl(bio && write(bio.get()) == 1);
  std::string text(BIO_ctrl_pending(bio.get()), '\0');
  require_openssl(BIO_read(bio.get(), text.data(), static_cast<int>(text.size())) > 0);
  return text;
}

std::string sealed_test_store(const TestStorePointer& store) {
  std::array<std::uint8_t, 8> salt{};
  require_openssl(store && PKCS12_set_mac(store.get(), test_store_password, -1, salt.data(), salt.size(), test_store_iterations,
                                          EVP_sha256()) == 1);
  return written_to_bio([&](BIO* bio) { return i2d_PKCS12_bio(bio, store.get()); });
}

}  // namespace

std::string TestIdentity::key_pem() const {
  return written_to_bio(
      [&](BIO* bio) { return PEM_write_bio_PrivateKey(bio, key.get(), nullptr, nullptr, 0, nullptr, nullptr); });
}

std::string TestIdentity::certificate_pem() const {
  return written_to_bio([&](BIO* bio) { return PEM_write_bio_X509(bio, certificate.get()); });
}

TestAuthority::TestAuthority() {
  // `issue` reads `root_`, so this cannot be a member initialiser.
  // NOLINTNEXTLINE(cppcoreguidelines-prefer-member-initializer)
  root_ =
      issue("Squall test authority", {{NID_basic_constraints, "critical,CA:TRUE"}, {NID_key_usage, "critical,keyCertSign"}});
}

TestIdentity TestAuthority::issue_server(const std::vector<std::string>& hosts, bool has_expired) {
  constexpr std::int64_t year_2000_ms = 946'684'800'000;
  std::string names = "IP:127.0.0.1,IP:::1";
  for (const std::string& host : hosts) {
    const bool is_address = host.contains('.') && host.find_first_not_of("0123456789.") == std::string::npos;
    names += (is_address ? ",IP:" : ",DNS:") + host;
  }
  return issue(has_expired ? "Expired Squall broker" : "Squall broker",
               {{NID_ext_key_usage, "serverAuth"}, {NID_subject_alt_name, names}},
               has_expired ? std::optional{wall_time_ms(year_2000_ms)} : std::nullopt);
}

TestIdentity TestAuthority::issue_client(const std::string& user) { return issue(user, {{NID_ext_key_usage, "clientAuth"}}); }

TestIdentity TestAuthority::issue_node(const std::string& user, const std::string& host, std::optional<WallTime> expires) {
  return issue(user, {{NID_ext_key_usage, "serverAuth,clientAuth"}, {NID_subject_alt_name, "DNS:" + host}}, expires,
               " on " + host);
}

TestIdentity TestAuthority::issue(const std::string& name, std::vector<Extension> extensions, std::optional<WallTime> expires,
                                  const std::string& variant) {
  crypto_.restart_random("certificate " + name + variant);
  TestIdentity identity;
  identity.key.reset(EVP_PKEY_Q_keygen(crypto_.context(), nullptr, "EC", "P-256"));
  identity.certificate.reset(X509_new_ex(crypto_.context(), nullptr));
  require_openssl(identity.key && identity.certificate);
  X509* const certificate = identity.certificate.get();
  const TestIdentity& issuer = root_.key ? root_ : identity;
  require_openssl(X509_set_version(certificate, X509_VERSION_3) == 1 &&
                  ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), Random{0}.fork(name + variant).next()) == 1 &&
                  X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), NID_commonName, MBSTRING_UTF8,
                                             as_bytes(name).data(), static_cast<int>(name.size()), -1, 0) == 1 &&
                  X509_set_issuer_name(certificate, X509_get_subject_name(issuer.certificate.get())) == 1 &&
                  ASN1_TIME_set_string_X509(X509_getm_notBefore(certificate), "19710101000000Z") == 1 &&
                  ASN1_TIME_set_string_X509(X509_getm_notAfter(certificate), "21991231000000Z") == 1 &&
                  (!expires || ASN1_TIME_set(X509_getm_notAfter(certificate),
                                             expires->time_since_epoch() / std::chrono::seconds{1}) != nullptr) &&
                  X509_set_pubkey(certificate, identity.key.get()) == 1);
  // Strict verifiers, such as Python's since 3.13, require the key identifiers.
  extensions.push_back({NID_subject_key_identifier, "hash"});
  if (root_.key) extensions.push_back({NID_authority_key_identifier, "keyid"});
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer.certificate.get(), certificate, nullptr, nullptr, 0);
  for (const auto& [id, value] : extensions) {
    const OpenSslPointer<X509_EXTENSION, X509_EXTENSION_free> extension{
        X509V3_EXT_nconf_nid(nullptr, &context, id, value.c_str())};
    require_openssl(extension && X509_add_ext(certificate, extension.get(), -1) == 1);
  }
  require_openssl(X509_sign(certificate, issuer.key.get(), EVP_sha256()) > 0);
  return identity;
}

std::string TestAuthority::trust_store() {
  STACK_OF(PKCS12_SAFEBAG)* bags = nullptr;
  STACK_OF(PKCS7)* safes = nullptr;
  PKCS12_SAFEBAG* const bag = PKCS12_add_cert(&bags, root_.certificate.get());
  // With a length of -1, OpenSSL takes the bytes for an object of the given type.
  const auto* const any_usage = reinterpret_cast<const unsigned char*>(OBJ_nid2obj(NID_anyExtendedKeyUsage));
  require_openssl(bag != nullptr && PKCS12_add_friendlyname_asc(bag, "squall", -1) == 1 &&
                  PKCS12_add1_attr_by_txt(bag, java_trusted_key_usage, V_ASN1_OBJECT, any_usage, -1) == 1 &&
                  PKCS12_add_safe(&safes, bags, -1, 0, nullptr) == 1);
  const TestStorePointer store{PKCS12_add_safes(safes, 0)};
  sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
  sk_PKCS7_pop_free(safes, PKCS7_free);
  return sealed_test_store(store);
}

std::string TestAuthority::key_store(const TestIdentity& identity) {
  crypto_.restart_random("key store");
  return sealed_test_store(
      TestStorePointer{PKCS12_create_ex(test_store_password, "client", identity.key.get(), identity.certificate.get(), nullptr,
                                        NID_aes_256_cbc, -1, test_store_iterations, -1, 0, crypto_.context(), nullptr)});
}

}  // namespace squall::scenarios
