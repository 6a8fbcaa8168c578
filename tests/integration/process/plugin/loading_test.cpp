// Tests redlease inside plug-ins that are loaded with dlopen() and unloaded again, by a host program that also uses
// redlease itself.
#include <dlfcn.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <stdexcept>
#include <string>
#include <vector>

#include "framework/process/children.hpp"
#include "framework/process/in_child.hpp"
#include "framework/process/resources.hpp"
#include "framework/process/sanitized.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/test_kit.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

// The library keeps about 200 bytes until the process ends. Once a plug-in is unloaded, nothing points to them any
// more, so we turn off AddressSanitizer's check for leaks.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming): AddressSanitizer calls it by this name
extern "C" const char* __asan_default_options() { return "detect_leaks=0"; }

namespace redlease::inline v0 {
namespace {

class Plugin {
 public:
  explicit Plugin(const char* file, int flags) : handle_(::dlopen(file, flags)) {
    if (handle_ == nullptr) throw std::runtime_error(::dlerror());
    run_ = reinterpret_cast<Run*>(::dlsym(handle_, "plugin_runs_under_a_lease"));
    if (run_ == nullptr) throw std::runtime_error(::dlerror());
  }
  Plugin(const Plugin&) = delete;
  Plugin& operator=(const Plugin&) = delete;
  ~Plugin() { ::dlclose(handle_); }

  static bool is_loaded(const char* file) {
    void* handle = ::dlopen(file, RTLD_LAZY | RTLD_NOLOAD);
    if (handle != nullptr) ::dlclose(handle);
    return handle != nullptr;
  }

  int run(const std::string& url, const std::string& key) const { return run_(url.c_str(), key.c_str()); }
  void destroy_client() const { reinterpret_cast<void (*)()>(::dlsym(handle_, "plugin_destroys_its_client"))(); }
  void queue_releases(const std::string& url) const {
    reinterpret_cast<void (*)(const char*)>(::dlsym(handle_, "plugin_queues_releases"))(url.c_str());
  }

 private:
  using Run = int(const char*, const char*) noexcept;
  void* handle_;
  Run* run_;
};

class PluginLoading : public ::testing::TestWithParam<int> {
 protected:
  RedisServer server;
  RawClient raw{server.unix_url()};
};

TEST_P(PluginLoading, PluginLoadsWorksAndUnloadsRepeatedly) {
  const auto run_all = [&] {
    Client host(server.unix_url());
    const Plugin first(REDLEASE_TEST_PLUGIN, GetParam());
    const Plugin second(REDLEASE_TEST_PLUGIN_TOO, GetParam());
    LeaseGuard guard(host, "hosts", long_lease);
    for (const std::string& url : {server.unix_url(), server.url()}) {
      EXPECT_EQ(first.run(url, "plugins"), 1);
      EXPECT_EQ(second.run(url, "plugins"), 1);
    }
    EXPECT_EQ(first.run(server.unix_url(), "hosts"), -1) << "the plug-in does not respect the host's lease";
    EXPECT_TRUE(raw.exists("plugins:{plugins}lease:meta"));
    EXPECT_EQ(guard.release(), ReleaseOutcome::released);
    // dlclose() cannot unload the second plug-in, so we destroy its Client explicitly. Otherwise the Client would keep
    // descriptors open, and their number would depend on whether its renewal thread has run yet.
    second.destroy_client();
  };
  run_all();
  const auto files = count_entries("/proc/self/fd");
  const auto threads = count_entries("/proc/self/task");
  for (int i = 0; i < 3; ++i) {
    run_all();
    EXPECT_FALSE(Plugin::is_loaded(REDLEASE_TEST_PLUGIN)) << "the test does not see what it is about";
    // The fork handlers that the plug-in has registered must not be called after it has been unloaded.
    EXPECT_EQ(run_children(1, [](int) {}), std::vector<int>{0}) << "fork() after dlclose()";
  }
  EXPECT_EQ(count_entries("/proc/self/fd"), files);
  EXPECT_TRUE(eventually([&] { return count_entries("/proc/self/task") <= threads; }));
}

TEST_P(PluginLoading, UnloadingSendsQueuedReleasesAndLeavesNoExitHandler) {
#ifdef REDLEASE_SANITIZED
  GTEST_SKIP() << "ThreadSanitizer's atexit() forgets which shared object a handler belongs to";
#endif
  expect_success_in_child([&] {
    Plugin(REDLEASE_TEST_PLUGIN, GetParam()).queue_releases(server.url());
    require(!Plugin::is_loaded(REDLEASE_TEST_PLUGIN), "the plug-in is still loaded");
    RawClient own(server.unix_url());
    require(!own.exists("local") && !own.exists("static"), "a lease was not released");
    std::exit(0);
  });
}

INSTANTIATE_TEST_SUITE_P(Flags, PluginLoading,
                         ::testing::Values(RTLD_NOW | RTLD_LOCAL, RTLD_NOW | RTLD_GLOBAL, RTLD_LAZY | RTLD_LOCAL),
                         [](const auto& flags) {
                           return std::string((flags.param & RTLD_GLOBAL) != 0 ? "Global" : "Local") +
                                  ((flags.param & RTLD_LAZY) != 0 ? "Lazy" : "Now");
                         });

}  // namespace
}  // namespace redlease::inline v0
