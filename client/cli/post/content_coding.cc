#include "client/cli/post/content_coding.h"

#include <brotli/decode.h>
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "client/cli/post/libcurl.h"

namespace fila::cli {

class ContentDecoder::Coding {
 public:
  enum class State { kNew, kEnded, kUnfinished, kInvalid };

  virtual ~Coding() = default;
  // Removes what it has read from `from`, and what it has filled from `to`. After kEnded, another stream begins.
  virtual State Step(absl::string_view& from, std::span<uint8_t>& to) = 0;

  State state = State::kNew;
};

namespace {

// A few bytes can stand for terabytes, and each layer takes memory.
constexpr size_t kDecodedBytesMax = size_t{256} << 20;
constexpr size_t kCodingsMax = 5;
constexpr size_t kDecodingStepBytes = 16 << 10;

const uint8_t* CodingBytes(absl::string_view text) { return reinterpret_cast<const uint8_t*>(text.data()); }

// Scripts often print a line break after their compressed output.
bool IsPadding(unsigned char byte) { return byte == 0 || absl::ascii_isspace(byte); }

class ZlibCoding : public ContentDecoder::Coding {
 public:
  explicit ZlibCoding(absl::string_view name) : can_be_bare_(name == "deflate") {
    FILA_LOADED(inflateInit_)(&stream_, ZLIB_VERSION, sizeof(stream_));
  }
  ~ZlibCoding() override { FILA_LOADED(inflateEnd)(&stream_); }

  State Step(absl::string_view& from, std::span<uint8_t>& to) override {
    if (state != State::kUnfinished) {
      const bool bare = can_be_bare_ && from[0] != kGzipStart && (from[0] & 0xf) != Z_DEFLATED;
      FILA_LOADED(inflateReset2)(&stream_, bare ? -MAX_WBITS : kGzipOrZlibWindow);
    }
    stream_.next_in = const_cast<uint8_t*>(CodingBytes(from));
    stream_.avail_in = static_cast<uInt>(from.size());
    stream_.next_out = to.data();
    stream_.avail_out = static_cast<uInt>(to.size());
    const int code = FILA_LOADED(inflate)(&stream_, Z_SYNC_FLUSH);
    from.remove_prefix(from.size() - stream_.avail_in);
    to = to.last(stream_.avail_out);
    if (code == Z_STREAM_END) return State::kEnded;
    return code == Z_OK || code == Z_BUF_ERROR ? State::kUnfinished : State::kInvalid;
  }

 private:
  static constexpr char kGzipStart = 0x1f;
  static constexpr int kGzipOrZlibWindow = MAX_WBITS + 32;

  const bool can_be_bare_;  // some servers leave out zlib's header and checksum
  z_stream stream_{};
};

class BrotliCoding : public ContentDecoder::Coding {
 public:
  ~BrotliCoding() override { FILA_LOADED(BrotliDecoderDestroyInstance)(stream_); }

  State Step(absl::string_view& from, std::span<uint8_t>& to) override {
    if (state == State::kEnded) return State::kInvalid;  // it allows only one stream
    const uint8_t* in = CodingBytes(from);
    uint8_t* out = to.data();
    size_t unread = from.size();
    size_t room = to.size();
    const auto code = FILA_LOADED(BrotliDecoderDecompressStream)(stream_, &unread, &in, &room, &out, nullptr);
    if (code == BROTLI_DECODER_RESULT_ERROR) return State::kInvalid;
    from.remove_prefix(from.size() - unread);
    to = to.last(room);
    return code == BROTLI_DECODER_RESULT_SUCCESS ? State::kEnded : State::kUnfinished;
  }

 private:
  BrotliDecoderState* const stream_ = FILA_LOADED(BrotliDecoderCreateInstance)(nullptr, nullptr, nullptr);
};

class ZstdCoding : public ContentDecoder::Coding {
 public:
  ~ZstdCoding() override { FILA_LOADED(ZSTD_freeDStream)(stream_); }

