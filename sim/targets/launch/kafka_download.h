// Downloads Apache Kafka with the user's Maven, which knows their mirrors and credentials, and keeps it in their cache.
#pragma once

#include <expected>
#include <filesystem>
#include <string>
#include <string_view>

namespace squall::scenarios {

// Whether the text is three numbers, such as "4.4.0".
[[nodiscard]] bool is_kafka_version(std::string_view text);

// The name of the jar that has LocalTieredStorage, the plug-in of Kafka's own tests.
[[nodiscard]] std::string storage_plugin_jar(const std::string& version);

// Both block until the download has ended. The error names the problem and the remedy.
// Returns the directory of the release's jars.
[[nodiscard]] std::expected<std::string, std::string> download_kafka(const std::string& version);
// Returns the bytes of `storage_plugin_jar`.
[[nodiscard]] std::expected<std::string, std::string> download_storage_plugin(const std::string& version);

// Squall's directory in XDG_CACHE_HOME or ~/.cache. Empty if the user has neither.
[[nodiscard]] std::filesystem::path user_cache_directory();

}  // namespace squall::scenarios
