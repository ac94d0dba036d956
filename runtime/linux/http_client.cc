#include "runtime/linux/http_client.h"

#include <curl/curl.h>
#include <dlfcn.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>

#include "base/config_text.h"

namespace squall::runtime {
namespace {

struct CurlLibrary {
  CurlLibrary() {
    void* const library = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
    if (library == nullptr) return;
    is_loaded = true;
    const auto find = [&](auto& function, const char* name) {
      function = reinterpret_cast<std::remove_reference_t<decltype(function)>>(dlsym(library, name));
      is_loaded = is_loaded && function != nullptr;
    };
    decltype(&curl_global_init) global_init = nullptr;
    find(global_init, "curl_global_init");
    find(easy_init, "curl_easy_init");
    find(easy_setopt, "curl_easy_setopt");
    find(easy_getinfo, "curl_easy_getinfo");
    find(easy_cleanup, "curl_easy_cleanup");
    find(easy_strerror, "curl_easy_strerror");
    find(slist_append, "curl_slist_append");
    find(slist_free_all, "curl_slist_free_all");
    find(multi_init, "curl_multi_init");
    find(multi_add_handle, "curl_multi_add_handle");
    find(multi_perform, "curl_multi_perform");
    find(multi_info_read, "curl_multi_info_read");
    find(multi_remove_handle, "curl_multi_remove_handle");
    find(multi_cleanup, "curl_multi_cleanup");
    is_loaded = is_loaded && global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
  }

  bool is_loaded = false;
  decltype(&curl_easy_init) easy_init = nullptr;
  decltype(&curl_easy_setopt) easy_setopt = nullptr;
  decltype(&curl_easy_getinfo) easy_getinfo = nullptr;
  decltype(&curl_easy_cleanup) easy_cleanup = nullptr;
  decltype(&curl_easy_strerror) easy_strerror = nullptr;
  decltype(&curl_slist_append) slist_append = nullptr;
  decltype(&curl_slist_free_all) slist_free_all = nullptr;
  decltype(&curl_multi_init) multi_init = nullptr;
  decltype(&curl_multi_add_handle) multi_add_handle = nullptr;
  decltype(&curl_multi_perform) multi_perform = nullptr;
  decltype(&curl_multi_info_read) multi_info_read = nullptr;
  decltype(&curl_multi_remove_handle) multi_remove_handle = nullptr;
  decltype(&curl_multi_cleanup) multi_cleanup = nullptr;
};

const CurlLibrary& curl_library() {
  static const CurlLibrary library;
  return library;
}

// One thread at a time may use it.
class CurlTransfer {
 public:
  CurlTransfer(const CurlLibrary& curl, const HttpRequest& request)
      : curl_{curl}, request_{request}, easy_{curl.easy_init()}, multi_{curl.multi_init()} {
    is_ready_ = easy_ != nullptr && multi_ != nullptr;
    set(CURLOPT_URL, request.url.c_str());
    set(CURLOPT_PROTOCOLS_STR, "http,https");
    set(CURLOPT_PROXY, "");
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_QUICK_EXIT, 1L);  // cleanup must not wait for a name lookup
    set(CURLOPT_CONNECTTIMEOUT_MS, to_ms(request.connect_timeout));
    set(CURLOPT_TIMEOUT_MS, to_ms(request.timeout));
    set(CURLOPT_WRITEFUNCTION, &on_body);
    set(CURLOPT_WRITEDATA, this);
    set(CURLOPT_HEADERFUNCTION, &on_header);
    set(CURLOPT_HEADERDATA, this);
    set_method();
    set_trust();
    for (const auto& [name, value] : request.headers) {
      std::string line = name;
      line.append(": ").append(value);
      curl_slist* const longer =
          line.find_first_of("\r\n") == std::string::npos ? curl.slist_append(headers_, line.c_str()) : nullptr;
      is_ready_ = is_ready_ && longer != nullptr;
      if (longer != nullptr) headers_ = longer;
    }
    set(CURLOPT_HTTPHEADER, headers_);
    is_ready_ = is_ready_ && curl.multi_add_handle(multi_, easy_) == CURLM_OK;
  }

