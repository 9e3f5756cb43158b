// Reads the protocol events of one node (ClusterService/WatchEvents).
#ifndef FILA_CLIENT_CPP_INCLUDE_FILA_EVENT_READER_H_
#define FILA_CLIENT_CPP_INCLUDE_FILA_EVENT_READER_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "fila/v1/cluster.pb.h"
#include "security.h"

namespace fila::client {

// One call. Not thread-safe, except Cancel.
class EventReader {
 public:
  // Calls only the node at `server` (host:port). `security` null: no TLS and no token. The call ends after `limit`.
  EventReader(const std::string& server, const std::shared_ptr<const Security>& security,
              const v1::WatchEventsRequest& request, absl::Duration limit = absl::InfiniteDuration());
  ~EventReader();
  EventReader(const EventReader&) = delete;
  EventReader& operator=(const EventReader&) = delete;

  // Waits for the next response. Returns false if there is none; Finish returns the reason.
  bool Read(v1::WatchEventsResponse* response);
  // Call this after Read returned false. RESOURCE_EXHAUSTED: this reader was too slow, or there are too many readers.
  absl::Status Finish();
  // Ends the call, and a Read that is waiting returns. Any thread can call this.
  void Cancel();

 private:
  struct Call;
  std::unique_ptr<Call> call_;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_INCLUDE_FILA_EVENT_READER_H_
