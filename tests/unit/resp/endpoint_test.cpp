// Tests parsing server URLs, and that neither error messages nor displayed URLs reveal credentials.
#include "redlease/endpoint.hpp"

#include <gtest/gtest.h>

#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "framework/contains.hpp"
#include "redlease/client.hpp"
#include "redlease/detail/base/server_config.hpp"
#include "redlease/url.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

std::string refusal(const std::string& url, auto parse) {
  try {
    (void)parse(url);
  } catch (const std::invalid_argument& e) {
    return e.what();
  }
  ADD_FAILURE() << "accepted: " << url;
  return {};
}

TEST(Endpoint, OmittedUrlPartsGetDefaults) {
  const ServerConfig e = parse_server("redis://localhost");
  EXPECT_EQ(e.kind, Endpoint::Kind::tcp);
  EXPECT_EQ(e.host, "localhost");
  EXPECT_EQ(e.port, 6379);
  EXPECT_EQ(e.db, 0U);
  EXPECT_EQ(e.user, "");
  EXPECT_FALSE(e.password);
  EXPECT_EQ(e.display, "redis://localhost:6379/0");
}

TEST(Endpoint, EveryUrlPartIsParsed) {
  const ServerConfig e = parse_server("rediss://al%69ce:p%40ss%3a%2F@[fe80::1%25eth0]:7000/12");
  EXPECT_EQ(e.kind, Endpoint::Kind::tls);
  EXPECT_EQ(e.host, "fe80::1%eth0");
  EXPECT_EQ(e.port, 7000);
  EXPECT_EQ(e.db, 12U);
  EXPECT_EQ(e.user, "alice");
  EXPECT_EQ(e.password, "p@ss:/");
  EXPECT_EQ(e.display, "rediss://[fe80::1%25eth0]:7000/12");
}

TEST(Endpoint, UserAndPasswordAreParsedInAllForms) {
  struct Case {
    std::string url, user;
    std::optional<std::string> password;
  };
  for (const Case& c : std::vector<Case>{{"redis://:pass@h", "", "pass"},
                                         {"redis://user@h", "user", std::nullopt},
                                         {"redis://user:@h", "user", ""},
                                         {"redis://@h", "", std::nullopt},
                                         {"redis://u:a:b@h", "u", "a:b"},
                                         {"redis://u:a@b@h", "u", "a@b"},
                                         {"redis://u:%25%C3%A9@h", "u", "%\xC3\xA9"},
                                         {"unix://u:p@/s", "u", "p"},
                                         {"unix://:a?b@/s", "", "a?b"}}) {
    const ServerConfig e = parse_server(c.url);
    EXPECT_EQ(e.user, c.user) << c.url;
    EXPECT_EQ(e.password, c.password) << c.url;
  }
}

TEST(Endpoint, HostsAndPortsAreParsed) {
  EXPECT_EQ(parse_server("redis://[::1]").display, "redis://[::1]:6379/0");
  EXPECT_EQ(parse_server("redis://[::1]:1/3").display, "redis://[::1]:1/3");
  EXPECT_EQ(parse_server("redis://10.0.0.1:65535/").display, "redis://10.0.0.1:65535/0");
  EXPECT_EQ(parse_server("redis://my_host.example-1.org:6380").display, "redis://my_host.example-1.org:6380/0");
}

TEST(Endpoint, UnixSocketUrlsAreParsed) {
  const ServerConfig e = parse_server("unix://bob:secret@/tmp/a%20b@c.sock?db=7");
  EXPECT_EQ(e.kind, Endpoint::Kind::unix_socket);
  EXPECT_EQ(e.path, "/tmp/a b@c.sock");
  EXPECT_EQ(e.db, 7U);
  EXPECT_EQ(e.user, "bob");
  EXPECT_EQ(e.password, "secret");
  EXPECT_EQ(e.display, "unix:///tmp/a%20b@c.sock?db=7");
  EXPECT_EQ(parse_server("unix:///tmp/x.sock").display, "unix:///tmp/x.sock?db=0");
  const std::string longest = "/" + std::string(106, 'x');
  EXPECT_EQ(parse_server("unix://" + longest).path, longest);
}

