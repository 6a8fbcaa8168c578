#pragma once
/// In a build with AddressSanitizer or ThreadSanitizer, REDLEASE_SANITIZED is defined and `sanitized` is true. Such a
/// build is several times slower, so heavy tests use this to do less work. With ThreadSanitizer,
/// REDLEASE_THREAD_SANITIZED is defined too.
#if __has_feature(thread_sanitizer)
#define REDLEASE_THREAD_SANITIZED
#endif
#if __has_feature(thread_sanitizer) || __has_feature(address_sanitizer)
#define REDLEASE_SANITIZED
#endif

namespace redlease::inline v0 {

#ifdef REDLEASE_SANITIZED
inline constexpr bool sanitized = true;
#else
inline constexpr bool sanitized = false;
#endif

}  // namespace redlease::inline v0
