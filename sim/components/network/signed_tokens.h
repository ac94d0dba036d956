// Public test keys, each with a token of user "a" that it verifies. Signing during a run would be slow and not deterministic.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace squall::components::network_search {

struct SignedToken {
  std::string_view key;
  std::string_view token;
};

inline constexpr std::int64_t signed_tokens_expire_ms = 2'500'000'000'000;
// EdDSA, ES256 without a key id, and PS256.
inline constexpr auto signed_tokens = std::to_array<SignedToken>({
    {R"({"crv":"Ed25519","x":"jhy_Nwsg0qLU-g7Z6gQ0X9_6KsWDD4n8JKM4ccB0iCs","kty":"OKP","kid":"ed25519"})",
     "eyJhbGciOiJFZERTQSIsImtpZCI6ImVkMjU1MTkifQ.eyJzdWIiOiJhIiwiaWF0IjoxLCJleHAiOjI1MDAwMDAwMDB9.ZRRciPBQ6jdg-qRUE9"
     "xBiadp6h0Sd0t05J3G32LK9UyK8IL7PziTl6rwars5s_gGt7cCs3rwf5KtxsICg54EBA"},
    {R"({"kty":"EC","x":"3w51l6SSQwZYPv8i3DD2p-8TYHmGt8ACmQYLenNtrJY","y":"I3vAHabxlGhuEZGB8LIlwTpqSdi1R0U4e7QJ5I4-nkQ)"
     R"(","crv":"P-256"})",
     "eyJhbGciOiJFUzI1NiJ9.eyJzdWIiOiJhIiwiaWF0IjoxLCJleHAiOjI1MDAwMDAwMDB9.Qow68dsOsJGIrQXVNdUVnlDlrNUJ66mg-DfuvMaj"
     "k9wSL9vmoLUP5Tuf0mGLqjGTNzM_KFfw0yfWRzufOkkDvA"},
    {R"({"kty":"RSA","n":"3NVwNby2apIC--xnbcgU92w5Zvw_btVPuP1tTfaEneKdtmNkavSNeKY4HjlxqI2cUMlJ_76je3jcsc1nW57Ortd1oVX-)"
     "Fy0Zc_Kf3WViiIPSnrhe56wq_tsNZNDQ2bPx2FIETljaFotEfGDsIuVIB-PPd_1ixVBGRJf_uPfAMuXCp2fLC02hZsWfz7aBWbOPdHp5o2Lhah"
     "QGV7_-HPDBGZoBJ03P7-MetT93tSwiYapPzIFPpwGIRVx_abzix_Wew_aYLQQSNkGwtiCd6tNqbU6mYKp78Q47-kyjdHHoxCPUQ2Orvg_JQ8K-"
     R"(zntu9zU8UVvxHMQ-anFGYb6_Evnfow","e":"AQAB","kid":"rsa"})",
     "eyJhbGciOiJQUzI1NiIsImtpZCI6InJzYSJ9.eyJzdWIiOiJhIiwiaWF0IjoxLCJleHAiOjI1MDAwMDAwMDB9.WQEx-Bwy9_d4n_uNVYATnSRT"
     "bIoFwdYwiIiiENRn2VdYb_m0LbdQDbMigfAy5CtXMPODCBjeDXnIgV6ds9KVG5qly4HB4B5krqLp31-lb5BbdKAOuQ5cMaRf2v15UAncQ0_Yld"
     "3t8toXe6_Qi7jJAFSSl_zXO3vkPh56R2hMGOs4ZqA2zoI5LFj6eXEbvzsu3XK3kdEaSVdR7pPTbQBshyE77kMpaX62ORUfsC8FBKVpG2-aBaqg"
     "XFftGTf6DxJLnvfPw1iquhvZf4v9YmL1Q8QD31ysYHByNkDQqXeyPT666Su-zq9alA8DPg48qQWMscdEIe3vv1S_4OIXAdBOow"},
});

}  // namespace squall::components::network_search