TEST(Endpoint, SentinelUrlsAreParsed) {
  const ServerConfig e = parse_server(
      "rediss+sentinel://bob:secret@a,[::1]:7000/my%20name/"
      "3?sentinel_user=eve&sentinel_password=s%26cret&sentinel_tls=no");
  EXPECT_EQ(e.kind, Endpoint::Kind::tls);
  EXPECT_EQ(e.primary, "my name");
  EXPECT_EQ(e.db, 3U);
  EXPECT_EQ(e.user, "bob");
  EXPECT_EQ(e.password, "secret");
  EXPECT_EQ(e.display, "rediss+sentinel://a:26379,[::1]:7000/my%20name/3");
  ASSERT_EQ(e.sentinels.size(), 2U);
  EXPECT_EQ(e.sentinels[0].display, "redis://a:26379");
  EXPECT_EQ(e.sentinels[0].kind, Endpoint::Kind::tcp);
  EXPECT_EQ(e.sentinels[1].host, "::1");
  EXPECT_EQ(e.sentinels[1].port, 7000);
  EXPECT_EQ(e.sentinels[1].user, "eve");
  EXPECT_EQ(e.sentinels[1].password, "s&cret");
  EXPECT_EQ(parse_server("redis+sentinel://h/mymaster").sentinels[0].password, std::nullopt);
}

TEST(Endpoint, ClusterUrlsAreParsed) {
  const ServerConfig e = parse_server("rediss+cluster://bob:s%2Cecret@a,[::1]:7000/0");
  EXPECT_EQ(e.kind, Endpoint::Kind::tls);
  EXPECT_EQ(e.user, "bob");
  EXPECT_EQ(e.password, "s,ecret");
  EXPECT_EQ(e.db, 0U);
  EXPECT_EQ(e.display, "rediss+cluster://a:6379,[::1]:7000");
  // A host name that begins with "redis" after a comma must not be mistaken for the start of another URL.
  EXPECT_EQ(parse_server("redis+cluster://redis-1,redis-2").cluster.size(), 2U);
  EXPECT_EQ(parse_server("redis+sentinel://redis-1,redis-2/mymaster").sentinels.size(), 2U);
  ASSERT_EQ(e.cluster.size(), 2U);
  EXPECT_EQ(e.cluster[0].host, "a");
  EXPECT_EQ(e.cluster[0].port, 6379);
  EXPECT_EQ(e.cluster[1].host, "::1");
  EXPECT_EQ(e.cluster[1].port, 7000);
  EXPECT_TRUE(e.sentinels.empty());
}

