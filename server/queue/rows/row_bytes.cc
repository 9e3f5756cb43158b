#include "server/queue/rows/row_bytes.h"

#include <cstring>

#include "common/base/invariant.h"

namespace fila::queue {

void RowWriter::Varint(uint64_t value) {
  char bytes[10];
  size_t size = 0;
  for (; value >= 0x80; value >>= 7) bytes[size++] = static_cast<char>(value | 0x80);
  bytes[size++] = static_cast<char>(value);
  out_->append(bytes, size);
}

void RowWriter::Fixed64(uint64_t value) {
  char bytes[8];
  for (int i = 0; i < 8; ++i) bytes[i] = static_cast<char>(value >> (8 * i));
  out_->append(bytes, sizeof(bytes));
}

void RowWriter::BigEndian32(uint32_t value) {
  char bytes[4];
  for (int i = 0; i < 4; ++i) bytes[i] = static_cast<char>(value >> (24 - 8 * i));
  out_->append(bytes, sizeof(bytes));
}

void RowWriter::BigEndian64(uint64_t value) {
  char bytes[8];
  for (int i = 0; i < 8; ++i) bytes[i] = static_cast<char>(value >> (56 - 8 * i));
  out_->append(bytes, sizeof(bytes));
}

std::string_view RowReader::Take(size_t bytes) {
  FILA_INVARIANT(bytes <= in_.size(), "a row of the task state ends early");
  const std::string_view taken = in_.substr(0, bytes);
  in_.remove_prefix(bytes);
  return taken;
}

uint8_t RowReader::Byte() { return static_cast<uint8_t>(Take(1)[0]); }

uint64_t RowReader::Varint() {
  uint64_t value = 0;
  for (int shift = 0; shift < 64; shift += 7) {
    const uint8_t byte = Byte();
    value |= uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return value;
  }
  FILA_INVARIANT(false, "a number in a row of the task state is too long");
}

uint64_t RowReader::Fixed64() {
  const std::string_view bytes = Take(8);
  uint64_t value = 0;
  for (int i = 7; i >= 0; --i) value = (value << 8) | static_cast<uint8_t>(bytes[static_cast<size_t>(i)]);
  return value;
}

uint32_t RowReader::BigEndian32() {
  uint32_t value = 0;
  for (const char byte : Take(4)) value = (value << 8) | static_cast<uint8_t>(byte);
  return value;
}

uint64_t RowReader::BigEndian64() {
  uint64_t value = 0;
  for (const char byte : Take(8)) value = (value << 8) | static_cast<uint8_t>(byte);
  return value;
}

std::string_view RowReader::String() {
  const uint64_t size = Varint();
  return Take(size);
}

}  // namespace fila::queue
