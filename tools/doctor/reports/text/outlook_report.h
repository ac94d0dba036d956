// The outlook and the journal of `squall doctor` as text and JSON. docs/reference/doctor-outlook.md describes the keys.
#pragma once

#include <string>

#include "core/base/json.h"
#include "tools/doctor/model/report.h"
#include "tools/doctor/outlook/journal.h"

namespace squall::reports {

// Returns a label and unescaped text per line. Without `verbose`, it lists only the most urgent forecasts.
[[nodiscard]] std::vector<std::pair<std::string, std::string>> outlook_lines(const doctor::Report& report, bool verbose);
[[nodiscard]] Json outlook_json(const doctor::Report& report);

// Returns the time in UTC, such as 2026-03-02T09:15:00Z.
[[nodiscard]] std::string journal_time_text(doctor::TimeMs time_ms);
// Returns one escaped line.
[[nodiscard]] std::string journal_entry_text(const doctor::JournalEntry& entry);
[[nodiscard]] Json journal_entry_json(const doctor::JournalEntry& entry);

}  // namespace squall::reports
