// `fila set members`, `cancel` and `redrive`.
#ifndef FILA_CLIENT_CLI_SETS_MEMBERS_H_
#define FILA_CLIENT_CLI_SETS_MEMBERS_H_

#include <string>

#include "client/cli/base/options.h"

namespace fila::cli {

// Adds the argument that names a set which exists.
void DeclareSetName(Command command, std::string& to);
void DeclareSetMembers(Command set);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_SETS_MEMBERS_H_
