#include "broker/tiered/store/store_urls.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/config_text.h"
#include "core/base/ip_address.h"

namespace squall::broker {
namespace {

std::string lower_case_hosts(std::string_view text) {
  std::string lower{text};
  for (char& letter : lower) letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
  return lower;
}

bool matches_host_pattern(const StoreUrl& url, std::string_view pattern) {
  if (pattern == "*") return true;
  const std::string port = fmt::format(":{}", url.port);
  if (pattern.ends_with(port) && !IpNetwork::parse(pattern)) pattern.remove_suffix(port.size());
  if (pattern.starts_with('[') && pattern.ends_with(']')) pattern = pattern.substr(1, pattern.size() - 2);
  const auto network = IpNetwork::parse(pattern);
  const auto address = IpNetwork::parse(url.host);
  if (network || address) return network && address && network->contains(*address);
  if (pattern.starts_with("*.")) pattern.remove_prefix(1);
  if (pattern.starts_with('.')) pattern.remove_prefix(1);
  return ("." + lower_case_hosts(url.host)).ends_with(fmt::format(".{}", pattern));
}

}  // namespace

bool is_store_name(std::string_view text, std::string_view also_allowed) {
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  return !text.empty() &&
         std::ranges::all_of(text, [&](char one) { return allowed.contains(one) || also_allowed.contains(one); });
}

bool is_visible_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char one) { return one > ' ' && one <= '~'; });
}

std::optional<StoreUrl> StoreUrl::parse(std::string_view url) {
  StoreUrl parsed{.is_tls = url.starts_with("https://")};
  if (!parsed.is_tls && !url.starts_with("http://")) return std::nullopt;
  url.remove_prefix(url.find("//") + 2);
  std::string_view name = url.substr(0, url.find('/'));
  parsed.path = url.substr(name.size());
  parsed.port = parsed.is_tls ? 443 : 80;
  if (const std::size_t colon = name.rfind(':'); colon != std::string_view::npos && !name.ends_with(']')) {
    parsed.port = config_text::parse_integer(name.substr(colon + 1)).value_or(0);
    name = name.substr(0, colon);
  }
  const bool is_ipv6 = name.starts_with('[') && name.ends_with(']');
  parsed.host = is_ipv6 ? name.substr(1, name.size() - 2) : name;
  if (parsed.port < 1 || parsed.port > 65535) return std::nullopt;
  if (!is_store_name(parsed.host, is_ipv6 ? ":" : "") || !is_visible_ascii(parsed.path)) return std::nullopt;
  return parsed;
}

std::string StoreUrl::origin() const {
  return fmt::format("{}://{}{}", is_tls ? "https" : "http", host.contains(':') ? fmt::format("[{}]", host) : host,
                     port == (is_tls ? 443 : 80) ? "" : fmt::format(":{}", port));
}

bool StoreUrl::is_in(std::string_view list) const {
  std::string patterns = lower_case_hosts(list);
  std::ranges::replace(patterns, ' ', ',');
  return std::ranges::any_of(config_text::parse_list(patterns),
                             [&](const std::string& pattern) { return matches_host_pattern(*this, pattern); });
}

std::string aws_service_endpoint(std::string_view service, std::string_view region, std::string_view use_fips) {
  constexpr std::pair<std::string_view, std::string_view> partitions[] = {
      {"cn-", "amazonaws.com.cn"},    {"eusc-", "amazonaws.eu"},      {"us-iso-", "c2s.ic.gov"}, {"us-isob-", "sc2s.sgov.gov"},
      {"us-isof-", "csp.hci.ic.gov"}, {"eu-isoe-", "cloud.adc-e.uk"}, {"", "amazonaws.com"}};
  const auto* partition = std::ranges::find_if(partitions, [&](const auto& one) { return region.starts_with(one.first); });
  // In GovCloud, the ordinary endpoint of STS is its FIPS endpoint.
  const bool has_suffix =
      config_text::parse_boolean(use_fips).value_or(false) && !(service == "sts" && region.starts_with("us-gov-"));
  return fmt::format("https://{}{}.{}.{}", service, has_suffix ? "-fips" : "", region, partition->second);
}

}  // namespace squall::broker
