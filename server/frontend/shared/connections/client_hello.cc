#include "server/frontend/shared/connections/client_hello.h"

#include <optional>
#include <utility>

#include "server/common/net/peer_mark.h"

namespace fila::connections {
namespace {

using Kind = FirstBytes::Kind;

// Every HTTP/2 client starts with this (RFC 9113, section 3.4).
constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr size_t kSettingsFrame = 4;
constexpr size_t kHeaderTableSetting = 1;
constexpr uint8_t kHandshakeRecord = 22;
constexpr uint8_t kTlsMajorVersion = 3;
constexpr size_t kRecordHeaderBytes = 5;
constexpr uint8_t kClientHello = 1;
constexpr size_t kVersionAndRandomBytes = 2 + 32;
constexpr size_t kServerNameExtension = 0;
constexpr size_t kHostName = 0;

// Reads numbers and strings from the front. After the first failure, all further reads fail.
class Reader {
 public:
  explicit Reader(std::string_view bytes) : bytes_(bytes) {}

  bool ok() const { return ok_; }
  bool empty() const { return bytes_.empty(); }

  std::string_view Take(size_t count) {
    ok_ = ok_ && count <= bytes_.size();
    if (!ok_) return {};
    const std::string_view taken = bytes_.substr(0, count);
    bytes_.remove_prefix(count);
    return taken;
  }
  // Reads a big-endian number of `width` bytes.
  size_t Number(size_t width) {
    size_t number = 0;
    for (const char byte : Take(width)) number = number << 8 | static_cast<uint8_t>(byte);
    return number;
  }
  // Reads a string that follows its length.
  std::string_view Vector(size_t length_width) { return Take(Number(length_width)); }

 private:
  std::string_view bytes_;
  bool ok_ = true;
};

// Assembles the first handshake message from its records. Returns nothing while a part of it is missing, and an empty
// string if these are not handshake records.
std::optional<std::string> FirstHandshakeMessage(std::string_view bytes) {
  std::string message;
  Reader records(bytes);
  while (!records.empty()) {
    const std::string_view header = records.Take(kRecordHeaderBytes);
    if (!records.ok()) return std::nullopt;
    if (static_cast<uint8_t>(header[0]) != kHandshakeRecord) return "";
    const size_t length = Reader(header.substr(3)).Number(2);
    if (length == 0) return "";  // forbidden, and a client could send them forever
    message += records.Take(length);
    if (!records.ok()) return std::nullopt;
    Reader reader(message);
    reader.Number(1);
    reader.Vector(3);
    if (reader.ok()) return message;
  }
  return std::nullopt;
}

std::string HostNameIn(std::string_view extension) {
  Reader names(Reader(extension).Vector(2));
  while (names.ok() && !names.empty()) {
    const size_t type = names.Number(1);
    const std::string_view name = names.Vector(2);
    if (names.ok() && type == kHostName) return std::string(name);
  }
  return "";
}

std::string ServerNameOf(std::string_view message) {
  Reader outer(message);
  if (outer.Number(1) != kClientHello) return "";
  Reader hello(outer.Vector(3));
  hello.Take(kVersionAndRandomBytes);
  hello.Vector(1);  // the session's id
  hello.Vector(2);  // ciphers
  hello.Vector(1);  // compressions
  Reader extensions(hello.Vector(2));
  while (extensions.ok() && !extensions.empty()) {
    const size_t type = extensions.Number(2);
    const std::string_view extension = extensions.Vector(2);
    if (extensions.ok() && type == kServerNameExtension) return HostNameIn(extension);
  }
  return "";
}

}  // namespace

FirstBytes ReadFirstBytes(std::string_view bytes) {
  if (bytes.empty()) return {};
  if (static_cast<uint8_t>(bytes[0]) != kHandshakeRecord ||
      (bytes.size() > 1 && static_cast<uint8_t>(bytes[1]) != kTlsMajorVersion)) {
    const bool begun = bytes.size() < kPreface.size() && kPreface.substr(0, bytes.size()) == bytes;
    return {.kind = begun ? Kind::kMore : Kind::kPlain, .server_name = {}};
  }
  const std::optional<std::string> message = FirstHandshakeMessage(bytes);
  if (message.has_value()) return {.kind = Kind::kTls, .server_name = ServerNameOf(*message)};
  return {.kind = bytes.size() < kFirstBytesMax ? Kind::kMore : Kind::kTls, .server_name = {}};
}

bool HasPeerMark(std::string_view bytes) {
  Reader frame(bytes);
  if (frame.Take(kPreface.size()) != kPreface) return false;
  const size_t length = frame.Number(3);
  if (frame.Number(1) != kSettingsFrame) return false;
  frame.Take(1 + 4);  // flags and stream
  for (Reader settings(frame.Take(length)); settings.ok() && !settings.empty();) {
    const size_t name = settings.Number(2);
    const size_t value = settings.Number(4);
    if (name == kHeaderTableSetting) return value == kPeerHeaderTableBytes;
  }
  return false;
}

}  // namespace fila::connections
