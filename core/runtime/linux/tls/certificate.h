// Reads the fields of an X.509 certificate.
#pragma once

#include <string>
#include <vector>

#include "core/base/time.h"
#include "core/runtime/linux/tls/openssl.h"
#include "core/runtime/tls.h"

namespace squall::runtime {

// The RFC 2253 form that Java's X500Principal.getName() gives. ACLs and mapping rules written for Kafka depend on its details.
[[nodiscard]] std::string java_name_of(const X509_NAME& name);

// "DNS:host" and "IP:address".
[[nodiscard]] std::vector<std::string> alternative_names_of(const X509& certificate);

// `chain` starts with the leaf.
[[nodiscard]] TlsCertificate describe_chain(const std::vector<CertificatePtr>& chain);

// "2026-01-31 12:00:00Z".
[[nodiscard]] std::string certificate_time_text(const ASN1_TIME& time);

}  // namespace squall::runtime
