#include "core/runtime/linux/http_client.h"

#include <curl/curl.h>
#include <dlfcn.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/x509.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <fstream>
#include <optional>
#include <sstream>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>

#include "core/base/config_text.h"
#include "core/runtime/deadline.h"
#include "core/runtime/linux/tls/trust_roots.h"

namespace squall::runtime {
namespace {

constexpr long transfer_buffer_bytes = 256L << 10;
// A fast server never lets a send block. Without pauses an upload would keep its core for milliseconds, while the logic thread
// waits for that core. A lower priority would avoid that too, but would starve uploads on a busy machine.
constexpr long upload_step_bytes = 64L << 10;
constexpr Duration upload_send_pause = std::chrono::microseconds{20};
constexpr long idle_connections_max = 32;
constexpr const char* curl_is_missing = "libcurl.so.4 cannot be loaded; install the package libcurl4, version 7.68 or later";
constexpr const char* curl_cannot_start = "libcurl cannot start; check the limit of open files (ulimit -n)";
constexpr const char* curl_rejected_request = "libcurl rejected the request";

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
    find(multi_setopt, "curl_multi_setopt");
    find(multi_poll, "curl_multi_poll");
    find(multi_wakeup, "curl_multi_wakeup");
    find(multi_perform, "curl_multi_perform");
    find(multi_info_read, "curl_multi_info_read");
    find(multi_remove_handle, "curl_multi_remove_handle");
    find(multi_cleanup, "curl_multi_cleanup");
    is_loaded = is_loaded && global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
  }

