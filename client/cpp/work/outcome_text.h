// Describes how an attempt has ended, for a worker's log. Pure.
#ifndef FILA_CLIENT_CPP_WORK_OUTCOME_TEXT_H_
#define FILA_CLIENT_CPP_WORK_OUTCOME_TEXT_H_

#include <string>

#include "fila/worker_types.h"

namespace fila::client {

// Empty if all went as the handler asked, and it did not fail.
std::string DescribeOutcome(const v1::LeasedTask& task, const Verdict& verdict, const Settlement& settlement);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_OUTCOME_TEXT_H_
