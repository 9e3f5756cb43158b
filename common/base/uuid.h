// UUIDs of version 7 (RFC 9562). They begin with the time, so ids made one after another are sorted and stay together
// in the task state's files. The rest is random.
#ifndef FILA_COMMON_BASE_UUID_H_
#define FILA_COMMON_BASE_UUID_H_

#include <cstdint>
#include <string>

namespace fila {

// Returns a number from this thread's generator, seeded by the operating system. Thread-safe; takes some nanoseconds.
uint64_t RandomNumber();

// Writes a UUID such as "019a450d-7c4a-7341-8811-70529e8775f3" to `text`, reusing its memory. Thread-safe.
void MakeUuid(std::string* text);
std::string MakeUuid();

}  // namespace fila

#endif  // FILA_COMMON_BASE_UUID_H_
