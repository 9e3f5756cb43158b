// The one way into the pages of the HTTP port. Like a method, a page is authorized by its row in the table of
// server/frontend/shared/access/methods.h before its handler runs.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_PAGE_ENTRY_H_
#define FILA_SERVER_FRONTEND_HTTP_API_PAGE_ENTRY_H_

#include "server/frontend/http/server/message.h"
#include "server/security/access.h"

namespace fila::rest {

// Returns handlers that refuse with 401 or 403, or else call those in `pages`. Nobody gets a page that has no row.
// `access` outlives them; null: everybody has all permissions.
http::Handlers BehindEntry(http::Handlers pages, const security::Access* access);

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_PAGE_ENTRY_H_
