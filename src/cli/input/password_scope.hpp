#pragma once
// The command of `run` inherits the tool's passwords, and may call the tool for another server, which must not get
// them. So `run` notes in the variable REDLEASE_PASSWORD_SCOPE for which servers each of them is meant.
#include <string>
#include <string_view>
#include <vector>

namespace redlease::cli {

/// The servers for which the values of secret variables are meant. It begins with what the outer calls of `run` say.
class PasswordScope {
 public:
  static constexpr const char* variable = "REDLEASE_PASSWORD_SCOPE";

  PasswordScope();

  /// Whether this value of the variable `name` is meant only for other servers than those of `url`.
  bool excludes(std::string_view name, std::string_view value, const std::string& url) const;
  /// Notes that this value is meant for the servers of `url`, unless it is empty.
  void add(std::string_view name, std::string_view value, const std::string& url);
  /// Returns the value for REDLEASE_PASSWORD_SCOPE.
  std::string str() const;

 private:
  std::vector<std::string> entries_;  // each is "DIGEST=URL", with the URL in percent-encoding
};

}  // namespace redlease::cli
