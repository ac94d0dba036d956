// The local files that the S3 settings name.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/tiered/store/object_store.h"

namespace squall::broker {

// May wait. Returns the PEM text, which is empty if `url` uses no CA file.
[[nodiscard]] StoreResult<std::string> read_s3_ca_file(runtime::World& world, const StoreSettings& settings,
                                                       std::string_view url);

// May wait. Returns the problems with the credentials, the CA file and the part size. Sends no request.
[[nodiscard]] std::vector<std::string> check_s3_files(runtime::World& world, const StoreSettings& settings);

}  // namespace squall::broker