  ~CurlTransfer() {
    if (is_ready_) (void)curl_.multi_remove_handle(multi_, easy_);
    curl_.easy_cleanup(easy_);
    (void)curl_.multi_cleanup(multi_);
    curl_.slist_free_all(headers_);
  }
  CurlTransfer(const CurlTransfer&) = delete;
  CurlTransfer& operator=(const CurlTransfer&) = delete;
  CurlTransfer(CurlTransfer&&) = delete;
  CurlTransfer& operator=(CurlTransfer&&) = delete;

  // Does what is possible without waiting for the network. Returns the result once the transfer has ended.
  std::optional<std::expected<HttpResponse, std::string>> step() {
    int count = 0;
    if (!is_ready_ || curl_.multi_perform(multi_, &count) != CURLM_OK) return std::unexpected("libcurl rejected the request");
    const CURLMsg* const message = curl_.multi_info_read(multi_, &count);
    if (message == nullptr) return std::nullopt;
    if (received_bytes_ > request_.response_bytes_max) return std::unexpected("the response is too large");
    if (message->data.result != CURLE_OK) return std::unexpected(curl_.easy_strerror(message->data.result));
    long status = 0;
    (void)curl_.easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &status);
    response_.status = static_cast<std::int32_t>(status);
    return std::move(response_);
  }

 private:
  template <class Value>
  void set(CURLoption option, Value value) {
    is_ready_ = is_ready_ && curl_.easy_setopt(easy_, option, value) == CURLE_OK;
  }

  void set_method() {
    if (request_.method == "HEAD") set(CURLOPT_NOBODY, 1L);
    if (request_.method == "POST" || request_.method == "PUT" || !request_.body.empty()) {
      set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request_.body.size()));
      set(CURLOPT_POSTFIELDS, request_.body.data());
    }
    set(CURLOPT_CUSTOMREQUEST, request_.method.c_str());
  }

  void set_trust() {
    if (!request_.verify_host_name) set(CURLOPT_SSL_VERIFYHOST, 0L);
    if (request_.trusted_certificates.empty()) return;
    std::string pem = request_.trusted_certificates;
    curl_blob blob{.data = pem.data(), .len = pem.size(), .flags = CURL_BLOB_COPY};
    set(CURLOPT_CAINFO_BLOB, &blob);
    set(CURLOPT_CAINFO, static_cast<const char*>(nullptr));
    set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  }

  bool has_room_for(std::size_t bytes) {
    received_bytes_ += bytes;
    return received_bytes_ <= request_.response_bytes_max;
  }

  static std::size_t on_body(const char* data, std::size_t /*one*/, std::size_t bytes, void* context) {
    auto& transfer = *static_cast<CurlTransfer*>(context);
    if (!transfer.has_room_for(bytes)) return 0;
    transfer.response_.body.append(data, bytes);
    return bytes;
  }

  static std::size_t on_header(const char* data, std::size_t /*one*/, std::size_t bytes, void* context) {
    auto& transfer = *static_cast<CurlTransfer*>(context);
    if (!transfer.has_room_for(bytes)) return 0;
    const std::string_view line{data, bytes};
    const std::size_t colon = line.find(':');
    if (line.starts_with("HTTP/") || colon == std::string_view::npos) return bytes;
    std::string name{line.substr(0, colon)};
    for (char& letter : name) letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
    transfer.response_.headers.emplace_back(std::move(name), config_text::trim(line.substr(colon + 1)));
    return bytes;
  }

  const CurlLibrary& curl_;
  const HttpRequest& request_;
  CURL* easy_;
  CURLM* multi_;
  curl_slist* headers_ = nullptr;
  bool is_ready_ = false;
  std::size_t received_bytes_ = 0;
  HttpResponse response_;
};

}  // namespace

std::expected<HttpResponse, std::string> perform_http(World& world, Offload& pool, const HttpRequest& request) {
  constexpr Duration pause_max = std::chrono::milliseconds{10};
  if (!pool.run([] { return curl_library().is_loaded; })) {
    return std::unexpected("libcurl.so.4 cannot be loaded; install the package libcurl4");
  }
  CurlTransfer transfer{curl_library(), request};
  for (Duration pause = std::chrono::microseconds{500};; pause = std::min(pause * 2, pause_max)) {
    if (auto result = pool.run([&] { return transfer.step(); })) return *std::move(result);
    world.sleep_until(world.now() + pause);
  }
}

}  // namespace squall::runtime
