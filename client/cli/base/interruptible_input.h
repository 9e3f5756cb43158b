// An input stream that can be ended while a command waits for more data.
#ifndef FILA_CLIENT_CLI_BASE_INTERRUPTIBLE_INPUT_H_
#define FILA_CLIENT_CLI_BASE_INTERRUPTIBLE_INPUT_H_

#include <array>
#include <chrono>
#include <streambuf>

namespace fila::cli {

// Reads a file descriptor, but does not close it. One thread reads; another can call End. Throws std::ios_base::failure
// if the descriptor can't be read, as std::filebuf does. Waits for data even if the descriptor is non-blocking.
class InterruptibleInput final : public std::streambuf {
 public:
  explicit InterruptibleInput(int fd);
  ~InterruptibleInput() override;
  InterruptibleInput(const InterruptibleInput&) = delete;
  InterruptibleInput& operator=(const InterruptibleInput&) = delete;

  // Ends the input after the data that was already read from the descriptor. Wakes a waiting reader. Can be repeated.
  void End();
  // Waits until a read would not block. Returns false at the deadline. Only for the reading thread.
  bool Await(std::chrono::steady_clock::time_point deadline);
  // Whether End cut the input short, so that the descriptor may contain more. Only for the reading thread.
  bool cut_short() const { return cut_short_; }

 protected:
  int_type underflow() override;

 private:
  const int fd_;
  const int ended_;  // an eventfd; End makes it readable
  bool cut_short_ = false;
  std::array<char, 64 << 10> buffer_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_INTERRUPTIBLE_INPUT_H_
