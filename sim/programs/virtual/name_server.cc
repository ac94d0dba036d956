#include "sim/programs/virtual/name_server.h"

namespace squall::supervisor {
namespace {

constexpr std::size_t dns_header_bytes = 12;
constexpr std::uint16_t dns_type_a = 1;
constexpr std::uint16_t dns_class_internet = 1;
constexpr std::uint16_t dns_response_flags = 0x8580;  // an authoritative response, with recursion desired and available
constexpr std::uint16_t dns_name_error = 3;
constexpr std::uint16_t dns_pointer_to_question = 0xC000 | dns_header_bytes;
constexpr std::uint32_t dns_ttl_seconds = 5;  // the default of CoreDNS for pods

template <class Number>
void append_dns_field(ByteBuffer& message, Number value) {
  message.resize(message.size() + sizeof value);
  store_be(&message[message.size() - sizeof value], value);
}

}  // namespace

std::string canonical_host_name(std::string name) {
  for (char& one : name) one = one >= 'A' && one <= 'Z' ? static_cast<char>(one - 'A' + 'a') : one;
  return name;
}

// After the header, each label follows its length.
std::string queried_name(ByteView query) {
  std::string name;
  for (std::size_t at = dns_header_bytes; at < query.size() && query[at] != 0 && at + query[at] < query.size();
       at += query[at] + 1U) {
    if (!name.empty()) name += '.';
    name += as_text(query.subspan(at + 1, query[at]));
  }
  return name;
}

std::optional<ByteBuffer> dns_response(const HostOptions& options, ByteView query) {
  const std::string name = queried_name(query);
  const auto record = options.dns_records.find(canonical_host_name(name));
  const std::size_t type_at = dns_header_bytes + name.size() + 2;
  const std::size_t question_end = type_at + sizeof dns_type_a + sizeof dns_class_internet;
  if (record == options.dns_records.end() || query.size() < question_end) return std::nullopt;
  const std::optional<std::uint32_t>& ip = record->second;
  const bool has_answer = ip && load_be<std::uint16_t>(&query[type_at]) == dns_type_a;
  ByteBuffer response;
  append_dns_field(response, load_be<std::uint16_t>(query.data()));  // the id
  append_dns_field<std::uint16_t>(response, ip ? dns_response_flags : dns_response_flags | dns_name_error);
  // The counts of questions, answers, authorities and additional records.
  for (const int count : {1, has_answer ? 1 : 0, 0, 0}) append_dns_field(response, static_cast<std::uint16_t>(count));
  const ByteView question = query.subspan(dns_header_bytes, question_end - dns_header_bytes);
  response.insert(response.end(), question.begin(), question.end());
  if (!has_answer) return response;
  for (const std::uint16_t field : {dns_pointer_to_question, dns_type_a, dns_class_internet}) append_dns_field(response, field);
  append_dns_field(response, dns_ttl_seconds);
  append_dns_field<std::uint16_t>(response, sizeof *ip);
  append_dns_field(response, *ip);
  return response;
}

}  // namespace squall::supervisor
