#include "redlease/detail/resp/tls_loader.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <exception>
#include <vector>

#include "redlease/detail/base/tls_support.hpp"
#include "redlease/detail/io/future.hpp"
#include "redlease/detail/io/helper_pool.hpp"
#include "redlease/detail/os/fork.hpp"
#include "redlease/detail/resp/tls.hpp"
#ifndef REDLEASE_NO_TLS
#include "redlease/detail/resp/openssl_use.hpp"
#include "redlease/detail/resp/tls_context.hpp"
#endif

namespace redlease::inline v0::detail {

void set_up_tls(std::span<ServerConfig> servers, const TlsOptions& options) {
  std::vector<ServerConfig*> all;
  for (ServerConfig& server : servers) {
    all.push_back(&server);
    for (ServerConfig& sentinel : server.sentinels) all.push_back(&sentinel);
  }
  std::shared_ptr<TlsLoader> loader;
  if (std::ranges::count(all, ServerConfig::Kind::tls, &ServerConfig::kind) > 0) {
    loader = std::make_shared<TlsLoader>(options);
    loader->load();
  }
  for (ServerConfig* server : all) {
    server->tls = options;
    server->tls_loader = loader;
  }
}

#ifndef REDLEASE_NO_TLS

struct TlsLoader::Reload {
  explicit Reload(Deadline now) : begun(now) {}
  const Deadline begun;
  const std::uint64_t process{fork_generation()};
  Future<Unit> end;
};

std::shared_ptr<const TlsContext> TlsLoader::context() {
  const OpensslUse use;
  if (!use) return nullptr;
  const MutexLock lock(mutex_);
  return context_;
}

void TlsLoader::load() {
  auto loaded = load_tls_context(options_, context());
  const OpensslUse use;
  if (!use) return;
  const MutexLock lock(mutex_);
  reload_.reset();
  if (!loaded.has_value()) {
    failure_ = loaded.error().detail;
    return;
  }
  context_ = std::move(loaded).value();
  failure_.clear();
  has_warned_ = false;
}

// Returns the running reload of the TLS files, or starts one. Connections share a reload, so a file that hangs blocks
// only one thread. Returns null if OpenSSL cannot be used.
std::shared_ptr<TlsLoader::Reload> TlsLoader::join_or_start_reload(Deadline now) {
  std::shared_ptr<Reload> reload;
  {
    const OpensslUse use;
    if (!use) return nullptr;
    const MutexLock lock(mutex_);
    // A reload that was running during a fork has no thread in the child, and will never end there.
    if (reload_ && reload_->process == fork_generation()) return reload_;
    reload = std::make_shared<Reload>(now);
    reload_ = reload;
  }
  const auto job = [self = shared_from_this(), reload] {
    reload->end.fulfil([&]() noexcept {
      self->load();
      return Unit{};
    });
  };
  try {
    HelperPool::get().submit(job);
  } catch (const std::exception&) {
    // No helper thread could be started. Blocking the event loop is better than never noticing a new certificate.
    job();
  }
  return reload;
}

Task<Result<TlsChoice>> TlsLoader::choose(Loop& loop, const ServerConfig& server, const Cancellation& cancellation) {
  const Deadline now = loop.now();
  const std::shared_ptr<Reload> reload = join_or_start_reload(now);
  std::optional<Unit> end;
  if (reload) {
    Cancellation for_reload = cancellation;
    // If there is an older context to use, wait only briefly, so that a slow reload cannot make a renewal fail. The
    // reload goes on, and a later connection gets its result.
    if (context()) for_reload.deadline = deadline_after(reload->begun, time_left(cancellation.deadline, now) / 4);
    end = co_await reload->end.get(loop, for_reload);
  }
  const bool is_reloaded = end.has_value();
  co_return current_choice(server, cancellation, is_reloaded);
}

Result<TlsChoice> TlsLoader::current_choice(const ServerConfig& server, const Cancellation& cancellation,
                                            bool is_reloaded) {
  if (cancellation.stop.stop_requested()) {
    return tls_error(Errc::cancelled, server, "stopped while the TLS files were being loaded; nothing was sent");
  }
  const OpensslUse use;
  if (!use) return tls_error(Errc::tls_failed, server, OpensslUse::why_unusable());
  const MutexLock lock(mutex_);
  if (!context_ && !is_reloaded) {
    return tls_error(Errc::timed_out, server,
                     "this process was still loading its TLS files; nothing was sent. Is it short of CPU time, or is "
                     "their file system slow?");
  }
  if (!context_) return tls_error(Errc::tls_failed, server, fmt::format("{}; nothing was sent", failure_));

  if (!is_reloaded) return TlsChoice{context_, "Older TLS files were used, because loading them again takes long"};
  if (!accepted_) return TlsChoice{context_};
  if (!failure_.empty()) return TlsChoice{context_, fmt::format("Older TLS files were used, because {}", failure_)};
  if (context_->sources == accepted_->sources) return TlsChoice{context_};
  return TlsChoice{context_, "The TLS files have changed since the last connection. Is their rotation complete?"};
}

void TlsLoader::on_connected(const TlsChoice& choice) {
  const OpensslUse use;
  if (!use) return;
  const MutexLock lock(mutex_);
  accepted_ = choice.context;
}

std::optional<Error> TlsLoader::take_warning() {
  const OpensslUse use;
  if (!use) return std::nullopt;
  const MutexLock lock(mutex_);
  if (!context_ || failure_.empty() || has_warned_) return std::nullopt;
  has_warned_ = true;
  return Error{Errc::tls_failed,
               fmt::format("the TLS files cannot be loaded again, so new connections use those that were loaded "
                           "before: {}. Repair this before the old certificates expire",
                           failure_)};
}

#else

// In a build without TLS, parse_server refuses URLs that ask for it, so there is never anything to load.
void TlsLoader::load() {}

Task<Result<TlsChoice>> TlsLoader::choose(Loop&, const ServerConfig& server, const Cancellation&) {
  co_return tls_error(Errc::tls_failed, server, tls_missing);
}

void TlsLoader::on_connected(const TlsChoice&) {}

std::optional<Error> TlsLoader::take_warning() { return std::nullopt; }

#endif

}  // namespace redlease::inline v0::detail
