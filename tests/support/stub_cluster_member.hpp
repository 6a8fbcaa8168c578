#pragma once
#include "wire/cluster_member.hpp"

namespace redlease::inline v0 {

/// A cluster node that accepts every connection and stays a primary. Only MOVED is a redirection.
struct StubClusterMember final : detail::ClusterMember {
  std::error_code redirection(std::string_view text) override {
    return text.starts_with("MOVED") ? make_error_code(Errc::busy) : std::error_code();
  }
  std::stop_source primary() override { return {}; }
  std::optional<Error> address_error() const override { return {}; }
  std::optional<Error> verify(detail::Connection&, const Limits&) override { return {}; }
  Error on_connect_error(Error error, const Limits&) override { return error; }
};

}  // namespace redlease::inline v0
