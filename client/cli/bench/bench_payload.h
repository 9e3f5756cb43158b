// Payloads for benchmarks.
#ifndef FILA_CLIENT_CLI_BENCH_BENCH_PAYLOAD_H_
#define FILA_CLIENT_CLI_BENCH_BENCH_PAYLOAD_H_

#include <atomic>
#include <cstddef>
#include <random>
#include <string>
#include <string_view>

namespace fila::cli {

// Random letters and digits, which the store can't compress. Each payload is the next piece of one long text, so it
// costs only a copy. Thread-safe.
class BenchPayloads {
 public:
  explicit BenchPayloads(size_t bytes) : bytes_(bytes), text_(kStarts + bytes, '\0') {
    constexpr std::string_view kLetters = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
    std::minstd_rand random(std::random_device{}());
    for (char& letter : text_) letter = kLetters[random() % kLetters.size()];
  }

  std::string Next() { return text_.substr(taken_.fetch_add(bytes_, std::memory_order_relaxed) % kStarts, bytes_); }

 private:
  static constexpr size_t kStarts = 1'048'583;  // a prime, so that payloads repeat only after that many

  const size_t bytes_;
  std::string text_;
  std::atomic<size_t> taken_ = 0;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BENCH_BENCH_PAYLOAD_H_
