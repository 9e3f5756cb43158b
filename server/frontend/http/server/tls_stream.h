// TLS on an accepted socket, as a stream for Asio and Beast. OpenSSL reads and writes the socket itself, so a waiting
// connection needs little memory. Asio's own TLS stream adds four buffers of 17 KB to each of thousands of long polls.
#ifndef FILA_SERVER_FRONTEND_HTTP_SERVER_TLS_STREAM_H_
#define FILA_SERVER_FRONTEND_HTTP_SERVER_TLS_STREAM_H_

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <array>
#include <boost/asio.hpp>
#include <boost/beast/core/buffers_prefix.hpp>
#include <memory>
#include <utility>

#include "common/base/invariant.h"

namespace fila::http {

// Use it on one thread, and ignore SIGPIPE. A read and a write can be pending at the same time. Each handler gets
// an error and a number of bytes, and keeps the stream alive until then.
class TlsStream {
 public:
  using Socket = boost::asio::ip::tcp::socket;
  using Error = boost::system::error_code;

  // `socket` outlives the stream.
  TlsStream(Socket* socket, SSL_CTX* context) : socket_(*socket), tls_(SSL_new(context), SSL_free) {
    FILA_INVARIANT(tls_ != nullptr, "there is memory for a connection");
    Error gone;
    if (socket_.non_blocking(true, gone); gone) socket_.close(gone);
    SSL_set_fd(tls(), socket_.native_handle());
    SSL_set_mode(tls(), SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_set_read_ahead(tls(), 1);
    // A client may end its side without close_notify, and still wait for the answer. HTTP itself shows if a request
    // was cut short.
    SSL_set_options(tls(), SSL_OP_IGNORE_UNEXPECTED_EOF);
  }

  SSL* tls() const { return tls_.get(); }

  template <typename Handler>
  void Handshake(Handler handler) {
    Run([this] { return SSL_accept(tls()); }, std::move(handler));
  }
  // Sends close_notify, and doesn't wait for the client's.
  template <typename Handler>
  void EndSending(Handler handler) {
    Run([this] { return SSL_shutdown(tls()) < 0 ? -1 : 1; }, std::move(handler));
  }

  // NOLINTBEGIN(readability-identifier-naming): Asio chooses these names.
  using executor_type = Socket::executor_type;
  executor_type get_executor() { return socket_.get_executor(); }

  template <typename Buffers, typename Handler>
  void async_read_some(const Buffers& buffers, Handler handler) {
    const boost::asio::mutable_buffer to = boost::beast::buffers_front(buffers);
    if (to.size() == 0) return Complete({}, 0, std::move(handler));
    Run([this, to] { return SSL_read(tls(), to.data(), static_cast<int>(to.size())); }, std::move(handler));
  }

  template <typename Buffers, typename Handler>
  void async_write_some(const Buffers& buffers, Handler handler) {
    if (boost::asio::buffer_size(buffers) == 0) return Complete({}, 0, std::move(handler));
    const auto write = [this, buffers] {
      std::array<char, SSL3_RT_MAX_PLAIN_LENGTH> record;
      const size_t bytes = boost::asio::buffer_copy(boost::asio::buffer(record), buffers);
      return SSL_write(tls(), record.data(), static_cast<int>(bytes));
    };
    Run(write, std::move(handler));
  }
  // NOLINTEND(readability-identifier-naming)

 private:
  // Repeats a call of OpenSSL whenever the socket is ready, until it has a result.
  template <typename Call, typename Handler>
  void Run(Call call, Handler handler) {
    namespace errors = boost::asio::error;
    // OpenSSL keeps the descriptor's number, which may belong to another file by now.
    if (!socket_.is_open()) return Complete(errors::bad_descriptor, 0, std::move(handler));
    ERR_clear_error();
    const int result = call();
    if (result > 0) return Complete({}, static_cast<size_t>(result), std::move(handler));
    const int why = SSL_get_error(tls(), result);
    if (why != SSL_ERROR_WANT_READ && why != SSL_ERROR_WANT_WRITE) {
      return Complete(why == SSL_ERROR_ZERO_RETURN ? Error(errors::eof) : errors::connection_reset, 0,
                      std::move(handler));
    }
    socket_.async_wait(why == SSL_ERROR_WANT_READ ? Socket::wait_read : Socket::wait_write,
                       [this, call, handler = std::move(handler)](const Error& error) mutable {
                         error ? Complete(error, 0, std::move(handler)) : Run(call, std::move(handler));
                       });
  }

  template <typename Handler>
  void Complete(Error error, size_t bytes, Handler handler) {
    boost::asio::post(get_executor(),
                      [error, bytes, handler = std::move(handler)]() mutable { handler(error, bytes); });
  }

  Socket& socket_;
  const std::unique_ptr<SSL, void (*)(SSL*)> tls_;
};

}  // namespace fila::http

#endif  // FILA_SERVER_FRONTEND_HTTP_SERVER_TLS_STREAM_H_