  bool is_loaded = false;
  TrustRoots roots = find_trust_roots();
  decltype(&curl_easy_init) easy_init = nullptr;
  decltype(&curl_easy_setopt) easy_setopt = nullptr;
  decltype(&curl_easy_getinfo) easy_getinfo = nullptr;
  decltype(&curl_easy_cleanup) easy_cleanup = nullptr;
  decltype(&curl_easy_strerror) easy_strerror = nullptr;
  decltype(&curl_slist_append) slist_append = nullptr;
  decltype(&curl_slist_free_all) slist_free_all = nullptr;
  decltype(&curl_multi_init) multi_init = nullptr;
  decltype(&curl_multi_add_handle) multi_add_handle = nullptr;
  decltype(&curl_multi_setopt) multi_setopt = nullptr;
  decltype(&curl_multi_poll) multi_poll = nullptr;
  decltype(&curl_multi_wakeup) multi_wakeup = nullptr;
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
  CurlTransfer(const CurlLibrary& curl, CURLM* multi, const HttpRequest& request, Instant now)
      : curl_{curl},
        request_{request},
        easy_{curl.easy_init()},
        multi_{multi},
        is_ready_{easy_ != nullptr},
        started_at_{now},
        advanced_at_{now} {
    set(CURLOPT_URL, request.url.c_str());
    set_route();
    set(CURLOPT_USERAGENT, request.user_agent);  // web application firewalls reject a request without one
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));  // parallel transfers get a connection each
    set(CURLOPT_TCP_KEEPALIVE, 1L);
    if (request.response_buffer.size() > transfer_buffer_bytes) set(CURLOPT_BUFFERSIZE, transfer_buffer_bytes);
    set(CURLOPT_UPLOAD_BUFFERSIZE, upload_step_bytes);
    (void)try_set(CURLOPT_QUICK_EXIT, 1L);  // from libcurl 7.87, cleanup does not wait for a name lookup
    set(CURLOPT_CONNECTTIMEOUT_MS, to_ms(request.connect_timeout));
    if (request.timeout != Duration::max()) set(CURLOPT_TIMEOUT_MS, to_ms(request.timeout));
    set(CURLOPT_SOCKOPTFUNCTION, &on_socket);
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
    if (easy_ != nullptr) (void)curl_.multi_remove_handle(multi_, easy_);
    curl_.easy_cleanup(easy_);
    curl_.slist_free_all(headers_);
    if (trust_file_ >= 0) ::close(trust_file_);
  }
  CurlTransfer(const CurlTransfer&) = delete;
  CurlTransfer& operator=(const CurlTransfer&) = delete;
  CurlTransfer(CurlTransfer&&) = delete;
  CurlTransfer& operator=(CurlTransfer&&) = delete;

  [[nodiscard]] bool is_ready() const { return is_ready_; }
  [[nodiscard]] const CURL* handle() const { return easy_; }

  // Returns when the transfer counts as stalled unless it advances. libcurl's own check has a resolution of seconds, and takes
  // a response of less than one byte per second for a stall.
  Instant update_stall_deadline(Instant now) {
    curl_off_t sent = 0;
    (void)curl_.easy_getinfo(easy_, CURLINFO_SIZE_UPLOAD_T, &sent);
    if (std::exchange(seen_sent_bytes_, sent) != sent) {
      advanced_at_ = now;
      // Buffers on the way hide the progress of the last bytes. The slower the link, the longer they need.
      if (std::cmp_equal(sent, request_.body.size())) advanced_at_ += now - started_at_;
    }
    if (std::exchange(seen_received_bytes_, received_bytes_) != received_bytes_) advanced_at_ = now;
    return request_.stall_timeout == Duration::max() ? end_of_time : later(advanced_at_, request_.stall_timeout);
  }

  std::expected<HttpResponse, std::string> take_result(CURLcode code) {
    if (received_bytes_ > request_.response_bytes_max) return std::unexpected("the response is too large");
    if (code != CURLE_OK) return std::unexpected(describe(code));
    response_.status = status();
    return std::move(response_);
  }

  HttpOutcome take_outcome(CURLcode code) {
    auto result = take_result(code);
    if (result) return {.failure = HttpOutcome::Failure::none, .response = *std::move(result), .headers_at = headers_at_};
    HttpOutcome outcome{.failure = classify(code), .reason = result.error(), .response = {.status = status()}};
    if (outcome.failure == HttpOutcome::Failure::untrusted)
      outcome.reason = X509_verify_cert_error_string(number(CURLINFO_SSL_VERIFYRESULT));
    return outcome;
  }

  void set_blocking_options(std::string& chain, std::string& key, bool accepts_gzip) {
    if (accepts_gzip) set(CURLOPT_ACCEPT_ENCODING, "gzip");
    set(CURLOPT_PATH_AS_IS, 1L);
    // Only the request's own authorities may be intermediates without their root.
    if (request_.trusted_certificates.empty()) set(CURLOPT_SSL_OPTIONS, long{CURLSSLOPT_NO_PARTIALCHAIN});
    if (chain.empty()) return;
    curl_blob chain_blob{.data = chain.data(), .len = chain.size(), .flags = CURL_BLOB_COPY};
    curl_blob key_blob{.data = key.data(), .len = key.size(), .flags = CURL_BLOB_COPY};
    set(CURLOPT_SSLCERT_BLOB, &chain_blob);
    set(CURLOPT_SSLKEY_BLOB, &key_blob);
    set(CURLOPT_KEYPASSWD, "");  // otherwise OpenSSL prompts
  }

 private:
  template <class Value>
  [[nodiscard]] bool try_set(CURLoption option, Value value) {
    return is_ready_ && curl_.easy_setopt(easy_, option, value) == CURLE_OK;
  }

  template <class Value>
  void set(CURLoption option, Value value) {
    is_ready_ = try_set(option, value);
  }

  void set_method() {
    if (request_.method == "HEAD") set(CURLOPT_NOBODY, 1L);
    if (request_.method == "POST" || request_.method == "PUT" || !request_.body.empty()) {
      set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request_.body.size()));
      set(CURLOPT_POSTFIELDS, request_.body.data());
    }
    set(CURLOPT_CUSTOMREQUEST, request_.method.c_str());
  }

  void set_route() {
    // CURLOPT_PROTOCOLS and CURLOPT_REDIR_PROTOCOLS are deprecated, but their successors need libcurl 7.85.
    constexpr auto protocol_mask = static_cast<CURLoption>(181);
    constexpr auto redirect_protocol_mask = static_cast<CURLoption>(182);
    constexpr long both = CURLPROTO_HTTP | CURLPROTO_HTTPS;
    if (!try_set(CURLOPT_PROTOCOLS_STR, "http,https")) set(protocol_mask, both);
    set(CURLOPT_PROXY, request_.proxy.c_str());
    set(CURLOPT_NOPROXY, "");
    set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    if (!request_.follows_redirects) return;
    set(CURLOPT_FOLLOWLOCATION, 1L);
    set(CURLOPT_MAXREDIRS, 20L);
    if (request_.url.starts_with("https:") && !try_set(CURLOPT_REDIR_PROTOCOLS_STR, "https")) {
      set(redirect_protocol_mask, long{CURLPROTO_HTTPS});
    }
  }

  // A proxy may have a certificate of the request's authorities or of the system's. The blob replaces the system's file.
  void add_proxy_trust() {
    static const std::string system = (std::ostringstream{} << std::ifstream{curl_.roots.file}.rdbuf()).str();
    std::string pem = request_.trusted_certificates + "\n" + system;
    curl_blob blob{.data = pem.data(), .len = pem.size(), .flags = CURL_BLOB_COPY};
    (void)try_set(CURLOPT_PROXY_CAINFO_BLOB, &blob);
  }

  void set_trust() {
    const auto path = [](const std::string& text) { return text.empty() ? nullptr : text.c_str(); };
    const bool uses_system = request_.trusted_certificates.empty();
    if (!request_.verify_host_name) set(CURLOPT_SSL_VERIFYHOST, 0L);
    (void)try_set(CURLOPT_PROXY_CAINFO, path(curl_.roots.file));
    (void)try_set(CURLOPT_PROXY_CAPATH, path(curl_.roots.directory));
    set(CURLOPT_CAINFO, uses_system ? path(curl_.roots.file) : nullptr);
    (void)try_set(CURLOPT_CAPATH, uses_system ? path(curl_.roots.directory) : nullptr);  // not every TLS backend has one
    if (uses_system) return;
    if (request_.proxy.starts_with("https:")) add_proxy_trust();
    std::string pem = request_.trusted_certificates;
    curl_blob blob{.data = pem.data(), .len = pem.size(), .flags = CURL_BLOB_COPY};
    if (try_set(CURLOPT_CAINFO_BLOB, &blob)) return;
    // Before 7.77, libcurl reads only files. It matches connections by the path, which may later name other certificates.
    trust_file_ = memfd_create("certificates", MFD_CLOEXEC);
    is_ready_ = is_ready_ && trust_file_ >= 0 && std::cmp_equal(::write(trust_file_, pem.data(), pem.size()), pem.size());
    set(CURLOPT_CAINFO, ("/proc/self/fd/" + std::to_string(trust_file_)).c_str());
    set(CURLOPT_FORBID_REUSE, 1L);
  }

  [[nodiscard]] std::string describe(CURLcode code) const {
    const long tunnel_status = number(CURLINFO_HTTP_CONNECTCODE);
    if (tunnel_status >= 300) return "the proxy returned HTTP status " + std::to_string(tunnel_status);
    if (code == CURLE_UNSUPPORTED_PROTOCOL && status() / 100 == 3) return "the server redirects to a URL without HTTPS";
    return std::string{curl_.easy_strerror(code)} + (request_.proxy.empty() ? "" : " (through a proxy)");
  }

  [[nodiscard]] HttpOutcome::Failure classify(CURLcode code) const {
    using Failure = HttpOutcome::Failure;
    if (received_bytes_ > request_.response_bytes_max) return Failure::too_large;
    switch (code) {
      case CURLE_URL_MALFORMAT:
      case CURLE_COULDNT_RESOLVE_HOST:
      case CURLE_COULDNT_CONNECT: return Failure::connect;
      case CURLE_OPERATION_TIMEDOUT: return number(CURLINFO_REQUEST_SIZE) == 0 ? Failure::connect_timeout : Failure::timeout;
      case CURLE_SSL_CONNECT_ERROR: return Failure::handshake;
      case CURLE_SSL_CACERT_BADFILE: return Failure::bad_authorities;
      case CURLE_BAD_FUNCTION_ARGUMENT:  // a bad key, in newer versions
      case CURLE_SSL_CERTPROBLEM: return Failure::bad_certificate;
      case CURLE_PEER_FAILED_VERIFICATION:
        return number(CURLINFO_SSL_VERIFYRESULT) > X509_V_ERR_UNSPECIFIED ? Failure::untrusted : Failure::wrong_host;
      default: return Failure::broken;
    }
  }

  [[nodiscard]] long number(CURLINFO name) const {
    long value = 0;
    (void)curl_.easy_getinfo(easy_, name, &value);
    return value;
  }

  [[nodiscard]] std::int32_t status() const { return static_cast<std::int32_t>(number(CURLINFO_RESPONSE_CODE)); }

  void append_body(const char* data, std::size_t bytes) {
    const MutableBytes buffer = request_.response_buffer;
    std::size_t& placed = response_.body_bytes_in_place;
    if (bytes > 0 && response_.body.empty() && bytes <= buffer.size() - placed && status() / 100 == 2) {
      std::memcpy(buffer.data() + placed, data, bytes);
      placed += bytes;
      return;
    }
    if (placed > 0) response_.body = as_text(buffer.first(std::exchange(placed, 0)));
    response_.body.append(data, bytes);
  }

  bool has_room_for(std::size_t bytes) {
    received_bytes_ += bytes;
    return received_bytes_ <= request_.response_bytes_max;
  }

  // Otherwise the kernel accepts megabytes at once, and a slow link shows no progress until it has sent them.
  static int on_socket(void* /*context*/, curl_socket_t fd, curlsocktype /*purpose*/) {
    constexpr int unsent_bytes_max = 128 << 10;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_bytes_max, sizeof unsent_bytes_max);
    return CURL_SOCKOPT_OK;
  }

  static std::size_t on_body(const char* data, std::size_t /*one*/, std::size_t bytes, void* context) {
    auto& transfer = *static_cast<CurlTransfer*>(context);
    if (!transfer.has_room_for(bytes)) return 0;
    transfer.append_body(data, bytes);
    return bytes;
  }

  static std::size_t on_header(const char* data, std::size_t /*one*/, std::size_t bytes, void* context) {
    auto& transfer = *static_cast<CurlTransfer*>(context);
    if (!transfer.has_room_for(bytes)) return 0;
    const std::string_view line{data, bytes};
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos) transfer.headers_at_ = Clock::wall_now();  // an empty line ends them
    if (line.starts_with("HTTP/")) transfer.response_.headers.clear();              // those of a redirect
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
  int trust_file_ = -1;
  bool is_ready_;
  std::size_t received_bytes_ = 0;
  HttpResponse response_;
  WallTime headers_at_{};
  Instant started_at_;
  Instant advanced_at_;
  curl_off_t seen_sent_bytes_ = 0;
  std::size_t seen_received_bytes_ = 0;
};

}  // namespace

