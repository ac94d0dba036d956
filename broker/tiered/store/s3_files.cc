#include "broker/tiered/store/s3_files.h"

#include <fmt/format.h>

#include "broker/tiered/store/aws_credentials.h"
#include "broker/tiered/store/store_io.h"
#include "broker/tiered/store/store_settings.h"

namespace squall::broker {

StoreResult<std::string> read_s3_ca_file(runtime::World& world, const StoreSettings& settings, std::string_view url) {
  const std::string& path = settings.s3.ca_file;
  const bool uses_tls = url.starts_with("https:") || settings.s3.proxy.starts_with("https:");
  if (path.empty() || !uses_tls) return std::string{};
  const auto text = read_store_setting_file(world, path);
  if (text && text->contains("-----BEGIN ")) return *text;
  return std::unexpected(
      StoreError{.kind = StoreErrorKind::rejected,
                 .message = fmt::format("cannot use the CA file {}: {}; correct {}storage.s3.ca.file or AWS_CA_BUNDLE", path,
                                        text ? "it has no PEM certificate" : text.error(), settings.property_prefix)});
}

std::vector<std::string> check_s3_files(runtime::World& world, const StoreSettings& settings) {
  std::vector<std::string> problems;
  if (settings.backend != StoreBackend::s3) return problems;
  if (const auto problem = AwsCredentialsProvider{world, settings}.check()) problems.push_back(*problem);
  if (const auto read = read_s3_ca_file(world, settings, settings.s3.endpoint); !read) problems.push_back(read.error().message);
  if (settings.s3.part_bytes < s3_part_bytes_min) {
    problems.push_back(
        fmt::format("{}storage.s3.multipart.upload.part.size: most stores reject parts below {} bytes; the broker changes to "
                    "that size after the first rejected upload",
                    settings.property_prefix, s3_part_bytes_min));
  }
  return problems;
}

}  // namespace squall::broker
