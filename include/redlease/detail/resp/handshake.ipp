#include "redlease/detail/resp/handshake.hpp"

#include <string_view>
#include <utility>

#include <fmt/format.h>
#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/stray_characters.hpp"
#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {

namespace {

// An empty password without a user is no login. A URL gets one when it is built from a variable that is not set.
bool has_login(const ServerConfig& to) noexcept { return !to.user.empty() || (to.password && !to.password->empty()); }

std::string_view tls_hint(const ServerConfig& to) noexcept {
  return to.may_lack_tls() ? " If it speaks TLS on this port, the URL must begin with rediss://" : "";
}

// Advice for a connection that was closed before any reply came.
std::string hint(const ServerConfig& to) {
  if (to.kind == ServerConfig::Kind::tcp) return fmt::format(". If it is a proxy, is its server up?{}", tls_hint(to));
  if (to.kind == ServerConfig::Kind::unix_socket || !to.tls.cert_file.empty()) return "";
  return ". If it wants a client certificate, TlsOptions::cert_file and TlsOptions::key_file give one";
}

// Advice for a refused login. It must not repeat the URL's user, which may be a password that lacks its colon.
std::string login_advice(const ServerConfig& to) {
  if (!to.credential_cache && !to.password) {
    return "The URL has a user but no password. A password needs a colon before it, as in ':PASSWORD@host' or "
           "'USER:PASSWORD@host'";
  }
  std::string advice = "Check user, password and the user's ACL";
  if (const auto stray = stray_characters_in(to.password.value_or("")))
    advice += fmt::format(". The password {}", *stray);
  if (!to.user.empty() && to.user != "default")
    advice += ". A server that has only a password needs no user name, so leave that out, as in ':PASSWORD@host'";
  return advice;
}

// Returns a warning if the reply to INFO shows that the server may evict keys. A missing maxmemory counts as a risk,
// because some managed servers have a limit but do not report it.
std::optional<Error> eviction_risk_in(std::string_view info, const ServerConfig& to) {
  const std::string_view policy = info_field(info, "maxmemory_policy");
  if (policy.empty() || policy == "noeviction" || info_field(info, "maxmemory") == "0") return std::nullopt;
  return Error{
      Errc::unsupported,
      fmt::format("{} has maxmemory-policy {}: when its memory is full, it may evict a lease that is held, and "
                  "grant it to a second client, unless BLESS of Redis 8.12 protects that lease. It may also evict the "
                  "record of a write or a job, which can then run twice. Run redlease doctor for the remedy",
                  to.display, in_quotes(policy))};
}

}  // namespace

Handshake::Handshake(const ServerConfig& endpoint, bool minimal, Pace pace) : to_(endpoint), pace_(pace) {
  // A PING shows that the server answers at all. A minimal handshake may have no other command to show that. A
  // one-by-one handshake looks for the command on which the server closes the connection, so it must first rule out a
  // server that closes on every command.
  if (minimal || pace == Pace::one_by_one) add(Step::ping);
  if (has_login(to_)) add(Step::auth);
  if (to_.db != 0) add(Step::select);
  if (!minimal && !to_.client_name.empty()) add(Step::name);
  if (!minimal) add(Step::time);
}

// A connection works without these steps. The client's name is only for display, INFO only leads to a warning, and a
// script can read the server's time as well.
bool Handshake::is_optional(Step step) noexcept {
  return step == Step::name || step == Step::time || step == Step::info;
}

std::size_t Handshake::append_next(std::string& frame) {
  // If every command got a generic "ERR", the server may be turning all clients away, and be about to close the
  // connection. A final PING shows whether the connection stays open.
  const bool got_only_errors = sent_ == count_ && !has_replied_;
  const bool has_pinged = steps_.front() == Step::ping || steps_[count_ - 1] == Step::ping;
  if (got_only_errors && !has_pinged) add(Step::ping);
  if (refusal_ || sent_ == count_) return 0;
  const std::size_t first = sent_;
  const std::size_t end = pace_ == Pace::together ? count_ : first + 1;
  for (; sent_ < end; ++sent_) append(frame, steps_[sent_]);
  return sent_ - first;
}