// On the stack of the calling fiber. The HTTP thread may use it until it delivers `task`.
struct HttpClient::Call {
  const HttpRequest& request;
  PoolTask task{};
  std::atomic<bool> is_cancelled = false;
  std::expected<HttpResponse, std::string> result = std::unexpected(curl_rejected_request);
  std::optional<CurlTransfer> transfer{};
};

HttpClient::~HttpClient() {
  if (thread_.joinable()) {
    {
      const std::lock_guard guard{lock_};
      is_stopping_ = true;
    }
    (void)curl_library().multi_wakeup(multi_);
    thread_.join();
  }
  if (multi_ != nullptr) (void)curl_library().multi_cleanup(multi_);
}

std::expected<void, std::string> load_http_library() {
  if (!curl_library().is_loaded) return std::unexpected(curl_is_missing);
  return {};
}

std::expected<void, std::string> HttpClient::start_thread() {
  if (!core_.offload.run([] { return curl_library().is_loaded; })) {
    return std::unexpected(curl_is_missing);
  }
  if (thread_.joinable()) return {};  // another fiber was faster
  if (multi_ == nullptr) multi_ = curl_library().multi_init();
  if (multi_ == nullptr) return std::unexpected(curl_cannot_start);
  (void)curl_library().multi_setopt(multi_, CURLMOPT_MAXCONNECTS, idle_connections_max);
  // Signals are for the main thread.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  try {
    thread_ = std::thread{[this] { run_transfers(); }};
  } catch (const std::system_error&) {  // reported below
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  if (!thread_.joinable()) return std::unexpected("cannot start a thread; check ulimit -u and the cgroup's pids.max");
  return {};
}

