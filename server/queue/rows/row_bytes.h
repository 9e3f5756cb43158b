// Writes and reads the fields of a row: numbers and strings.
#ifndef FILA_SERVER_QUEUE_ROWS_ROW_BYTES_H_
#define FILA_SERVER_QUEUE_ROWS_ROW_BYTES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace fila::queue {

// Appends numbers and strings.
class RowWriter {
 public:
  explicit RowWriter(std::string* out) : out_(out) {}
  void Byte(uint8_t value) { out_->push_back(static_cast<char>(value)); }
  void Varint(uint64_t value);
  void Fixed64(uint64_t value);
  void BigEndian32(uint32_t value);
  void BigEndian64(uint64_t value);
  void String(std::string_view value) {
    Varint(value.size());
    out_->append(value);
  }

 private:
  std::string* out_;
};

// Reads them again. Broken values are a bug, because the table has its own checksums.
class RowReader {
 public:
  explicit RowReader(std::string_view in) : in_(in) {}
  uint8_t Byte();
  uint64_t Varint();
  uint64_t Fixed64();
  uint32_t BigEndian32();
  uint64_t BigEndian64();
  std::string_view String();
  std::string_view rest() const { return in_; }
  bool empty() const { return in_.empty(); }

 private:
  std::string_view Take(size_t bytes);

  std::string_view in_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_ROW_BYTES_H_
