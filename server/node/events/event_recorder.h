// Passes what happens in the loop's rounds to the event hub: the events that the core traces, and, while anybody
// watches everything, each message in and out, each change of the log's end and of the write section, and the steps of
// tasks.
#ifndef FILA_SERVER_NODE_EVENTS_EVENT_RECORDER_H_
#define FILA_SERVER_NODE_EVENTS_EVENT_RECORDER_H_

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "server/node/events/event_hub.h"
#include "server/node/events/task_lines.h"
#include "server/replica/replica.h"

namespace fila::node {

// `log_changed` names the epochs of so many entries.
inline constexpr size_t kLastEpochsMax = 8;

// One thread at a time. A round: BeginRound; Before and After each step; NoteState; EndRound; Publish.
class EventRecorder {
 public:
  // `hub` outlives this.
  explicit EventRecorder(EventHub* hub) : hub_(hub) {}

  // `before` returns the replica's view before the round; it is called only if needed.
  template <typename ReadView>
  void BeginRound(const ReadView& before) {
    const bool everything = hub_->everything_watched();
    if (everything && !everything_) commit_ = before().commit;
    if (!everything) applying_.clear();
    everything_ = everything;
  }
  void Before(const replica::Event& event);
  // Only reads `effects`.
  void After(const replica::Effects& effects);
  // `last_epochs` is called only if needed.
  void NoteState(const replica::View& view, absl::FunctionRef<std::vector<Epoch>()> last_epochs);
  void EndRound(const replica::View& view, absl::Time monotonic);
  void Publish();
  // After the last round: publishes what was still being counted.
  void Finish();

 private:
  void NoteCommit(const replica::View& view);
  void NoteApplied(const replica::Applied& applied);

  EventHub* const hub_;
  TaskLines task_lines_;
  bool everything_ = false;
  LogIndex commit_ = 0;                // last reported, while anybody watches everything
  std::optional<std::string> coming_;  // describes the message that the next step takes
  std::string answering_;              // the entries whose results the next step takes, as a detail of an event
  std::map<LogIndex, std::shared_ptr<const std::string>> applying_;  // bodies whose results will come
  // As last reported, to the watchers that had begun by then.
  uint64_t watches_ = 0;
  std::array<uint64_t, 3> log_ = {};
  std::string_view section_;
  std::vector<Happening> happened_;  // in this round
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_EVENTS_EVENT_RECORDER_H_