std::expected<HttpResponse, std::string> HttpClient::perform(const HttpRequest& request) {
  if (!thread_.joinable()) {
    if (auto started = start_thread(); !started) return std::unexpected(std::move(started.error()));
  }
  const DescriptorBudget::Claim socket{core_.descriptors};
  Call call{.request = request};
  call.task.waiter = core_.scheduler.current();
  {
    const std::lock_guard guard{lock_};
    submitted_.push_back(&call);
  }
  (void)curl_library().multi_wakeup(multi_);
  while (!call.task.done) {
    try {
      core_.scheduler.park();
    } catch (const FiberCancelled&) {
      call.is_cancelled = true;
      (void)curl_library().multi_wakeup(multi_);
    }
  }
  if (call.is_cancelled) throw FiberCancelled{};
  return std::move(call.result);
}

void HttpClient::run_transfers() {
  constexpr Duration poll_max = std::chrono::minutes{1};  // libcurl shortens it to its next timeout
  pthread_setname_np(pthread_self(), "sq-http");
  const CurlLibrary& curl = curl_library();
  std::vector<Call*> active;
  const auto finish = [&](Call* call) {
    call->transfer.reset();
    std::erase(active, call);
    core_.threads.mailbox().deliver(call->task);
  };
  while (true) {
    {
      const std::lock_guard guard{lock_};
      if (is_stopping_) return;  // no fiber is left, so no call is active
      active.insert(active.end(), submitted_.begin(), submitted_.end());
      submitted_.clear();
    }
    const Instant now = core_.clock.now();
    for (Call* call : std::vector{active}) {
      if (!call->transfer) call->transfer.emplace(curl, multi_, call->request, now);
      if (call->is_cancelled || !call->transfer->is_ready()) finish(call);
    }
    int count = 0;
    if (curl.multi_perform(multi_, &count) != CURLM_OK) {
      while (!active.empty()) finish(active.back());
    }
    while (const CURLMsg* const message = curl.multi_info_read(multi_, &count)) {
      Call* const call = *std::ranges::find(active, message->easy_handle, [](Call* one) { return one->transfer->handle(); });
      call->result = call->transfer->take_result(message->data.result);
      finish(call);
    }
    Instant wake_at = now + poll_max;
    for (Call* call : std::vector{active}) {
      const Instant stalls_at = call->transfer ? call->transfer->update_stall_deadline(core_.clock.now()) : end_of_time;
      wake_at = std::min(wake_at, std::max(stalls_at, now));
      if (stalls_at > now) continue;
      call->result = std::unexpected("Timeout was reached: the transfer stalled for " +
                                     std::to_string(to_ms(call->request.stall_timeout)) + " ms");
      finish(call);
    }
    const auto is_upload = [](const Call* call) { return call->request.body.size() > upload_step_bytes; };
    if (!active.empty() && std::ranges::all_of(active, is_upload)) std::this_thread::sleep_for(upload_send_pause);
    (void)curl.multi_poll(multi_, nullptr, 0, static_cast<int>(to_ms(wake_at - now)) + 1, nullptr);
  }
}

