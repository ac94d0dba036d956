#include "sim/world/tls_store.h"

#include <fmt/format.h>

#include "core/base/config_text.h"

namespace squall::sim {
namespace {

std::optional<SimCertificate> sim_certificate_from(const std::vector<std::string_view>& fields) {
  if (fields.size() != 6 || fields[0] != "certificate") return std::nullopt;
  const auto not_before = config_text::parse_integer(fields[3]);
  const auto not_after = config_text::parse_integer(fields[4]);
  if (!not_before || !not_after) return std::nullopt;
  return SimCertificate{.subject = std::string{fields[1]},
                        .issuer = std::string{fields[2]},
                        .hosts = config_text::parse_list(fields[5]),
                        .not_before = wall_time_ms(*not_before),
                        .not_after = wall_time_ms(*not_after)};
}

}  // namespace

std::vector<std::string_view> split_tls_text(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (std::size_t end = text.find(separator); end != std::string_view::npos; end = text.find(separator)) {
    parts.push_back(text.substr(0, end));
    text.remove_prefix(end + 1);
  }
  parts.push_back(text);
  return parts;
}

std::string key_store_text(const SimCertificate& certificate) {
  return fmt::format("certificate|{}|{}|{}|{}|{}\n", certificate.subject, certificate.issuer, to_ms(certificate.not_before),
                     to_ms(certificate.not_after), fmt::join(certificate.hosts, ","));
}

std::string trust_store_text(const std::vector<std::string>& authorities) {
  std::string text;
  for (const std::string& name : authorities) text += fmt::format("authority|{}\n", name);
  return text;
}

std::expected<SimStore, std::string> parse_sim_store(std::string_view text) {
  SimStore store;
  std::size_t number = 0;
  for (const std::string_view line : split_tls_text(text, '\n')) {
    ++number;
    if (line.empty()) continue;
    const std::vector<std::string_view> fields = split_tls_text(line, '|');
    if (fields.size() == 2 && fields[0] == "authority") {
      store.authorities.emplace_back(fields[1]);
      continue;
    }
    auto certificate = sim_certificate_from(fields);
    if (!certificate) return std::unexpected{fmt::format("line {} is no simulated certificate or authority", number)};
    if (!store.certificate) store.certificate = std::move(certificate);
  }
  return store;
}

}  // namespace squall::sim