TEST(Endpoint, InvalidUrlsAreRejectedWithReason) {
  struct Case {
    std::string url, says;
  };
  for (const Case& c : std::vector<Case>{
           {"", "it is empty"},
           {"localhost:6379", "does not begin with redis:"},
           {"://h", "does not begin with redis:"},
           {"http://h", "unknown scheme 'http'"},
           {"REDIS://h", "unknown scheme 'REDIS'"},
           {"redis+sentinel://h", "name of the primary"},
           {"redis+sentinel://h/", "name of the primary"},
           {"redis+sentinel:///mymaster", "hosts of the sentinels are missing"},
           {"redis+sentinel://h,,i/mymaster", "host is missing"},
           {"redis+sentinel://h/mymaster/x", "database is not a number"},
           {"redis+sentinel://h/mymaster?password=x", "unknown parameter 'password'"},
           {"redis+sentinel://h/mymaster?sentinel_tls=1", "sentinel_tls is yes or no"},
           {"redis+sentinel://h/mymaster?sentinel_user=a&sentinel_user=b", "gives sentinel_user twice"},
           {"redis://h?sentinel_user=a", "unknown parameter 'sentinel_user'"},
           {"redis+sentinel://h/mymaster,redis://i", "several URLs need 'quorum:'"},
           {"redis+cluster://", "hosts of the cluster's nodes are missing"},
           {"redis+cluster://h,,i", "host is missing"},
           {"redis+cluster://h/1", "in a cluster, redlease supports only the database 0"},
           {"redis+cluster://h?sentinel_user=a", "unknown parameter 'sentinel_user'"},
           {"quorum:redis://h", "quorum: names several servers, and here only one can be used"},
           {"memory:", "redlease: memory: names no server, and here one is needed. Name one"},
           {"memory:jobs", "memory: names no server"},
           {"redis://", "host is missing"},
           {"redis:///0", "host is missing"},
           {"redis://:6379", "host is missing"},
           {"redis://u:p@", "host is missing"},
           {"redis://u:p@:1", "host is missing"},
           {"redis://h:0", "port is not a number from 1 to 65535"},
           {"redis://h:70000", "port is not a number from 1 to 65535"},
           {"redis://h:65536", "port is not a number from 1 to 65535"},
           {"redis://h:", "port is not a number"},
           {"redis://h:+1", "port is not a number"},
           {"redis://h:1x", "port is not a number"},
           {"redis://h:-1", "port is not a number"},
           {"redis://::1", "IPv6 address needs brackets"},
           {"redis://a:1,b:2", "several hosts need redis+cluster://"},
           {"redis://fe80::1:6379", "IPv6 address needs brackets"},
           {"redis://[::1", "has no ']'"},
           {"redis://[::1]x", "after ']' only a port"},
           {"redis://[]", "not an IPv6 address"},
           {"redis://[127.0.0.1]", "not an IPv6 address"},
           {"redis://[fe80::1%25]", "not an IPv6 address"},
           {"redis://h#1", "host is not a name or an address"},
           {"redis://h%41", "host is not a name or an address"},
           {"redis://" + std::string(254, 'h'), "host is not a name or an address"},
           {"redis://h/x", "database is not a number"},
           {"redis://h/1/2", "database is not a number"},
           {"redis://h/-1", "database is not a number"},
           {"redis://h/0#junk", "database is not a number"},
           {"redis://h/99999999999", "database is not a number"},
           {"redis://h/4294967295", "database is not a number"},
           {"redis://h/0 ", "space, a line end or a control"},
           {"redis://h/0\n", "space, a line end or a control"},
           {std::string("redis://h\0x", 10), "space, a line end or a control"},
           {"redis://h/2?db=1", "different databases"},
           {"redis://h/1?timeout=5", "unknown parameter 'timeout'"},
           {"redis://h/1?&", "empty key"},
           {"unix:///s?dB=1", "unknown parameter 'dB'"},
           {"unix:///s?db=1&x=2", "unknown parameter 'x'"},
           {"unix:///s?db=1&db=1", "db twice"},
           {"unix:///s?db=1&", "empty key"},
           {"unix:///s?db", "database is not a number"},
           {"unix:///s?db=", "database is not a number"},
           {"unix:///s?db=1x", "database is not a number"},
           {"unix://", "path of the socket is missing"},
           {"unix:///", "path of the socket is missing"},
           {"unix://u:p@", "path of the socket is missing"},
           {"unix://host/s", "only user:password@ may stand before it"},
           {"unix:///a%2", "'%' in the path"},
           {"unix:///a%00", "%00 in the path"},
           {"unix:///" + std::string(107, 'x'), "108 bytes, and the system takes 107"},
           {"redis://u%:p@h", "'%' in the user"},
           {"redis://u:p%4@h", "'%' in the password"},
           {"redis://u:p%zz@h", "'%' in the password"},
           {"redis://u:p%00@h", "%00 in the password"},
           {"redis://u:p/1@h", "an '@' after the host"},
           {"redis://u:p?1@h", "an '@' after the host"},
       }) {
    const std::string says = refusal(c.url, parse_server);
    EXPECT_TRUE(contains(says, c.says)) << c.url << "\n" << says;
    EXPECT_LT(says.size(), 200U) << says;
  }
}

TEST(Quorum, QuorumRejectsAndNamesNonIndependentServer) {
  struct Case {
    std::string url, says;
  };
  const std::string lists = "each needs its own redis://";
  for (const Case& c : std::vector<Case>{
           {"quorum:redis://a,redis://b:x,redis://c", "port is not a number"},
           {"quorum:redis://a,redis+sentinel://s/mymaster,redis://c", "a failover by sentinels may forget leases"},
           {"quorum:redis://a,redis+cluster://n,redis://c", "a cluster's failover may forget leases"},
           {"quorum:redis://a,redis://b,c", lists},
       }) {
    const std::string says = refusal(c.url, parse_quorum);
    EXPECT_TRUE(contains(says, c.says)) << c.url << "\n" << says;
    EXPECT_TRUE(contains(says, "This is server 2 of the quorum")) << says;
    EXPECT_EQ(contains(says, lists), c.says == lists) << says;
  }
}