HttpOutcome BlockingHttpClient::perform(const HttpRequest& request, const std::stop_token& stop) {
  constexpr int stop_check_ms = 100;
  const CurlLibrary& curl = curl_library();
  if (!curl.is_loaded) return {.reason = curl_is_missing};
  if (multi_ == nullptr) multi_.reset(curl.multi_init(), curl.multi_cleanup);
  if (multi_ == nullptr) return {.reason = curl_cannot_start};
  // Some servers name a character set as their Content-Encoding. libcurl ignores that header only if it has not asked for gzip.
  for (const bool accepts_gzip : {true, false}) {
    CurlTransfer transfer{curl, multi_.get(), request, {}};
    transfer.set_blocking_options(chain_, key_, accepts_gzip);
    int count = 0;
    const CURLMsg* done = nullptr;
    while (transfer.is_ready() && curl.multi_perform(multi_.get(), &count) == CURLM_OK) {
      done = curl.multi_info_read(multi_.get(), &count);
      if (done != nullptr) break;
      if (stop.stop_requested()) return {.reason = "the request was cancelled"};
      (void)curl.multi_poll(multi_.get(), nullptr, 0, stop_check_ms, nullptr);
    }
    if (done == nullptr) break;
    const bool retries = accepts_gzip && request.method == "GET" && done->data.result == CURLE_BAD_CONTENT_ENCODING;
    if (!retries) return transfer.take_outcome(done->data.result);
  }
  return {.reason = curl_rejected_request};
}

}  // namespace squall::runtime
