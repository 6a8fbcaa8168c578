#pragma once
// All of redlease's sources, for programs that do not link its library. Include it in exactly one source file, as
// src.cpp beside it does, and <redlease/redlease.hpp> wherever leases are used. Link hiredis, fmt and, unless
// REDLEASE_NO_TLS is defined, OpenSSL:
//
//   g++ -std=c++23 -I include main.cpp include/redlease/src.cpp -lhiredis -lfmt -lssl -lcrypto
#ifdef REDLEASE_LIBRARY
#error "This program links redlease's library, which has all that src.hpp defines. Use only one of the two."
#endif

#pragma GCC diagnostic push
#include "redlease/detail/backend.ipp"
#include "redlease/detail/backend/quorum.ipp"
#include "redlease/detail/backend/redis.ipp"
#include "redlease/detail/background.ipp"
#include "redlease/detail/base.ipp"
#include "redlease/detail/data.ipp"
#include "redlease/detail/io.ipp"
#include "redlease/detail/lease.ipp"
#include "redlease/detail/os.ipp"
#include "redlease/detail/plan.ipp"
#include "redlease/detail/resp.ipp"
#include "redlease/detail/route.ipp"
#pragma GCC diagnostic pop
