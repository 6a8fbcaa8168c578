#pragma once
// AsioClient for Boost 1.81 or newer.
#include <utility>  // some versions of Asio use this header without including it
//
#include "redlease/export.hpp"  // comes before Asio, so that a missing -std=c++23 gives a clear error
//
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace redlease::inline v0::inline boost_asio::asio_detail {
namespace net = ::boost::asio;
}

#define REDLEASE_ASIO boost_asio
#include "redlease/detail/async/asio_client.hpp"
#undef REDLEASE_ASIO
