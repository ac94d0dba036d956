// Any bytes as a response of S3, a time, a credentials file and the value of each text setting of an object store.
#include <cstdlib>
#include <string>

#include "broker/tiered/store/aws_credentials.h"
#include "broker/tiered/store/s3_xml.h"
#include "broker/tiered/store/store_settings.h"
#include "tests/fuzz/target.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace broker = squall::broker;
  const std::string text{squall::as_text({data, size})};
  if (const auto root = broker::parse_s3_xml(text); root && root->name.empty()) std::abort();
  (void)broker::parse_s3_time(text);
  // These values go into HTTP headers.
  if (const auto credentials = broker::parse_aws_credentials(text, "default")) {
    if ((credentials->access_key_id + credentials->session_token).find_first_of("\r\n") != std::string::npos) std::abort();
  }
  for (const char* key : {"storage.s3.bucket.name", "storage.s3.endpoint.url", "storage.s3.region", "key.prefix"}) {
    const auto settings = broker::parse_store_settings({.properties = {{key, text}, {"storage.s3.bucket.name", "b"}}});
    if (!settings) continue;
    for (const std::string& part : {settings->s3.bucket, settings->s3.endpoint, settings->key_prefix}) {
      if (part.find_first_of("\r\n@?# ") != std::string::npos) std::abort();
    }
  }
  return 0;
}
