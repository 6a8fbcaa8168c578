#pragma once
// Lets the tests use the internal helpers of the test kit (redlease::testing) without the prefix `detail::`.
#include "testing/eventually.hpp"
#include "testing/sockets.hpp"
#include "testing/temp_dir.hpp"

namespace redlease::inline v0 {

using detail::accept_from;
using detail::Blocking;
using detail::connect_to;
using detail::eventually;
using detail::free_port;
using detail::listen_at;
using detail::send_all;
using detail::ServerAddress;
using detail::TempDir;
using detail::TestFd;
using detail::throw_errno;

}  // namespace redlease::inline v0
