#include "core/runtime/linux/tls/certificate.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <string_view>

#include "core/base/bytes.h"

namespace squall::runtime {
namespace {

ByteView asn1_bytes(const ASN1_STRING* text) {
  return {ASN1_STRING_get0_data(text), static_cast<std::size_t>(ASN1_STRING_length(text))};
}

// Takes a buffer that OpenSSL allocated. A negative length is its error.
std::string take_openssl_text(unsigned char* bytes, int length) {
  std::string text{as_text({bytes, static_cast<std::size_t>(std::max(length, 0))})};
  OPENSSL_free(bytes);
  return text;
}

// Empty for the attributes that RFC 2253 has no keyword for, such as emailAddress.
std::string_view rfc_2253_keyword(int attribute) {
  switch (attribute) {
    case NID_commonName: return "CN";
    case NID_countryName: return "C";
    case NID_localityName: return "L";
    case NID_stateOrProvinceName: return "ST";
    case NID_organizationName: return "O";
    case NID_organizationalUnitName: return "OU";
    case NID_streetAddress: return "STREET";
    case NID_domainComponent: return "DC";
    case NID_userId: return "UID";
    default: return {};
  }
}

std::string escaped_name_value(std::string_view value) {
  const std::size_t first = value.find_first_not_of(" \r");
  const std::size_t last = value.find_last_not_of(" \r");
  std::string escaped;
  for (std::size_t at = 0; at < value.size(); ++at) {
    if (value[at] == '\0') {
      escaped += "\\00";
      continue;
    }
    if (at < first || at > last || std::string_view{",=+<>#;\"\\"}.contains(value[at])) escaped += '\\';
    escaped += value[at];
  }
  return escaped;
}

std::string name_attribute_text(const X509_NAME_ENTRY* entry) {
  const ASN1_OBJECT* const type = X509_NAME_ENTRY_get_object(entry);
  const ASN1_STRING* const value = X509_NAME_ENTRY_get_data(entry);
  std::string keyword{rfc_2253_keyword(OBJ_obj2nid(type))};
  constexpr unsigned long text_types = B_ASN1_PRINTABLESTRING | B_ASN1_UTF8STRING | B_ASN1_T61STRING | B_ASN1_IA5STRING |
                                       B_ASN1_GENERALSTRING | B_ASN1_BMPSTRING;
  unsigned char* bytes = nullptr;
  if (!keyword.empty() && (ASN1_tag2bit(ASN1_STRING_type(value)) & text_types) != 0) {
    const int length = ASN1_STRING_to_UTF8(&bytes, value);
    if (length >= 0) return keyword + "=" + escaped_name_value(take_openssl_text(bytes, length));
  }
  if (keyword.empty()) {
    keyword.resize(static_cast<std::size_t>(std::max(OBJ_obj2txt(nullptr, 0, type, 1), 0)));
    (void)OBJ_obj2txt(keyword.data(), static_cast<int>(keyword.size() + 1), type, 1);
  }
  const int length = i2d_ASN1_PRINTABLE(value, &bytes);
  const std::string encoded = take_openssl_text(bytes, length);
  return fmt::format("{}=#{:02x}", keyword, fmt::join(as_bytes(encoded), ""));
}

std::tm calendar_time_of(const ASN1_TIME& time) {
  std::tm calendar{};
  (void)ASN1_TIME_to_tm(&time, &calendar);  // a malformed time fails verification
  return calendar;
}

WallTime certificate_wall_time(const ASN1_TIME& time) {
  std::tm calendar = calendar_time_of(time);
  return WallTime{std::chrono::seconds{timegm(&calendar)}};
}

}  // namespace

std::string java_name_of(const X509_NAME& name) {
  std::string text;
  // Components are printed last first, but the attributes of one component keep their order.
  int component = -1;
  std::size_t component_end = 0;
  for (int index = 0; index < X509_NAME_entry_count(&name); ++index) {
    const X509_NAME_ENTRY* const entry = X509_NAME_get_entry(&name, index);
    const std::string attribute = name_attribute_text(entry);
    if (X509_NAME_ENTRY_set(entry) == component) {
      text.insert(component_end, "+" + attribute);
      component_end += attribute.size() + 1;
    } else {
      text.insert(0, text.empty() ? attribute : attribute + ",");
      component = X509_NAME_ENTRY_set(entry);
      component_end = attribute.size();
    }
  }
  return text;
}

std::vector<std::string> alternative_names_of(const X509& certificate) {
  const OpenSslPtr<GENERAL_NAMES, GENERAL_NAMES_free> names{
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr))};
  std::vector<std::string> texts;
  for (int index = 0; index < sk_GENERAL_NAME_num(names.get()); ++index) {
    int type = 0;
    const void* const value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), index), &type);
    if (type != GEN_DNS && type != GEN_IPADD) continue;
    const ByteView bytes = asn1_bytes(static_cast<const ASN1_STRING*>(value));
    std::array<char, INET6_ADDRSTRLEN> address{};
    if (type == GEN_DNS) {
      texts.push_back(fmt::format("DNS:{}", as_text(bytes)));
    } else if (bytes.size() == sizeof(in_addr) || bytes.size() == sizeof(in6_addr)) {
      (void)inet_ntop(bytes.size() == sizeof(in_addr) ? AF_INET : AF_INET6, bytes.data(), address.data(), address.size());
      texts.push_back(fmt::format("IP:{}", address.data()));
    }
  }
  return texts;
}

TlsCertificate describe_chain(const std::vector<CertificatePtr>& chain) {
  TlsCertificate described{.subject = java_name_of(*X509_get_subject_name(chain.front().get())),
                           .alternative_names = alternative_names_of(*chain.front()),
                           .not_before = WallTime::min(),
                           .not_after = WallTime::max()};
  for (const CertificatePtr& certificate : chain) {
    described.not_before = std::max(described.not_before, certificate_wall_time(*X509_get0_notBefore(certificate.get())));
    described.not_after = std::min(described.not_after, certificate_wall_time(*X509_get0_notAfter(certificate.get())));
  }
  return described;
}

std::string certificate_time_text(const ASN1_TIME& time) {
  const std::tm at = calendar_time_of(time);
  return fmt::format("{:04}-{:02}-{:02} {:02}:{:02}:{:02}Z", at.tm_year + 1900, at.tm_mon + 1, at.tm_mday, at.tm_hour,
                     at.tm_min, at.tm_sec);
}

}  // namespace squall::runtime
