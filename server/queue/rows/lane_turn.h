// A lane's turn (task_picker.h). The lane has none, waits for its turn, or is parked.
#ifndef FILA_SERVER_QUEUE_ROWS_LANE_TURN_H_
#define FILA_SERVER_QUEUE_ROWS_LANE_TURN_H_

#include <cstdint>

namespace fila::queue {

// Turns above this are parked: their lanes wait until their group is open and below its limit. No dequeue reads past
// them.
inline constexpr uint64_t kParked = uint64_t{1} << 63;
// Turns from this to kParked are active: their groups hold tasks. ActiveLanes has them, instead of rows of kind kTurn.
inline constexpr uint64_t kActive = uint64_t{1} << 62;

class LaneTurn {
 public:
  // None: the lane can't deliver, and has no row of kind kTurn.
  LaneTurn() = default;
  explicit LaneTurn(uint64_t stored) : stored_(stored) {}
  // These two ask Lanes::Change for a new turn, behind all waiting or all parked lanes. It gives them their number.
  static LaneTurn Last() { return {}; }
  static LaneTurn Parked() { return LaneTurn(kParked); }
  bool needs_number() const { return number() == 0; }
  LaneTurn Numbered(uint64_t next) const { return LaneTurn(stored_ + next); }
  LaneTurn Active() const { return LaneTurn(kActive + number()); }

  bool is_none() const { return stored_ == 0; }
  bool is_waiting() const { return stored_ != 0 && stored_ < kParked; }
  bool is_parked() const { return stored_ > kParked; }
  bool is_active() const { return is_waiting() && stored_ > kActive; }
  uint64_t number() const { return stored_ % kActive; }
  // In the lane's row, and in the key of its turn.
  uint64_t stored() const { return stored_; }
  bool operator==(const LaneTurn&) const = default;

 private:
  uint64_t stored_ = 0;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_LANE_TURN_H_
