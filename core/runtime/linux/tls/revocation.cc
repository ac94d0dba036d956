#include "core/runtime/linux/tls/revocation.h"

#include <fmt/format.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <mutex>
#include <utility>

#include "core/base/assert.h"
#include "core/base/quote.h"
#include "core/base/text.h"
#include "core/runtime/deadline.h"
#include "core/runtime/http.h"
#include "core/runtime/job.h"
#include "core/runtime/linux/tls/certificate.h"
#include "core/runtime/mutex.h"

namespace squall::runtime {
namespace {

// The first two are Java's values.
constexpr Duration crl_cache_time = std::chrono::seconds{30};
constexpr std::time_t crl_clock_skew_seconds = 900;
constexpr Duration crl_retry_time = std::chrono::seconds{1};
constexpr Duration crl_fetch_timeout = std::chrono::seconds{8};
constexpr Duration crl_job_time = std::chrono::milliseconds{1};
constexpr std::size_t crl_bytes_max = std::size_t{32} << 20U;

void free_crl_stack(STACK_OF(X509_CRL) * lists) { sk_X509_CRL_free(lists); }

int allow_crl_clock_skew(int is_valid, X509_STORE_CTX* context) {
  const X509_CRL* const list = X509_STORE_CTX_get0_current_crl(context);
  if (is_valid == 1 || list == nullptr) return is_valid;
  std::time_t earliest = std::time(nullptr) - crl_clock_skew_seconds;
  std::time_t latest = earliest + (2 * crl_clock_skew_seconds);
  switch (X509_STORE_CTX_get_error(context)) {
    case X509_V_ERR_CRL_NOT_YET_VALID: return X509_cmp_time(X509_CRL_get0_lastUpdate(list), &latest) < 0 ? 1 : 0;
    case X509_V_ERR_CRL_HAS_EXPIRED: return X509_cmp_time(X509_CRL_get0_nextUpdate(list), &earliest) > 0 ? 1 : 0;
    default: return 0;
  }
}

// Returns X509_V_OK, X509_V_ERR_CERT_REVOKED, or why the status is unknown.
int revocation_status(X509& certificate, X509& issuer, const RevocationLists& lists) {
  const OpenSslPtr<X509_STORE, X509_STORE_free> store{X509_STORE_new()};
  const OpenSslPtr<STACK_OF(X509_CRL), free_crl_stack> stack{sk_X509_CRL_new_null()};
  const OpenSslPtr<X509_STORE_CTX, X509_STORE_CTX_free> context{X509_STORE_CTX_new()};
  bool is_ready = store && stack && context && X509_STORE_add_cert(store.get(), &issuer) == 1 &&
                  X509_STORE_CTX_init(context.get(), store.get(), &certificate, nullptr) == 1;
  for (const auto& list : lists) is_ready = is_ready && sk_X509_CRL_push(stack.get(), list.get()) > 0;
  if (!is_ready) return X509_V_ERR_OUT_OF_MEM;
  X509_STORE_CTX_set0_crls(context.get(), stack.get());
  X509_STORE_CTX_set_flags(context.get(), X509_V_FLAG_CRL_CHECK | X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_EXTENDED_CRL_SUPPORT |
                                              X509_V_FLAG_USE_DELTAS);
  X509_STORE_CTX_set_verify_cb(context.get(), allow_crl_clock_skew);
  const bool is_good = X509_verify_cert(context.get()) == 1;
  ERR_clear_error();
  if (is_good) return X509_V_OK;
  const int error = X509_STORE_CTX_get_error(context.get());
  return error == X509_V_OK ? X509_V_ERR_UNSPECIFIED : error;
}

std::vector<std::string> distribution_urls(const X509& certificate) {
  const OpenSslPtr<CRL_DIST_POINTS, CRL_DIST_POINTS_free> points{
      static_cast<CRL_DIST_POINTS*>(X509_get_ext_d2i(&certificate, NID_crl_distribution_points, nullptr, nullptr))};
  std::vector<std::string> urls;
  for (int index = 0; index < sk_DIST_POINT_num(points.get()); ++index) {
    const DIST_POINT_NAME* const point = sk_DIST_POINT_value(points.get(), index)->distpoint;
    if (point == nullptr || point->type != 0) continue;
    for (int at = 0; at < sk_GENERAL_NAME_num(point->name.fullname); ++at) {
      const GENERAL_NAME* const name = sk_GENERAL_NAME_value(point->name.fullname, at);
      if (name->type != GEN_URI) continue;
      const ASN1_STRING* const text = name->d.uniformResourceIdentifier;
      const std::string_view url =
          as_text(ByteView{ASN1_STRING_get0_data(text), static_cast<std::size_t>(ASN1_STRING_length(text))});
      if (url.starts_with("http://") || url.starts_with("https://")) urls.emplace_back(url);
    }
  }
  return urls;
}

std::expected<RevocationLists, std::string> download_revocation_lists(World& world, const std::string& url) {
  HttpRequest request;
  request.url = url;
  request.connect_timeout = crl_fetch_timeout;
  request.timeout = crl_fetch_timeout;
  request.response_bytes_max = crl_bytes_max;
  const auto response = world.http(request);
  if (!response) return std::unexpected{response.error()};
  if (response->status != 200) return std::unexpected{fmt::format("HTTP status {}", response->status)};
  return compute(world, crl_job_time, [&](JobCosts&) { return parse_revocation_lists(response->body); });
}

}  // namespace

std::expected<RevocationLists, std::string> parse_revocation_lists(std::string_view content) {
  constexpr std::string_view begin = "-----BEGIN X509 CRL-----";
  const bool is_pem = content.contains(begin);
  const OpenSslPtr<BIO, BIO_free> source{BIO_new_mem_buf(content.data(), static_cast<int>(content.size()))};
  const auto no_password = [](char*, int, int, void*) { return -1; };
  RevocationLists lists;
  while (lists.empty() || (is_pem ? content.contains(begin) : !content.empty())) {
    X509_CRL* const list =
        is_pem ? PEM_read_bio_X509_CRL(source.get(), nullptr, no_password, nullptr) : d2i_X509_CRL_bio(source.get(), nullptr);
    if (list == nullptr) return std::unexpected{"not a complete revocation list in PEM or DER: " + take_openssl_error()};
    lists.emplace_back(list, X509_CRL_free);
    // OpenSSL would sort at the first lookup, while other threads may read.
    sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(list));
    content.remove_prefix(content.size() - BIO_ctrl_pending(source.get()));
  }
  return lists;
}

