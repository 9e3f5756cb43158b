#include "client/cli/post/content_coding.h"

#include <brotli/decode.h>
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "client/cli/post/libcurl.h"

namespace fila::cli {
namespace {

// Each decoder gets `content` at its greatest size, and shortens it to what it has written.
enum class Decoding { kEnded, kUnfinished, kInvalid };

constexpr int kGzipOrZlibWindow = MAX_WBITS + 32;
constexpr int kBareDeflateWindow = -MAX_WBITS;  // some servers mean this by "deflate"

uint8_t* CodingBytes(std::string& text) { return reinterpret_cast<uint8_t*>(text.data()); }

Decoding Inflate(int window, std::string& body, std::string& content) {
  z_stream stream{.next_in = CodingBytes(body),
                  .avail_in = static_cast<uInt>(body.size()),
                  .next_out = CodingBytes(content),
                  .avail_out = static_cast<uInt>(content.size())};
  if (FILA_LOADED(inflateInit2_) == nullptr ||
      FILA_LOADED(inflateInit2_)(&stream, window, ZLIB_VERSION, sizeof(stream)) != Z_OK) {
    return Decoding::kInvalid;
  }
  int code = FILA_LOADED(inflate)(&stream, Z_SYNC_FLUSH);
  // A gzip file can be several files in a row.
  while (code == Z_STREAM_END && stream.avail_in > 0 && *stream.next_in == 0x1f) {
    FILA_LOADED(inflateReset)(&stream);
    code = FILA_LOADED(inflate)(&stream, Z_SYNC_FLUSH);
  }
  FILA_LOADED(inflateEnd)(&stream);
  content.resize(content.size() - stream.avail_out);
  if (code == Z_STREAM_END) return Decoding::kEnded;
  return code == Z_OK || code == Z_BUF_ERROR ? Decoding::kUnfinished : Decoding::kInvalid;
}

Decoding DecodeBrotli(std::string& body, std::string& content) {
  if (FILA_LOADED(BrotliDecoderCreateInstance) == nullptr) return Decoding::kInvalid;
  BrotliDecoderState* const state = FILA_LOADED(BrotliDecoderCreateInstance)(nullptr, nullptr, nullptr);
  const uint8_t* from = CodingBytes(body);
  uint8_t* to = CodingBytes(content);
  size_t unread = body.size();
  size_t room = content.size();
  const auto code = FILA_LOADED(BrotliDecoderDecompressStream)(state, &unread, &from, &room, &to, nullptr);
  FILA_LOADED(BrotliDecoderDestroyInstance)(state);
  content.resize(content.size() - room);
  if (code == BROTLI_DECODER_RESULT_SUCCESS) return Decoding::kEnded;
  return code == BROTLI_DECODER_RESULT_ERROR ? Decoding::kInvalid : Decoding::kUnfinished;
}

Decoding DecodeZstd(const std::string& body, std::string& content) {
  if (FILA_LOADED(ZSTD_createDStream) == nullptr) return Decoding::kInvalid;
  ZSTD_DStream* const stream = FILA_LOADED(ZSTD_createDStream)();
  ZSTD_inBuffer from{.src = body.data(), .size = body.size()};
  ZSTD_outBuffer to{.dst = content.data(), .size = content.size()};
  size_t code = 0;  // 0: a frame has ended
  while (code == 0 && from.pos < from.size) code = FILA_LOADED(ZSTD_decompressStream)(stream, &to, &from);
  FILA_LOADED(ZSTD_freeDStream)(stream);
  content.resize(to.pos);
  if (code == 0) return Decoding::kEnded;
  return FILA_LOADED(ZSTD_isError)(code) != 0 ? Decoding::kInvalid : Decoding::kUnfinished;
}

Decoding UndoCoding(const std::string& coding, std::string& body, size_t bytes_max, std::string& content) {
  content.resize(bytes_max);
  if (coding == "br") return DecodeBrotli(body, content);
  if (coding == "zstd") return DecodeZstd(body, content);
  if (coding != "gzip" && coding != "x-gzip" && coding != "deflate") return Decoding::kInvalid;
  const Decoding wrapped = Inflate(kGzipOrZlibWindow, body, content);
  if (wrapped != Decoding::kInvalid || coding != "deflate") return wrapped;
  content.resize(bytes_max);
  return Inflate(kBareDeflateWindow, body, content);
}

}  // namespace

std::optional<std::string> DecodedContent(absl::string_view codings, std::string body, size_t bytes_max) {
  std::vector<absl::string_view> names = absl::StrSplit(codings, absl::ByAnyChar(", \t"), absl::SkipEmpty());
  for (; !names.empty() && !body.empty(); names.pop_back()) {
    const size_t wanted = names.size() == 1 ? bytes_max : EncodedBytesMax(bytes_max);
    std::string content;
    const Decoding decoding = UndoCoding(absl::AsciiStrToLower(names.back()), body, wanted, content);
    if (decoding == Decoding::kUnfinished && content.size() < bytes_max) return std::nullopt;
    if (decoding != Decoding::kInvalid) body = std::move(content);
  }
  body.resize(std::min(body.size(), bytes_max));
  return body;
}

}  // namespace fila::cli
