#pragma once
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>

#include "framework/test_kit.hpp"

namespace redlease::inline v0 {

/// A path of `library` for LD_PRELOAD, where spaces and colons separate paths: a link if it has one of these.
inline std::string for_preload(const std::string& library) {
  if (library.find_first_of(" :") == std::string::npos) return library;
  static const TempDir links;
  std::string link = links.path() + "/" + std::filesystem::path(library).filename().string();
  std::error_code exists;
  std::filesystem::create_symlink(library, link, exists);
  return link;
}

/// A value for RedisServerOptions::program, which starts the tests' server with this library loaded into it.
inline std::string server_with_preload(const std::string& library) {
  const char* const named = std::getenv("REDLEASE_TEST_SERVER");
  return "env LD_PRELOAD=" + for_preload(library) + " " + (named != nullptr ? named : "redis-server");
}

}  // namespace redlease::inline v0