struct RevocationChecker::Download {
  explicit Download(World& world) : fetching{world} {}
  Mutex fetching;
  Instant stale_at = Instant::min();
  std::expected<RevocationLists, std::string> lists;
};

RevocationChecker::RevocationChecker(World& world, RevocationLists from_file, const TlsSettings& settings)
    : world_{world},
      from_file_{std::move(from_file)},
      fetches_{settings.fetch_revocation_lists},
      leaf_only_{settings.revocation_leaf_only} {
  SQUALL_ASSERT(fetches_ || !from_file_.empty(), "a checker has a source of lists");
}

std::expected<RevocationLists, std::string> RevocationChecker::lists_at(const std::string& url) {
  std::erase_if(downloads_,
                [&](const auto& entry) { return entry.second.use_count() == 1 && has_passed(world_, entry.second->stale_at); });
  const std::shared_ptr<Download> download = downloads_.try_emplace(url, std::make_shared<Download>(world_)).first->second;
  const std::scoped_lock one_request{download->fetching};
  if (has_passed(world_, download->stale_at)) {
    download->lists = download_revocation_lists(world_, url);
    download->stale_at = deadline_in(world_, download->lists ? crl_cache_time : crl_retry_time);
  }
  return download->lists;
}

std::optional<TlsError> RevocationChecker::check_one(X509& certificate, X509& issuer) {
  bool is_good = false;
  bool is_revoked = false;
  std::string problem = "it names no HTTP distribution point; set ssl.crl.location";
  // Returns whether the lists give the certificate's status.
  const auto consult = [&](const RevocationLists& lists, std::string_view origin) {
    const int status = compute(world_, crl_job_time, [&](JobCosts&) { return revocation_status(certificate, issuer, lists); });
    is_good = is_good || status == X509_V_OK;
    is_revoked = is_revoked || status == X509_V_ERR_CERT_REVOKED;
    problem = fmt::format("{}: {}", printable(origin), X509_verify_cert_error_string(status));
    return status == X509_V_OK || is_revoked;
  };
  if (!from_file_.empty()) consult(from_file_, "ssl.crl.location");
  for (const std::string& url : fetches_ && !is_revoked ? distribution_urls(certificate) : std::vector<std::string>{}) {
    const auto lists = lists_at(url);
    if (!lists) problem = fmt::format("{}: {}", printable(url), lists.error());
    if (lists && consult(*lists, url)) break;
  }
  if (is_good && !is_revoked) return std::nullopt;
  const std::string subject = java_name_of(*X509_get_subject_name(&certificate));
  if (is_revoked)
    return TlsError{TlsFailure::revoked,
                    fmt::format("the certificate '{}' is on a revocation list: {}", quote(subject), problem)};
  return TlsError{TlsFailure::untrusted,
                  fmt::format("the revocation status of the certificate '{}' is unknown: {}", quote(subject), problem)};
}

std::optional<TlsError> RevocationChecker::check(const std::vector<X509*>& chain) {
  SQUALL_ASSERT(!chain.empty(), "a verified certificate has a chain");
  // From the anchor down, so that the URLs of a revoked authority's certificates are never fetched.
  for (std::size_t issuer = chain.size() - 1; issuer > 0; --issuer) {
    if (leaf_only_ && issuer > 1) continue;
    if (auto error = check_one(*chain[issuer - 1], *chain[issuer])) return error;
  }
  return std::nullopt;
}

}  // namespace squall::runtime
