#include "reports/database/schema.h"

namespace squall::reports {

const char* const schema_sql = R"(
CREATE TABLE IF NOT EXISTS program (  -- what ran the runs
  program TEXT PRIMARY KEY,  -- a digest of the file
  label   TEXT,              -- what people call it: a commit, a version
  since   TEXT NOT NULL      -- UTC: when it wrote here first
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS run (
  run       INTEGER PRIMARY KEY,
  id        TEXT NOT NULL,      -- scenario@seed#digest: what `squall replay` takes
  program   TEXT NOT NULL,      -- digest of the program that ran it
  scenario  TEXT NOT NULL,
  seed      INTEGER NOT NULL,
  verdict   TEXT NOT NULL,      -- held, failed, did-nothing, error
  title     TEXT,
  trace     TEXT,
  virtual_s REAL,
  wall_s    REAL,
  steps     INTEGER,            -- of the simulation
  crossings INTEGER,            -- records of the trace
  UNIQUE (id, program)
);
CREATE TABLE IF NOT EXISTS finding (  -- what a check found broken; the first of a run is the one that ended it
  run INTEGER NOT NULL REFERENCES run, nth INTEGER NOT NULL, "check" TEXT NOT NULL, what TEXT NOT NULL, at_s REAL,
  PRIMARY KEY (run, nth)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS gate (  -- why a run proves nothing
  run INTEGER NOT NULL REFERENCES run, nth INTEGER NOT NULL, what TEXT NOT NULL, PRIMARY KEY (run, nth)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS fault (
  run INTEGER NOT NULL REFERENCES run, nth INTEGER NOT NULL, kind TEXT NOT NULL, target TEXT, at_s REAL,
  effects INTEGER NOT NULL,  -- how often it changed something
  PRIMARY KEY (run, nth)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS struck (  -- what a fault struck: kinds of files, of nodes, of links
  run INTEGER NOT NULL, nth INTEGER NOT NULL, name INTEGER NOT NULL REFERENCES name, effects INTEGER NOT NULL,
  PRIMARY KEY (run, nth, name), FOREIGN KEY (run, nth) REFERENCES fault
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS moment (  -- the timeline of a run that did not hold, or that was asked for
  run INTEGER NOT NULL REFERENCES run, nth INTEGER NOT NULL, at_s REAL NOT NULL, lasts_s REAL,
  kind TEXT NOT NULL,  -- phase, fault, heal, event, finding
  node TEXT, text TEXT NOT NULL,
  PRIMARY KEY (run, nth)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS message (  -- the last ones before a run that did not hold ended
  run INTEGER NOT NULL REFERENCES run, nth INTEGER NOT NULL, sent_s REAL NOT NULL,
  read_s REAL,  -- by the process that it was for; NULL: it never was
  sender TEXT NOT NULL, receiver TEXT NOT NULL, what TEXT NOT NULL, bytes INTEGER NOT NULL,
  PRIMARY KEY (run, nth)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS state (  -- how things stood when it ended
  run INTEGER NOT NULL REFERENCES run, nth INTEGER NOT NULL, node TEXT NOT NULL, process TEXT NOT NULL,
  replicas TEXT NOT NULL,  -- a JSON array of lines
  PRIMARY KEY (run, nth)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS name (name INTEGER PRIMARY KEY, kind TEXT NOT NULL, text TEXT NOT NULL, UNIQUE (kind, text));
CREATE TABLE IF NOT EXISTS measure (  -- numbers of a run; zeros are left out
  run INTEGER NOT NULL REFERENCES run, name INTEGER NOT NULL REFERENCES name, value NUMERIC NOT NULL, PRIMARY KEY (run, name)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS histogram (  -- times of a run; the buckets are the same in all, so that they can be added up
  run INTEGER NOT NULL REFERENCES run, name INTEGER NOT NULL REFERENCES name,
  below_us INTEGER NOT NULL,  -- the first microsecond that is too long for the bucket
  count INTEGER NOT NULL,
  PRIMARY KEY (run, name, below_us)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS series (  -- numbers over virtual time, of the runs that have a timeline
  run INTEGER NOT NULL REFERENCES run, nth INTEGER NOT NULL,
  name TEXT NOT NULL, "of" TEXT NOT NULL,  -- "lag" of a group
  begin_s REAL NOT NULL, step_s INTEGER NOT NULL,
  points TEXT NOT NULL,  -- a JSON array, a number for each step; zeros at the end are left out
  PRIMARY KEY (run, nth)
) WITHOUT ROWID;

CREATE VIEW IF NOT EXISTS failure AS
  SELECT run.id, run.scenario, run.seed, run.verdict,
         COALESCE(finding."check", 'gate') AS "check", COALESCE(finding.what, gate.what, '') AS what, finding.at_s, run.run,
         COALESCE(program.label, run.program) AS program
  FROM run LEFT JOIN program ON program.program = run.program
  LEFT JOIN finding ON finding.run = run.run AND finding.nth = 0 LEFT JOIN gate ON gate.run = run.run AND gate.nth = 0
  WHERE run.verdict <> 'held';
CREATE VIEW IF NOT EXISTS measured AS
  SELECT run.id, run.scenario, run.seed, name.kind, name.text AS name, measure.value
  FROM measure JOIN run USING (run) JOIN name USING (name);
CREATE VIEW IF NOT EXISTS coverage AS  -- how many runs saw each product event, and how often it happened
  SELECT name.text AS event, COUNT(*) AS runs, SUM(measure.value) AS times
  FROM measure JOIN name USING (name) WHERE name.kind = 'event' GROUP BY name.name;
CREATE VIEW IF NOT EXISTS reached AS  -- marked places of the code, also those that no run came to
  SELECT name.text AS point, COALESCE(came.runs, 0) AS runs, COALESCE(came.times, 0) AS times
  FROM name LEFT JOIN (SELECT one.name, COUNT(*) AS runs, SUM(value) AS times FROM measure JOIN name AS one USING (name)
                       WHERE one.kind = 'point' GROUP BY one.name) AS came  -- all numbers are read once, not once a point
       USING (name) WHERE name.kind = 'point';
CREATE VIEW IF NOT EXISTS compared AS  -- how much each check compared
  SELECT name.text AS "check", COUNT(*) AS runs, SUM(measure.value) AS compared
  FROM measure JOIN name USING (name) WHERE name.kind = 'check' GROUP BY name.name;
CREATE VIEW IF NOT EXISTS fault_ledger AS
  SELECT kind, COUNT(*) AS injected, SUM(effects > 0) AS changed_something FROM fault GROUP BY kind;
CREATE VIEW IF NOT EXISTS struck_ledger AS  -- the same by program and by what they struck; empty: nothing
  SELECT run.program, fault.kind, COALESCE(name.text, '') AS struck, COUNT(*) AS injected,
         COALESCE(SUM(struck.effects > 0), 0) AS changed_something, COALESCE(SUM(struck.effects), 0) AS effects
  FROM fault JOIN run USING (run) LEFT JOIN struck USING (run, nth) LEFT JOIN name ON name.name = struck.name
  GROUP BY run.program, fault.kind, name.text;
CREATE VIEW IF NOT EXISTS percentile AS  -- times by scenario, in seconds, each to a quarter of itself
  SELECT scenario, name, total AS count, MIN(below_us) FILTER (WHERE so_far * 2 >= total) / 1e6 AS p50_s,
         MIN(below_us) FILTER (WHERE so_far * 10 >= total * 9) / 1e6 AS p90_s,
         MIN(below_us) FILTER (WHERE so_far * 100 >= total * 99) / 1e6 AS p99_s,
         MIN(below_us) FILTER (WHERE so_far * 1000 >= total * 999) / 1e6 AS p999_s, MAX(below_us) / 1e6 AS most_s
  FROM (SELECT scenario, name, below_us, SUM(count) OVER (PARTITION BY scenario, name ORDER BY below_us) AS so_far,
               SUM(count) OVER (PARTITION BY scenario, name) AS total
        FROM (SELECT run.scenario, name.text AS name, below_us, SUM(count) AS count
              FROM histogram JOIN run USING (run) JOIN name USING (name) GROUP BY run.scenario, name.text, below_us))
  GROUP BY scenario, name;
CREATE VIEW IF NOT EXISTS sampled AS  -- each point of each series
  SELECT run.id, run.scenario, run.seed, series.name, series."of", begin_s + step_s * one.key AS at_s, one.value
  FROM series JOIN run USING (run) JOIN json_each(series.points) AS one;
CREATE VIEW IF NOT EXISTS scenario_summary AS
  SELECT scenario, COUNT(*) AS runs, SUM(verdict = 'held') AS held, MIN(seed) AS first_seed, MAX(seed) AS last_seed,
         SUM(wall_s) AS wall_s, SUM(virtual_s) AS virtual_s
  FROM run GROUP BY scenario;
CREATE VIEW IF NOT EXISTS trend AS  -- by program, the oldest first
  SELECT program.program, label, since, COUNT(run.run) AS runs, SUM(run.verdict <> 'held') AS not_held,
         SUM(run.virtual_s) / MAX(SUM(IIF(run.virtual_s IS NULL, 0, run.wall_s)), 1e-9) AS speed,  -- virtual seconds in a second
         (SELECT SUM(measure.value) FROM measure JOIN name USING (name) JOIN run AS one USING (run)
          WHERE one.program = program.program AND name.kind = 'seconds' AND name.text = 'failover_s') / COUNT(run.virtual_s) AS failover_s
  FROM program JOIN run USING (program) GROUP BY program.program ORDER BY since;
CREATE TEMP TABLE number (kind TEXT, text TEXT, value NUMERIC);  -- of the run that is being taken in
)";

// Each json_each reads the whole object anew. Two thirds of it are marked places of the code, so they go apart.
const char* const split_sql =
    "SELECT json_remove(?1, '$.reached', '$.impact', '$.explanations'), COALESCE(json_extract(?1, '$.reached'), '{}'), "
    "json_extract(?1, '$.impact'), json_extract(?1, '$.explanations')";
// The numbers of a run are gathered once.
const char* const gather_numbers_sql =
    "INSERT INTO number SELECT * FROM (SELECT 'event', key, value FROM json_each(?1, '$.product_events') "
    "UNION ALL SELECT 'count', key, value FROM json_each(?1, '$.counts') "
    "UNION ALL SELECT 'seconds', key, value FROM json_each(?1, '$.latency') "
    "UNION ALL SELECT 'check', json_extract(value, '$.name'), json_extract(value, '$.compared') FROM json_each(?1, '$.checks') "
    "UNION ALL SELECT kind, name, count FROM (WITH safety AS MATERIALIZED (SELECT value ->> 'name' AS name, value AS one "
    "FROM json_each(?1, '$.checks') WHERE value ->> 'kind' = 'safety') "
    "SELECT 'anomalies' AS kind, name, one ->> 'anomalies' AS count FROM safety "
    "UNION ALL SELECT 'wholly waived by ' || (one ->> 'wholly_waived_by'), name, one ->> 'waived' FROM safety) "
    "WHERE kind IS NOT NULL "
    "UNION ALL SELECT 'difference', value ->> 'name', 1 FROM json_each(?1, '$.known_differences') "
    // Only their text tells the failures of a process apart.
    "UNION ALL SELECT 'violation', (value ->> 'code') || COALESCE(' ' || (value ->> '$.subject.item'), ''), 1 "
    "FROM json_each(?1, '$.findings') WHERE key = 0 AND value ->> 'code' NOT IN ('', 'assertion', 'server_process') "
    "UNION ALL SELECT 'violation', 'interim_anomaly', ?1 ->> 'interim_anomalies' "
    "WHERE ?1 ->> 'verdict' = 'did-nothing' AND ?1 ->> 'interim_anomalies' > 0 "
    "UNION ALL SELECT 'point', key, value FROM json_each(?2)) WHERE value <> 0 OR ?3";
const char* const insert_names_sql =
    "INSERT OR IGNORE INTO name (kind, text) SELECT kind, text FROM number "
    "UNION ALL SELECT 'struck', struck.key FROM json_each(?1, '$.faults') AS fault, json_each(fault.value, '$.struck') AS "
    "struck "
    "UNION ALL SELECT 'histogram', key FROM json_each(?1, '$.histograms')";
const char* const insert_measures_sql =
    "INSERT INTO measure SELECT ?1, name.name, number.value FROM number "
    "JOIN name ON name.kind = number.kind AND name.text = number.text WHERE number.value <> 0 OR number.kind = 'impact'";

const char* const insert_findings_sql =
    "INSERT INTO finding SELECT ?2, key, json_extract(value, '$.check'), json_extract(value, '$.what'), "
    "json_extract(value, '$.at_s') FROM json_each(?1, '$.findings')";
const char* const insert_gates_sql = "INSERT INTO gate SELECT ?2, key, value FROM json_each(?1, '$.gates')";
const char* const insert_faults_sql =
    "INSERT INTO fault SELECT ?2, key, json_extract(value, '$.kind'), json_extract(value, '$.target'), "
    "json_extract(value, '$.at_s'), json_extract(value, '$.effects') FROM json_each(?1, '$.faults')";
const char* const insert_struck_sql =
    "INSERT INTO struck SELECT ?2, fault.key, name.name, struck.value FROM json_each(?1, '$.faults') AS fault, "
    "json_each(fault.value, '$.struck') AS struck JOIN name ON name.kind = 'struck' AND name.text = struck.key";
const char* const insert_histograms_sql =
    "INSERT INTO histogram SELECT ?2, name.name, json_extract(bucket.value, '$[0]'), json_extract(bucket.value, '$[1]') "
    "FROM json_each(?1, '$.histograms') AS one, json_each(one.value) AS bucket "
    "JOIN name ON name.kind = 'histogram' AND name.text = one.key";
const char* const insert_series_sql =
    "INSERT INTO series SELECT ?2, key, json_extract(value, '$.name'), json_extract(value, '$.of'), "
    "json_extract(value, '$.begin_s'), json_extract(value, '$.step_s'), json_extract(value, '$.points') "
    "FROM json_each(?1, '$.series')";

const char* const insert_moments_sql =
    "INSERT INTO moment SELECT ?2, key, json_extract(value, '$.at_s'), json_extract(value, '$.lasts_s'), "
    "json_extract(value, '$.kind'), json_extract(value, '$.node'), json_extract(value, '$.text') FROM json_each(?1, "
    "'$.timeline')";

const char* const insert_messages_sql =
    "INSERT INTO message SELECT ?2, key, json_extract(value, '$.sent_s'), json_extract(value, '$.read_s'), "
    "json_extract(value, '$.from'), json_extract(value, '$.to'), json_extract(value, '$.what'), json_extract(value, '$.bytes') "
    "FROM json_each(?1, '$.messages')";
const char* const insert_states_sql =
    "INSERT INTO state SELECT ?2, key, json_extract(value, '$.node'), json_extract(value, '$.process'), "
    "json_extract(value, '$.replicas') FROM json_each(?1, '$.states')";

// Runs that both databases have are the same runs. Numbers of runs and names are given anew.
const char* const merge_sql = R"(
INSERT OR IGNORE INTO name (kind, text) SELECT kind, text FROM other.name;
INSERT INTO program SELECT * FROM other.program WHERE true
  ON CONFLICT DO UPDATE SET since = MIN(since, excluded.since), label = COALESCE(label, excluded.label);
CREATE TEMP TABLE taken AS SELECT theirs.run AS old, (SELECT COALESCE(MAX(run), 0) FROM run) + ROW_NUMBER() OVER (ORDER BY theirs.run) AS new
  FROM other.run AS theirs WHERE NOT EXISTS (SELECT 1 FROM main.run AS ours WHERE ours.id = theirs.id AND ours.program = theirs.program);
INSERT INTO run SELECT taken.new, id, program, scenario, seed, verdict, title, trace, virtual_s, wall_s, steps, crossings
  FROM other.run JOIN taken ON taken.old = run;
INSERT INTO finding SELECT taken.new, nth, "check", what, at_s FROM other.finding JOIN taken ON taken.old = run;
INSERT INTO gate SELECT taken.new, nth, what FROM other.gate JOIN taken ON taken.old = run;
INSERT INTO fault SELECT taken.new, nth, kind, target, at_s, effects FROM other.fault JOIN taken ON taken.old = run;
INSERT INTO struck SELECT taken.new, nth, ours.name, effects FROM other.struck JOIN taken ON taken.old = run
  JOIN other.name AS theirs ON theirs.name = struck.name JOIN main.name AS ours ON ours.kind = theirs.kind AND ours.text = theirs.text;
INSERT INTO histogram SELECT taken.new, ours.name, below_us, count FROM other.histogram JOIN taken ON taken.old = run
  JOIN other.name AS theirs ON theirs.name = histogram.name JOIN main.name AS ours ON ours.kind = theirs.kind AND ours.text = theirs.text;
INSERT INTO series SELECT taken.new, nth, name, "of", begin_s, step_s, points FROM other.series JOIN taken ON taken.old = run;
INSERT INTO moment SELECT taken.new, nth, at_s, lasts_s, kind, node, text FROM other.moment JOIN taken ON taken.old = run;
INSERT INTO message SELECT taken.new, nth, sent_s, read_s, sender, receiver, what, bytes FROM other.message JOIN taken ON taken.old = run;
INSERT INTO state SELECT taken.new, nth, node, process, replicas FROM other.state JOIN taken ON taken.old = run;
INSERT INTO measure SELECT taken.new, ours.name, value FROM other.measure JOIN taken ON taken.old = run
  JOIN other.name AS theirs ON theirs.name = measure.name JOIN main.name AS ours ON ours.kind = theirs.kind AND ours.text = theirs.text;
)";

}  // namespace squall::reports
