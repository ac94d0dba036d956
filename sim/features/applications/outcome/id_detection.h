// Finds the fields by which results name their inputs, by comparing the records of both sides.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/features/applications/outcome/record_ids.h"

namespace squall::scenarios {

enum class IdEvidence : std::uint8_t {
  number,       // small numbers match, as a counter or an amount would
  named,        // they also have the same name on both sides, or the user has named the results' field
  distinctive,  // the values cannot match by chance
};

struct DetectedIds {
  std::vector<std::string> input{};
  std::vector<std::string> result{};
  IdEvidence evidence = IdEvidence::number;
};

// An `id` that a source has is kept. Empty if no fields match.
[[nodiscard]] std::optional<DetectedIds> detect_ids(const SourceRecords& inputs, const SourceRecords& results);

// Sets each omitted `id` for which the evidence is better than `number`. Returns a note for each.
std::vector<std::string> fill_in_ids(OutcomeRecords& records);

// As in a scenario: "json:id", or ["partition", "offset"].
[[nodiscard]] std::string show_id_fields(const std::vector<std::string>& fields);

}  // namespace squall::scenarios