TEST(Endpoint, PublicParserReadsPlaceAndLogin) {
  const Endpoint e = parse_endpoint("rediss://app:secret@db:6380/2");
  EXPECT_EQ(e.kind, Endpoint::Kind::tls);
  EXPECT_EQ(e.user, "app");
  EXPECT_EQ(e.password, "secret");
  EXPECT_EQ(e.display, "rediss://db:6380/2");
  EXPECT_EQ(parse_endpoint("redis+sentinel://a,b/main").primary, "main");
  EXPECT_THROW((void)parse_endpoint("memory:"), std::invalid_argument);
}

TEST(Endpoint, ClientNamesItsServersWithoutLogins) {
  EXPECT_EQ(Client("redis://app:secret@a").server(), "redis://a:6379/0");
  EXPECT_EQ(Client("quorum:redis://a,redis://:secret@b,redis://c").server(),
            "quorum:redis://a:6379/0,redis://b:6379/0,redis://c:6379/0");
  EXPECT_EQ(Client("redis+cluster://:secret@a,b").server(), "redis+cluster://a:6379,b:6379");
  EXPECT_EQ(Client("redis+sentinel://:secret@a:6379,b:6379/main").server(), "redis+sentinel://a:6379,b:6379/main/0");
  for (const std::string third : {"redis://a", "redis+cluster://c,d", "redis+sentinel://c,d/main"})
    EXPECT_THROW(Client("quorum:redis://a,redis://b," + third), std::invalid_argument) << third;
}

TEST(Endpoint, PercentEncodedPasswordMayContainAnyPunctuation) {
  EXPECT_EQ(percent_encoded("a-1._~ %/?@:,\xff"), "a-1._~%20%25%2F%3F%40%3A%2C%FF");
}

// The socket path, the primary's name and the sentinel user appear in errors, logs and metrics, or in commands that the
// tool suggests. So a URL is refused if a typo has put a password into one of them.
TEST(Endpoint, PasswordInAPartThatIsShownIsRefused) {
  for (const std::string url : {"unix:///app:S3cret@/s", "unix:///s&password=S3cret", "unix:///s,redsi://:S3cret@h",
                                "redis+sentinel://h/m&sentinel_password=S3cret",
                                "redis+sentinel://h/m?sentinel_user=a?sentinel_password=S3cret",
                                "redis+sentinel://h/m?sentinel_user=a:S3cret"}) {
    EXPECT_FALSE(contains(refusal(url, parse_server), "S3cret")) << url;
  }
  EXPECT_EQ(parse_server("unix:///a%3Ab@c/redis@6379:1").path, "/a:b@c/redis@6379:1");
}

TEST(Endpoint, UrlErrorsNeverShowCredentials) {
  const std::string user = "Us3rN";
  for (const std::string password :
       {"S3cret", "S3c/ret", "S3c?ret", "S3c?S3cret=1", "S3c:ret", "S3c@ret", "S3c%ret", "S3c#ret", "S3c&ret",
        "S3c[ret", "/S3cret", "S3c ret", "S3c://ret", "?S3cret&S3c"}) {
    for (const std::string scheme : {"redis://", "rediss://", "unix://", "http://", "quorum://", ""}) {
      for (const std::string rest : {"@", "@:1", "@h:x", "@h:70000", "@h/x", "@h/1?x=1", "@h/1?db=1", "@/s?x=1",
                                     "@/s?db=x", "@/a%zz", "", "/0", ":1", "@[::1", "@h ", "@h?x", "@a:b:c"}) {
        for (const std::string& before : {user + ":", std::string(":")}) {
          const std::string url = scheme + before + password + rest;
          try {
            const ServerConfig e = parse_server(url);
            EXPECT_FALSE(contains(e.display, user)) << url << "\n" << e.display;
          } catch (const std::invalid_argument& e) {
            for (const std::string& secret : {user, std::string("S3c"), std::string("ret")}) {
              const std::string says = e.what();
              EXPECT_FALSE(contains(says, secret)) << url << "\n" << says;
            }
          }
        }
      }
    }
  }
}

}  // namespace
}  // namespace redlease::inline v0
