#include "raft/controller/scram_credentials.h"

#include <fmt/format.h>

#include <map>
#include <utility>

#include "core/base/quote.h"
#include "raft/metadata/record_version.h"

namespace squall::raft {
namespace scram_decisions {
namespace {

using protocol::ErrorCode;
using Request = protocol::AlterUserScramCredentialsRequest;
using Change = std::expected<protocol::MetadataRecord, Refusal>;

std::unexpected<Refusal> refusal(ErrorCode code, std::string message) {
  return std::unexpected(Refusal{code, std::move(message)});
}

std::expected<protocol::sasl::Mechanism, Refusal> mechanism_for(const MetadataImage& image, const std::string& user,
                                                                std::int8_t type) {
  if (!MetadataVersion::of(image).has_scram()) {
    return refusal(ErrorCode::unsupported_version, "The current metadata.version does not support SCRAM");
  }
  if (user.empty()) return refusal(ErrorCode::unacceptable_credential, "Username must not be empty");
  const auto mechanism = protocol::sasl::scram_mechanism_of(type);
  if (!mechanism) return refusal(ErrorCode::unsupported_sasl_mechanism, "Unknown SCRAM mechanism");
  return *mechanism;
}

Change change_for(const MetadataImage& image, const Request::ScramCredentialDeletion& deletion) {
  if (const auto known = mechanism_for(image, deletion.name, deletion.mechanism); !known) return std::unexpected(known.error());
  if (!image.scram.contains(std::pair{deletion.name, deletion.mechanism})) {
    return refusal(ErrorCode::resource_not_found, "Attempt to delete a user credential that does not exist");
  }
  return protocol::RemoveUserScramCredentialRecord{.name = deletion.name, .mechanism = deletion.mechanism};
}

Change change_for(const MetadataImage& image, const Request::ScramCredentialUpsertion& upsertion) {
  constexpr std::size_t salt_bytes_max = 4096;  // so that the records of one request fit a batch
  const auto mechanism = mechanism_for(image, upsertion.name, upsertion.mechanism);
  if (!mechanism) return std::unexpected(mechanism.error());
  const auto unacceptable = [](const char* why) { return refusal(ErrorCode::unacceptable_credential, why); };
  if (upsertion.iterations < protocol::sasl::scram_iterations_min) return unacceptable("Too few iterations");
  if (upsertion.iterations > protocol::sasl::scram_iterations_max) return unacceptable("Too many iterations");
  if (upsertion.salted_password.empty()) return unacceptable("The salted password must not be empty");
  if (upsertion.salt.size() > salt_bytes_max) return unacceptable("The salt is too long");
  return scram_record(upsertion.name, *mechanism, upsertion.salted_password,
                      {.salt = upsertion.salt, .iterations = upsertion.iterations});
}

template <class Entry>
void add_change(const MetadataImage& image, const Entry& entry, std::map<std::string, Change>& changes) {
  const auto earlier = changes.find(entry.name);
  if (earlier == changes.end()) {
    changes.emplace(entry.name, change_for(image, entry));
  } else if (earlier->second.has_value()) {
    earlier->second = refusal(ErrorCode::duplicate_resource, "A user credential cannot be altered twice in the same request");
  }
}

}  // namespace
}  // namespace scram_decisions

protocol::UserScramCredentialRecord scram_record(std::string user, protocol::sasl::Mechanism mechanism,
                                                 ByteView salted_password, protocol::sasl::ScramParameters parameters) {
  auto credential = protocol::sasl::scram_credential(mechanism, salted_password, std::move(parameters));
  protocol::UserScramCredentialRecord record;
  record.name = std::move(user);
  record.mechanism = protocol::sasl::scram_type(mechanism);
  record.salt = std::move(credential.parameters.salt);
  record.stored_key = std::move(credential.stored_key);
  record.server_key = std::move(credential.server_key);
  record.iterations = credential.parameters.iterations;
  return record;
}

Decision<protocol::AlterUserScramCredentialsResponse> decide_scram_credentials(
    const MetadataImage& image, const protocol::AlterUserScramCredentialsRequest& request) {
  std::map<std::string, scram_decisions::Change> changes;
  for (const auto& deletion : request.deletions) scram_decisions::add_change(image, deletion, changes);
  for (const auto& upsertion : request.upsertions) scram_decisions::add_change(image, upsertion, changes);
  Decision<protocol::AlterUserScramCredentialsResponse> decision;
  for (auto& [user, change] : changes) {
    if (changes.size() > records_per_operation_max) {
      change = scram_decisions::refusal(protocol::ErrorCode::policy_violation,
                                        fmt::format("A request may change at most {} users", records_per_operation_max));
    }
    auto& result = decision.response.results.emplace_back();
    result.user = user;
    note(result, change ? Verdict{} : Verdict{change.error()});
    if (change) decision.records.push_back(*std::move(change));
  }
  return decision;
}

protocol::DescribeUserScramCredentialsResponse describe_scram_credentials(
    const MetadataImage& image, const protocol::DescribeUserScramCredentialsRequest& request) {
  std::map<std::string, std::size_t> mentions;
  if (request.users && !request.users->empty()) {
    for (const auto& user : *request.users) ++mentions[user.name];
  } else {
    for (const auto& [key, record] : image.scram) mentions[key.first] = 1;
  }
  protocol::DescribeUserScramCredentialsResponse response;
  response.error_message = std::nullopt;
  for (const auto& [user, count] : mentions) {
    auto& result = response.results.emplace_back();
    result.user = user;
    if (count > 1) {
      note(result, Refusal{protocol::ErrorCode::duplicate_resource,
                           "Cannot describe SCRAM credentials for the same user twice in a single request: " + quote(user)});
      continue;
    }
    for (const auto mechanism : {protocol::sasl::Mechanism::scram_sha_256, protocol::sasl::Mechanism::scram_sha_512}) {
      if (const auto* record = image.scram.get(std::pair{user, protocol::sasl::scram_type(mechanism)})) {
        result.credential_infos.push_back({.mechanism = (*record)->mechanism, .iterations = (*record)->iterations});
      }
    }
    const Refusal missing{protocol::ErrorCode::resource_not_found,
                          "Attempt to describe a user credential that does not exist: " + quote(user)};
    note(result, result.credential_infos.empty() ? Verdict{missing} : Verdict{});
  }
  return response;
}

}  // namespace squall::raft
