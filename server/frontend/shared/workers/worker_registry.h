// The workers that call this node. Only in memory; nothing about them goes into the log.
#ifndef FILA_SERVER_FRONTEND_SHARED_WORKERS_WORKER_REGISTRY_H_
#define FILA_SERVER_FRONTEND_SHARED_WORKERS_WORKER_REGISTRY_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "absl/time/time.h"
#include "fila/peer/v1/roll_call.pb.h"
#include "fila/storage/v1/command.pb.h"

namespace fila::api {

// A worker counts for this long after its last call, so that one that polls does not come and go...
inline constexpr absl::Duration kWorkerLinger = absl::Seconds(10);
// ...and for this long if it broke off a request for tasks, or is one of Fila's own, which ask again at once. That is
// enough to connect again.
inline constexpr absl::Duration kWorkerGrace = absl::Seconds(2);
// Pairs of a worker and a queue in one report. The registry has more only while so many have a call open.
inline constexpr size_t kSightingsMax = 20'000;
// Of a host, library or user agent; the rest is cut.
inline constexpr size_t kWorkerTextBytesMax = 128;

// The HTTP API passes on its client's user agent under this name.
inline constexpr char kForwardedAgent[] = "fila-agent-bin";

// A monotonic clock.
using WorkerClock = std::function<absl::Time()>;
absl::Time SteadyTime();

// What one call says about its worker. Empty: not known.
struct WorkerCall {
  std::string_view queue;
  std::string_view worker_id = {};
  std::string_view host = {};
  std::string_view library = {};
  std::string_view user_agent = {};
  std::string_view address = {};
};

// Tells workers apart, and sorts them by id. Those without an id differ only by what else is known of them.
std::string WorkerKey(const WorkerCall& call);

// Thread-safe. Each call takes one short lock, and a known worker allocates nothing.
class WorkerRegistry {
  struct Entry;

 public:
  // An open request for tasks: a dequeue or a stream. Not thread-safe. The registry outlives it. All methods do nothing
  // once it has ended.
  class Visit {
   public:
    Visit() = default;
    Visit(Visit&& other) noexcept { *this = std::move(other); }
    Visit& operator=(Visit&& other) noexcept;
    ~Visit() { End(); }

    // The worker asks for tasks, until Answer.
    void Ask();
    void Answer(const storage::v1::LeaseOutcome& leases);
    // The worker has sent something.
    void Hear();
    void End() { Close(Parting::kReturns); }
    // Ends it because the worker has closed or cancelled the call, or lost its connection.
    void BreakOff() { Close(Parting::kLeaves); }

   private:
    friend class WorkerRegistry;
    enum class Parting : uint8_t { kReturns, kLeaves };

    void Close(Parting parting);

    WorkerRegistry* registry_ = nullptr;
    Entry* entry_ = nullptr;  // null: ended
    bool asking_ = false;
  };

  explicit WorkerRegistry(WorkerClock clock = SteadyTime) : clock_(std::move(clock)) {}

  Visit Open(const WorkerCall& call);
  // For a call that names its worker but asks for no task. `lease`: how long it may hold tasks from now on.
  void Hear(const WorkerCall& call, absl::Duration lease);
  // For a call that names only a lease. It finds the worker if the lease is from its last delivery by this node.
  void HearHolder(std::string_view queue, uint64_t token, absl::Duration lease);

  peer::v1::RollCallResponse Report();

 private:
  struct Entry {
    peer::v1::Sighting seen;  // without presence and silence
    uint32_t visits = 0;      // while there are any, the entry stays
    uint32_t asking = 0;
    bool left = false;
    absl::Time heard;
    absl::Time asked = absl::InfinitePast();       // for tasks
    absl::Time busy_until = absl::InfinitePast();  // the end of a lease that it has extended by name since then
    absl::Duration lease;                          // for so long after that, it may hold tasks
    uint64_t last_token = 0;                       // of its last delivery; 0: it is not in `deliveries_`
    uint64_t first_token = 0;
  };
  using Entries = std::unordered_map<std::string, Entry>;

  // By worker id: when a worker that is now busy last asked any queue for tasks.
  using BusySince = std::unordered_map<std::string, absl::Time>;

  // Whether the worker stopped asking this queue only because it has no room for more tasks.
  static bool IsBusyElsewhere(const Entry& entry, const BusySince& busy);
  static peer::v1::Presence PresenceOf(const Entry& entry, absl::Time now);

  // The caller of these holds the lock.
  Entry& Note(const WorkerCall& call, absl::Time now);
  void NoteDelivery(const storage::v1::LeaseOutcome& leases, Entry* entry);
  Entries::iterator Erase(Entries::iterator entry);
  BusySince FindBusy(absl::Time now) const;
  void ForgetOld(absl::Time now);
  void MakeRoom(absl::Time now);

  const WorkerClock clock_;
  std::mutex mutex_;
  Entries entries_;                        // by queue and WorkerKey
  std::map<uint64_t, Entry*> deliveries_;  // by their last token
  size_t full_at_ = kSightingsMax;
  std::string key_;  // reused
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_WORKERS_WORKER_REGISTRY_H_
