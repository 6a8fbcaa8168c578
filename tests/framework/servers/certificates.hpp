#pragma once
// Generates TLS certificates and private keys for tests, and saves them as PEM files.
#include <openssl/ossl_typ.h>

#include <memory>
#include <string>

namespace redlease::inline v0 {

class TestCertificate {
 public:
  struct Options {
    std::string name;  // the subject's common name
    std::string san;   // the subject alternative name, such as "DNS:localhost" or "IP:127.0.0.1"; may be empty
    long valid_days{1};
    bool authority{false};
  };

  // Writes the files `stem`.crt and `stem`.key. The certificate is signed by `issuer`, or self-signed if that is null.
  TestCertificate(const std::string& stem, const Options& options, const TestCertificate* issuer = nullptr);

  void save_key_encrypted(const std::string& file, std::string password) const;

  const std::string cert_file;
  const std::string key_file;

 private:
  using Key = std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)>;

  static Key make_key();
  void add(const TestCertificate& issuer, int nid, const std::string& value);

  Key key_;
  std::unique_ptr<X509, void (*)(X509*)> cert_;
};

}  // namespace redlease::inline v0
