#pragma once
// AsioClient for standalone Asio 1.22 or newer.
#include <utility>  // some versions of Asio use this header without including it
//
#include "redlease/export.hpp"  // comes before Asio, so that a missing -std=c++23 gives a clear error
//
#include <asio/any_io_executor.hpp>
#include <asio/associated_cancellation_slot.hpp>
#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/co_spawn.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#include <asio/strand.hpp>
#include <asio/use_awaitable.hpp>

#ifndef ASIO_HAS_CO_AWAIT
#error "redlease needs Asio's coroutines. For Asio 1.22 with clang++, add -DASIO_HAS_CO_AWAIT -DASIO_HAS_STD_COROUTINE"
#endif

namespace redlease::inline v0::inline standalone_asio::asio_detail {
namespace net = ::asio;
}

#define REDLEASE_ASIO standalone_asio
#include "redlease/detail/async/asio_client.hpp"
#undef REDLEASE_ASIO
