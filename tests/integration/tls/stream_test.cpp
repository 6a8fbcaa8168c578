// Tests the TLS stream against an echo server, with partial writes, key updates and an orderly shutdown.
#include <array>
#include <memory>
#include <string>
#include <utility>

#include "framework/clients/blocking_connect.hpp"
#include "framework/test_kit.hpp"
#include "redlease/detail/resp/tls.hpp"
#include "tls_server.hpp"

namespace redlease::inline v0 {
namespace {

using namespace std::chrono_literals;

// Wraps a socket so that it sends only `room` more bytes, and then would block. If `injected` is not empty, the next
// receive() returns those bytes instead of reading the socket.
struct ThrottledStream final : Stream {
  int descriptor() const noexcept override { return socket->descriptor(); }
  void shutdown() const noexcept override { socket->shutdown(); }
  Transfer receive(std::span<char> buffer) noexcept override {
    if (injected.empty()) return socket->receive(buffer);
    return {Transfer::Status::ok, std::exchange(injected, "").copy(buffer.data(), buffer.size())};
  }
  Transfer send(std::string_view bytes) noexcept override {
    if (room == 0) return {Transfer::Status::would_block};
    const Transfer sent = socket->send(bytes.substr(0, room));
    room -= sent.bytes;
    return sent;
  }

  std::unique_ptr<Stream> socket;
  std::size_t room{std::string::npos};
  std::string injected;
};

class TlsStreamTest : public testing::Test {
 protected:
  // The number of bytes that TLS 1.3 adds to each record, for its header, content type and authentication tag.
  static constexpr std::size_t record_overhead = 22;

  void SetUp() override {
    ServerConfig endpoint = parse_server(server_.url());
    endpoint.tls.verify = false;
    ASSERT_FALSE(load_tls_files(loop_, endpoint));
    std::error_code error;
    raw_.socket = System::real().connect(ip_address(endpoint.host, endpoint.port), error);
    ASSERT_FALSE(error);
    ASSERT_FALSE(loop_.run([&] { return start_tls(loop_, stream_, endpoint, cancellation_); }));
  }

  // Reads until it has at least `size` bytes. It returns fewer if the stream ends, fails or times out.
  std::string read(std::size_t size) {
    std::string all;
    while (all.size() < size) {
      if (!stream_->has_buffered_input() &&
          !loop_.run([&] { return loop_.wait_ready(*stream_, POLLIN, cancellation_); }))
        break;
      const Transfer received = stream_->receive(buffer_);
      if (received.status == Transfer::Status::closed || received.error) break;
      all.append(buffer_.data(), received.bytes);
    }
    return all;
  }

  TempDir dir_;
  TestCertificate certificate_{dir_.path() + "/server", {.name = "server", .san = ""}};
  TlsServer server_{certificate_, {.version = TLS1_3_VERSION, .client_ca = ""}};
  Loop loop_{"test-loop"};
  const Cancellation cancellation_ = within(60s);
  std::unique_ptr<Stream> stream_ = std::make_unique<ThrottledStream>();
  ThrottledStream& raw_ = static_cast<ThrottledStream&>(*stream_);
  std::array<char, 1'000> buffer_{};
};

TEST_F(TlsStreamTest, RecordCountsAsSentExactlyWithItsLastByte) {
  for (std::size_t sent = 1; sent < 4 + record_overhead; ++sent) {
    raw_.room = 1;
    ASSERT_EQ(stream_->send(sent == 1 ? "PING" : "PING and more").status, Transfer::Status::would_block);
  }
  raw_.room = 1;
  EXPECT_EQ(stream_->receive(buffer_).status, Transfer::Status::would_block);
  EXPECT_EQ(raw_.room, 1U) << "only send() may complete the record, since it must be counted";
  EXPECT_EQ(stream_->send("PING and more").bytes, 4U);
  EXPECT_EQ(read(4), "PING");
}

TEST_F(TlsStreamTest, RecordCountsAsSentThoughAnAlertBehindItIsNot) {
  raw_.room = 0;
  ASSERT_EQ(stream_->send("PING").status, Transfer::Status::would_block);
  raw_.injected = std::string("\x17\x03\x03\x00\x20", 5) + std::string(0x20, 'x');
  ASSERT_EQ(stream_->receive(buffer_).status, Transfer::Status::failed);
  raw_.room = 4 + record_overhead;
  EXPECT_EQ(stream_->send("PING").bytes, 4U);
}

TEST_F(TlsStreamTest, ShortWritesAndReadsCarryManyRecords) {
  std::string much, all;
  for (int i = 0; i < 30'000; ++i) much += std::to_string(i);
  while (all.size() < much.size() && LeaseClock::now() < cancellation_.deadline) {
    raw_.room = 5'000;
    all += read(stream_->send(std::string_view(much).substr(all.size())).bytes);
  }
  EXPECT_TRUE(all == much);
}

TEST_F(TlsStreamTest, StreamStaysQuietThroughTicketsAndKeyUpdates) {
  ASSERT_TRUE(eventually([&] { return server_.handshakes() == 1; })) << "the tickets have left then";
  EXPECT_EQ(stream_->receive(buffer_).status, Transfer::Status::would_block);
  ASSERT_EQ(stream_->send("UPDATE").bytes, 6U);
  ASSERT_TRUE(eventually([&] { return server_.updates() == 1; }));
  EXPECT_EQ(stream_->receive(buffer_).status, Transfer::Status::would_block);
  ASSERT_EQ(stream_->send("PING").bytes, 4U);
  EXPECT_EQ(read(4), "PING");
}

TEST_F(TlsStreamTest, CloseNotifyEndsTheStream) {
  ASSERT_EQ(stream_->send("BYE").bytes, 3U);
  EXPECT_TRUE(eventually([&] { return stream_->receive(buffer_).status == Transfer::Status::closed; }));
}

}  // namespace
}  // namespace redlease::inline v0
