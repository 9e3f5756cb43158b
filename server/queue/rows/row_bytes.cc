#include "server/queue/rows/row_bytes.h"

#include <endian.h>

#include <cstring>

#include "common/base/invariant.h"

namespace fila::queue {
namespace {

template <typename Number>
void AppendBytesOf(Number number, std::string* out) {
  out->append(reinterpret_cast<const char*>(&number), sizeof(number));
}

template <typename Number>
Number NumberFrom(std::string_view bytes) {
  Number number = 0;
  std::memcpy(&number, bytes.data(), sizeof(number));
  return number;
}

}  // namespace

void RowWriter::Varint(uint64_t value) {
  for (; value >= 0x80; value >>= 7) Byte(static_cast<uint8_t>(value | 0x80));
  Byte(static_cast<uint8_t>(value));
}

void RowWriter::Fixed64(uint64_t value) { AppendBytesOf<uint64_t>(htole64(value), out_); }
void RowWriter::BigEndian32(uint32_t value) { AppendBytesOf<uint32_t>(htobe32(value), out_); }
void RowWriter::BigEndian64(uint64_t value) { AppendBytesOf<uint64_t>(htobe64(value), out_); }

std::string_view RowReader::Take(size_t bytes) {
  FILA_INVARIANT(bytes <= in_.size(), "a row of the task state ends early");
  const std::string_view taken(in_.data(), bytes);
  in_.remove_prefix(bytes);
  return taken;
}

uint8_t RowReader::Byte() { return static_cast<uint8_t>(Take(1)[0]); }

uint64_t RowReader::Varint() {
  uint64_t value = 0;
  for (size_t at = 0; 7 * at < 64; ++at) {
    FILA_INVARIANT(at < in_.size(), "a row of the task state ends early");
    const auto byte = static_cast<uint8_t>(in_[at]);
    value |= uint64_t{byte & 0x7fU} << (7 * at);
    if (byte >= 0x80) continue;
    in_.remove_prefix(at + 1);
    return value;
  }
  FILA_INVARIANT(false, "a number in a row of the task state is too long");
}

uint64_t RowReader::Fixed64() { return le64toh(NumberFrom<uint64_t>(Take(sizeof(uint64_t)))); }
uint32_t RowReader::BigEndian32() { return be32toh(NumberFrom<uint32_t>(Take(sizeof(uint32_t)))); }
uint64_t RowReader::BigEndian64() { return be64toh(NumberFrom<uint64_t>(Take(sizeof(uint64_t)))); }

std::string_view RowReader::String() {
  const uint64_t size = Varint();
  return Take(size);
}

}  // namespace fila::queue
