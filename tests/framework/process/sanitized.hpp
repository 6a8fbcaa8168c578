#pragma once
/// In a build with AddressSanitizer or ThreadSanitizer, REDLEASE_SANITIZED is defined and `sanitized` is true. Such a
/// build is several times slower, so heavy tests use this to do less work. With ThreadSanitizer,
/// REDLEASE_THREAD_SANITIZED is defined too.
#if defined(__SANITIZE_THREAD__)
#define REDLEASE_THREAD_SANITIZED
#elif defined(__SANITIZE_ADDRESS__)
#define REDLEASE_SANITIZED
#elif defined(__has_feature)  // clang++
#if __has_feature(thread_sanitizer)
#define REDLEASE_THREAD_SANITIZED
#elif __has_feature(address_sanitizer)
#define REDLEASE_SANITIZED
#endif
#endif
#ifdef REDLEASE_THREAD_SANITIZED
#define REDLEASE_SANITIZED
#endif

namespace redlease::inline v0 {

#ifdef REDLEASE_SANITIZED
inline constexpr bool sanitized = true;
#else
inline constexpr bool sanitized = false;
#endif

}  // namespace redlease::inline v0
