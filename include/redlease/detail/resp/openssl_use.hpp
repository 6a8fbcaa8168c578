#pragma once
// Makes the library's calls into OpenSSL safe against exit() and fork(). All TLS code uses it, on whichever thread it
// runs.
#include <string_view>

namespace redlease::inline v0::detail {

// Every call into OpenSSL must be made while the thread holds an OpensslUse. That protects the call from two events:
//
// - exit() can make OpenSSL free its state while our threads still run.
// - fork() copies OpenSSL's locks as they are. If another thread holds one, it stays locked in the child for ever.
//
// exit() and fork() both wait until no thread holds an OpensslUse. A thread may hold several, but a task must not keep
// one across a co_await.
class OpensslUse {
 public:
  OpensslUse() noexcept;
  OpensslUse(const OpensslUse&) = delete;
  OpensslUse& operator=(const OpensslUse&) = delete;
  ~OpensslUse();

  // If this is false, a call into OpenSSL could crash or hang.
  explicit operator bool() const noexcept { return usable_; }
  // Says why OpenSSL cannot be used, for an error message.
  static std::string_view why_unusable() noexcept;

 private:
  bool usable_{false};
};

}  // namespace redlease::inline v0::detail