  State Step(absl::string_view& from, std::span<uint8_t>& to) override {
    ZSTD_inBuffer in{.src = from.data(), .size = from.size()};
    ZSTD_outBuffer out{.dst = to.data(), .size = to.size()};
    const size_t code = FILA_LOADED(ZSTD_decompressStream)(stream_, &out, &in);
    from.remove_prefix(in.pos);
    to = to.subspan(out.pos);
    if (code == 0) return State::kEnded;
    return FILA_LOADED(ZSTD_isError)(code) != 0 ? State::kInvalid : State::kUnfinished;
  }

 private:
  ZSTD_DStream* const stream_ = FILA_LOADED(ZSTD_createDStream)();
};

template <typename Kind, typename Function, typename... Arguments>
absl::StatusOr<std::unique_ptr<ContentDecoder::Coding>> CodingWith(Function* loaded, const Arguments&... arguments) {
  if (loaded == nullptr) return absl::UnimplementedError("libcurl came without the library for its compressed content");
  return std::make_unique<Kind>(arguments...);
}

// Null if the name is no compression: some servers put a character set there.
absl::StatusOr<std::unique_ptr<ContentDecoder::Coding>> CodingNamed(const std::string& name) {
  if (name == "br") return CodingWith<BrotliCoding>(FILA_LOADED(BrotliDecoderCreateInstance));
  if (name == "zstd") return CodingWith<ZstdCoding>(FILA_LOADED(ZSTD_createDStream));
  if (name == "gzip" || name == "x-gzip" || name == "deflate")
    return CodingWith<ZlibCoding>(FILA_LOADED(inflate), name);
  return nullptr;
}

}  // namespace

ContentDecoder::ContentDecoder(absl::string_view codings, size_t bytes_max) : bytes_max_(bytes_max) {
  std::vector<absl::string_view> names = absl::StrSplit(codings, absl::ByAnyChar(", \t"), absl::SkipEmpty());
  for (; !names.empty() && codings_.size() < kCodingsMax; names.pop_back()) {
    absl::StatusOr<std::unique_ptr<Coding>> coding = CodingNamed(absl::AsciiStrToLower(names.back()));
    if (!coding.ok()) problem_ = std::string(coding.status().message());
    if (coding.ok() && *coding != nullptr) codings_.push_back(*std::move(coding));
  }
}

ContentDecoder::~ContentDecoder() = default;

void ContentDecoder::Decode(size_t layer, absl::string_view bytes) {
  if (!problem_.empty()) return;
  if (layer == codings_.size()) {
    content_.append(bytes.data(), std::min(bytes.size(), bytes_max_ - content_.size()));
    return;
  }
  Coding& coding = *codings_[layer];
  std::array<uint8_t, kDecodingStepBytes> buffer;
  for (bool more = !bytes.empty(); more && problem_.empty() && decoded_bytes_ < kDecodedBytesMax;) {
    if (coding.state == Coding::State::kEnded && std::ranges::all_of(bytes, IsPadding)) return;
    std::span<uint8_t> room = buffer;
    coding.state = coding.Step(bytes, room);
    const size_t size = buffer.size() - room.size();
    Decode(layer + 1, {reinterpret_cast<const char*>(buffer.data()), size});
    decoded_bytes_ += size;
    if (coding.state == Coding::State::kInvalid) problem_ = "its compressed content is damaged";
    more = !bytes.empty() || room.empty();
  }
}

std::string ContentDecoder::Problem() const {
  if (!problem_.empty() || decoded_bytes_ >= kDecodedBytesMax) return problem_;
  if (codings_.empty() || codings_.front()->state == Coding::State::kNew) return "";  // an empty body is not compressed
  const auto ended = [](const auto& coding) { return coding->state == Coding::State::kEnded; };
  return std::ranges::all_of(codings_, ended) ? "" : "its compressed content breaks off";
}

}  // namespace fila::cli
