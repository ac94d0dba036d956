// The tables and views of a results database; docs/reference/formats/results.md explains them.
#pragma once

namespace squall::reports {

// `PRAGMA user_version` of a database that this program reads and writes.
inline constexpr int schema_version = 4;
// The oldest version that it reads and upgrades.
inline constexpr int oldest_schema_version = 3;
// "squa": `PRAGMA application_id`, which tells a results database from any other.
inline constexpr int application_id = 0x73717561;

// Creates the missing tables and views of version 3. reports/database/impact_schema.h adds those of version 4.
extern const char* const schema_sql;

// ?1: the JSON object that a run printed. Returns it without `reached`, `impact` and `explanations`, and then those three.
extern const char* const split_sql;
// Takes in the object that is left. ?1: the object, ?2: the number of the run.
extern const char* const gather_numbers_sql;   // into `number`, which is to be empty. ?2: the places, ?3: whether zeros count
extern const char* const insert_names_sql;     // ?1 alone
extern const char* const insert_measures_sql;  // ?1: the number of the run
extern const char* const insert_findings_sql;
extern const char* const insert_gates_sql;
extern const char* const insert_faults_sql;
extern const char* const insert_struck_sql;
extern const char* const insert_histograms_sql;
extern const char* const insert_series_sql;
extern const char* const insert_moments_sql;
extern const char* const insert_messages_sql;
extern const char* const insert_states_sql;

// Copies the version 3 tables of the database attached as `other`. Leaves the table `taken`, which maps the run numbers.
extern const char* const merge_sql;

}  // namespace squall::reports
