// Undoes an answer's Content-Encoding. libcurl could do that, but it takes compressed content that breaks off for
// complete, in every coding, as when a proxy passes on what a handler wrote before it crashed. Needs LoadLibcurl.
#ifndef FILA_CLIENT_CLI_POST_CONTENT_CODING_H_
#define FILA_CLIENT_CLI_POST_CONTENT_CODING_H_

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace fila::cli {

// Keeps the start of the content, and checks the rest as it arrives. Not thread-safe.
class ContentDecoder {
 public:
  class Coding;

  // `codings` is the header's value. Names other than gzip, deflate, br and zstd are ignored.
  ContentDecoder(absl::string_view codings, size_t bytes_max);
  ~ContentDecoder();

  void Add(absl::string_view bytes) { Decode(0, bytes); }
  // Whether more of the body would only be checked.
  bool full() const { return !problem_.empty() || content_.size() == bytes_max_; }

  // Call these at the end of the body.
  std::string Problem() const;  // empty if it is intact
  const std::string& Content() const { return content_; }

 private:
  void Decode(size_t layer, absl::string_view bytes);

  const size_t bytes_max_;
  std::vector<std::unique_ptr<Coding>> codings_;  // the outermost first
  std::string content_;
  size_t decoded_bytes_ = 0;
  std::string problem_;  // ends the decoding
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_CONTENT_CODING_H_
