// The first bytes of a connection. The decision does not depend on how they arrive, and the name is what OpenSSL reads.
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <memory>

#include "common/base/invariant.h"
#include "common/text/names.h"
#include "server/frontend/shared/connections/client_hello.h"
#include "tests/fuzz/target.h"
#include "tests/support/client_hellos.h"

namespace fila::fuzz {
namespace {

using connections::FirstBytes;
using connections::kFirstBytesMax;
using connections::ReadFirstBytes;

int NoteNameAndStop(SSL* ssl, int* /*alert*/, void* name) {
  if (const char* sent = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name)) *static_cast<std::string*>(name) = sent;
  return SSL_TLSEXT_ERR_ALERT_FATAL;
}

// Empty if there is none, or if OpenSSL refuses the bytes.
std::string NameByOpenSsl(std::string_view bytes) {
  static SSL_CTX* const context = SSL_CTX_new(TLS_server_method());
  std::string name;
  SSL_CTX_set_tlsext_servername_callback(context, NoteNameAndStop);
  SSL_CTX_set_tlsext_servername_arg(context, &name);
  const std::unique_ptr<SSL, void (*)(SSL*)> ssl(SSL_new(context), SSL_free);
  SSL_set_bio(ssl.get(), BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())), BIO_new(BIO_s_null()));
  SSL_accept(ssl.get());
  ERR_clear_error();
  return name;
}

// OpenSSL skips some records and messages before the ClientHello, and between its parts. We don't look that far.
bool StartsWithWholeHello(std::string_view bytes) {
  const auto at = [bytes](size_t i) -> size_t { return i < bytes.size() ? static_cast<uint8_t>(bytes[i]) : 0; };
  const size_t record_bytes = at(3) << 8 | at(4);
  const size_t hello_bytes = at(6) << 16 | at(7) << 8 | at(8);
  return at(0) == SSL3_RT_HANDSHAKE && at(5) == SSL3_MT_CLIENT_HELLO && record_bytes >= 4 + hello_bytes;
}

void Check(std::string_view input) {
  input = input.substr(0, kFirstBytesMax);
  const FirstBytes whole = ReadFirstBytes(input);
  FILA_INVARIANT(whole.kind != FirstBytes::Kind::kMore || input.size() < kFirstBytesMax, "the wait has an end");
  FILA_INVARIANT(whole.kind == FirstBytes::Kind::kTls || whole.server_name.empty(), "only TLS has a name");
  for (size_t size = 0; size < input.size(); size += 1 + size / 4) {
    const FirstBytes early = ReadFirstBytes(input.substr(0, size));
    FILA_INVARIANT(early.kind == FirstBytes::Kind::kMore || early == whole, "more bytes change no decision");
  }
  if (whole.server_name.empty() && !StartsWithWholeHello(input)) return;
  const std::string name = NameByOpenSsl(input);
  FILA_INVARIANT(name.empty() || name == whole.server_name, "OpenSSL reads the same name");
}

}  // namespace

Target ClientHelloTarget() {
  const std::string hello = test::HelloOf(kPeerServerName);
  return {.name = "ClientHello",
          .check = Check,
          .seeds = {hello, test::InRecordsOf(50, hello), test::HelloOf(nullptr), "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"},
          .words = {"\x16\x03\x01"}};
}

}  // namespace fila::fuzz