void Handshake::append(std::string& frame, Step step) const {
  switch (step) {
    case Step::ping: append_command(frame, {"PING"}); break;
    case Step::auth: {
      const std::string_view password = to_.password ? std::string_view(*to_.password) : "";
      if (to_.user.empty()) {
        append_command(frame, {"AUTH", password});
      } else {
        append_command(frame, {"AUTH", to_.user, password});
      }
      break;
    }
    case Step::select: append_command(frame, {"SELECT", std::to_string(to_.db)}); break;
    case Step::name: append_command(frame, {"CLIENT", "SETNAME", to_.client_name}); break;
    case Step::time: append_command(frame, {"TIME"}); break;
    case Step::info: append_command(frame, {"INFO", "memory"}); break;
    case Step::slots: append_command(frame, {"CLUSTER", "SLOTS"}); break;
  }
}

bool Handshake::on_reply(const Reply& reply) {
  const Step step = steps_[answered_++];
  if (step == Step::slots) {
    *slots_reply_ = reply;
    return false;
  }
  if (!reply.is_error()) {
    has_replied_ = true;
    if (step == Step::info) eviction_risk_ = eviction_risk_in(reply.text, to_);
    return step == Step::time;
  }
  const bool is_generic_error = reply.first_word() == "ERR" && !is_server_full(reply.text);
  if (!is_generic_error) has_replied_ = true;
  const std::string text(quotable(reply.text));
  if (!refusal_) refusal_ = why_unsupported(step, text);
  if (reply_text_.empty()) reply_text_ = text;
  return false;
}

// Turns an error reply to this step into the error of the handshake. Returns nothing if the connection can still be
// used.
std::optional<Error> Handshake::why_unsupported(Step step, const std::string& text) const {
  const Errc code = classify(text).code;
  const auto error = [&](Errc as, std::string_view what, std::string_view what_to_do) {
    return Error{as, fmt::format("{} {} ({}); nothing was executed. {}", to_.display, what, text, what_to_do)};
  };
  // If the server is not ready or does not know the command, the password or the database number is not to blame.
  const bool is_server_problem = code == Errc::not_ready || code == Errc::unsupported;
  if (is_server_full(text)) return error(code, "accepts no more connections", advice(code, text));
  if (step == Step::auth) {
    if (is_server_problem) return error(code, "refused AUTH", advice(code, text));
    return error(Errc::denied,
                 to_.credential_cache ? "refused the login from ClientOptions::credentials"
                                      : "refused the user or password of the URL",
                 login_advice(to_));
  }
  if (step == Step::select) {
    const std::string select = fmt::format("refused SELECT {}", to_.db);
    if (is_server_problem) return error(code, select, advice(code, text));
    return error(code == Errc::denied ? code : Errc::unsupported, select,
                 "Does the server have that database, and may the user select it?");
  }
  const bool no_login = text.starts_with("NOAUTH") && !has_login(to_);
  if (!no_login && !text.starts_with("DENIED") && code != Errc::not_ready) return std::nullopt;
  return error(code, "refuses connections", advice(code, text));
}

Error Handshake::on_closed(Error error) {
  const Step step = steps_[answered_];
  const bool closed = error.code == Errc::connection_closed;
  closed_without_reply_ = closed && answered_ == 0;
  if (refusal_ && (has_replied_ || !closed)) return *std::move(refusal_);
  if (error.code == Errc::timed_out) {
    error.detail += " when the connection was made; nothing was executed. Does it hang, or is the timeout too short?";
    // Some TLS ports, such as ElastiCache's, ignore a client without TLS instead of closing its connection.
    if (answered_ == 0) error.detail += tls_hint(to_);
    return error;
  }
  // Only with one command at a time is it known which command made the server close.
  const bool closed_on_step = closed && has_replied_ && pace_ == Pace::one_by_one;
  closed_on_optional_ = closed_on_step && is_optional(step);
  if (closed_on_step && !closed_on_optional_ && step != Step::slots) {
    const std::string_view command = step == Step::select ? "SELECT" : "AUTH";
    const std::string_view url_part = step == Step::select ? "database" : "user";
    return {Errc::unsupported, fmt::format("{} closes the connection on {}; nothing was executed. Proxies do so with "
                                           "what they do not know: leave the {} out of the URL",
                                           to_.display, command, url_part)};
  }
  error.detail += "; nothing was executed";
  if (!reply_text_.empty()) {
    error.detail += fmt::format(". It had said: {}", reply_text_);
  } else if (closed && !has_replied_) {
    error.detail += hint(to_);
  }
  return error;
}

}  // namespace redlease::inline v0::detail
