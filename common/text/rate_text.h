// Writes a rate for people.
#ifndef FILA_COMMON_TEXT_RATE_TEXT_H_
#define FILA_COMMON_TEXT_RATE_TEXT_H_

#include <string>

namespace fila {

// Such as "2.5 per second", "6 per hour" or "1 per 30 days". `per_second` is above 0.
std::string RateInWords(double per_second);

}  // namespace fila

#endif  // FILA_COMMON_TEXT_RATE_TEXT_H_
