// The shapes of ListTasks. The first release numbered the fields of its request differently, and listed bare Tasks.
// Programs that were built with its protos send those numbers, and get that response.
#ifndef FILA_SERVER_API_ADMIN_LISTING_H_
#define FILA_SERVER_API_ADMIN_LISTING_H_

#include <grpcpp/support/byte_buffer.h>

#include "fila/v1/admin.pb.h"
#include "server/requests/errors.h"

namespace fila::api {

enum class ListingShape {
  kCurrent,
  kOldNames,    // today's protos, used through `state` and the old fields of a listed task
  kOldNumbers,  // the protos of the first release
};

// Parses a request of any shape. In *request, the tasks are then chosen by `filter` alone.
Refusal ParseListing(const grpc::ByteBuffer& bytes, v1::ListTasksRequest* request, ListingShape* shape);

// Serializes `response` as a caller with that shape expects it.
grpc::ByteBuffer SerializeListing(v1::ListTasksResponse response, ListingShape shape);

}  // namespace fila::api

#endif  // FILA_SERVER_API_ADMIN_LISTING_H_
