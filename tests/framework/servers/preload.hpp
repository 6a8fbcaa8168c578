#pragma once
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>

#include "framework/test_kit.hpp"

namespace redlease::inline v0 {

/// Returns a path to `library` that can be used in LD_PRELOAD. Spaces and colons are separators in that variable, so if
/// the path contains one, this returns the path of a symbolic link instead.
inline std::string for_preload(const std::string& library) {
  if (library.find_first_of(" :") == std::string::npos) return library;
  static const TempDir links;
  std::string link = links.path() + "/" + std::filesystem::path(library).filename().string();
  std::error_code exists;
  std::filesystem::create_symlink(library, link, exists);
  return link;
}

/// Returns a value for RedisServerOptions::program that starts the usual test server with `library` preloaded.
inline std::string server_with_preload(const std::string& library) {
  const char* const named = std::getenv("REDLEASE_TEST_SERVER");
  return "env LD_PRELOAD=" + for_preload(library) + " " + (named != nullptr ? named : "redis-server");
}

}  // namespace redlease::inline v0
