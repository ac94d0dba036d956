// The options of `squall test` that describe the program, its input and its results.
#pragma once

#include <CLI/CLI.hpp>

#include "tools/squall/test/test.h"

namespace squall::tools {

inline void add_test_http_options(CLI::App& command, TestArguments& test) {
  command
      .add_option("--http-request", test.http_requests,
                  "send the program requests such as 'POST /orders' or 'POST http://NAME/orders'; may be repeated")
      ->allow_extra_args(false);
  command.add_option("--http-body", test.http_body, "template of their bodies (default: JSON with a unique id)")
      ->needs("--http-request");
  command.add_option("--http-header", test.http_headers, "a header of theirs, such as 'X-Request-Id: {uuid}'; may be repeated")
      ->allow_extra_args(false)
      ->needs("--http-request");
  command.add_option("--http-file", test.http_file, "a file with their bodies: lines, JSON lines or CSV")
      ->needs("--http-request");
  command.add_option("--port", test.port, "the program's port, which it gets in PORT (default: detected)")
      ->check(CLI::Range(1, 65535));
  command
      .add_option("--http-stub", test.http_stubs,
                  "replace an HTTP service that it calls: VARIABLE[=/PATH] for the URL, or http://HOST:PORT; may be repeated")
      ->allow_extra_args(false);
  command.add_option("--http-response", test.http_response, "the stubs' status and body template (default: '200 {}')")
      ->needs("--http-stub");
}

inline void add_test_subject_options(CLI::App& command, TestArguments& test) {
  command.add_option("--replicas", test.replicas, "copies of the command (default: 1, and 2 at times where that is safe)")
      ->check(CLI::Range(1, 31));
  command
      .add_option("--restart", test.restart,
                  "the command's restart policy (default: always for a consumer group, else on-failure)")
      ->check(CLI::IsMember({"on-failure", "always", "never"}));
  command.add_option("--partitions", test.partitions, "partitions of the topics that Squall creates")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  command.add_option("--topic", test.topics, "topics to create besides those that Squall sees in requests")
      ->delimiter(',')
      ->allow_extra_args(false);
  command.add_flag("--aborted-input", test.aborts, "feed the input in transactions, and abort some");
  command.add_option("--feed", test.feeds, "[TOPIC=]FILE with input records: lines, JSON lines or CSV; may be repeated")
      ->allow_extra_args(false);
  command.add_option("--schema", test.schemas, "[TOPIC=]FILE[:MESSAGE]: Avro, Protobuf or JSON schema of the input or a topic")
      ->allow_extra_args(false);
  command.add_option("--key-schema", test.key_schemas, "likewise for keys; both may be repeated")->allow_extra_args(false);
  command.add_flag("--unframed", test.is_unframed, "records with these schemas have no schema id in front");
  command.add_option("--key", test.key, "template of the input records' keys, such as 'user-{n % 10}'");
  command.add_option("--value", test.value, R"(template of their values, such as '{"id": {n}}')");
  command.add_option("--rate", test.rate,
                     "input records per topic, such as 50/s (default: 10/s; less for a slow program or a short file)");
  add_test_http_options(command, test);
  command
      .add_option("--results", test.results,
                  "where results go: topic:NAME, file:PATH, command:LINE, stub or output; may be repeated")
      ->allow_extra_args(false);
  command
      .add_option("--inputs", test.inputs, "where the inputs are, in the same form or as `requests` (default: the only input)")
      ->needs("--results");
  command.add_option("--id", test.id, "the field that identifies an input, such as json:id, key or regex:PATTERN")
      ->needs("--results");
  command.add_option("--result-id", test.result_id, "the field of a result that names its input (default: detected)")
      ->needs("--results");
  command.add_option("--forbid", test.forbidden_findings, "warnings that fail the test, such as commit_off_by_one")
      ->delimiter(',')
      ->allow_extra_args(false);
  command.add_option("--allow", test.allowed_findings, "errors that do not fail the test, such as crashed")
      ->delimiter(',')
      ->allow_extra_args(false);
  command.add_option("--promise", test.promises, "what the program guarantees for each input (default: at-least-once)")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember({"at-least-once", "at-most-once", "exactly-once", "ordered-per-key"}));
  command.add_option("--check", test.check,
                     "a shell line that runs at the end of each run, and fails it unless it exits with 0");
}

}  // namespace squall::tools
