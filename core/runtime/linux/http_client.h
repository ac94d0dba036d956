// `World::http` with libcurl. The library is loaded at the first request, because it and its dependencies would slow down every
// start of both programs.
//
// One thread, `sq-http`, runs all transfers at once without blocking, and keeps their connections for reuse. A slow server
// therefore delays neither the logic thread nor any other request.
#pragma once

#include <expected>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "core/runtime/http.h"
#include "core/runtime/linux/core.h"

namespace squall::runtime {

class HttpClient {
 public:
  explicit HttpClient(Core& core) : core_{core} {}
  ~HttpClient();  // no request may be in flight
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;

  // May wait. Cancelling the fiber aborts the transfer.
  [[nodiscard]] std::expected<HttpResponse, std::string> perform(const HttpRequest& request);

 private:
  struct Call;

  std::expected<void, std::string> start_thread();
  void run_transfers();

  Core& core_;
  void* multi_ = nullptr;  // CURLM; while the thread runs, others may only wake it
  std::thread thread_;
  std::mutex lock_;  // guards what follows
  std::vector<Call*> submitted_;
  bool is_stopping_ = false;
};

}  // namespace squall::runtime
