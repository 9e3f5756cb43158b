#include "tests/simulation/world/narrow_links.h"

#include <algorithm>
#include <deque>
#include <string>

#include "server/transport/pacer.h"
#include "tests/simulation/world/world.h"

namespace fila::sim {
namespace {

// As with TCP, a stream has only so much in the link's queue. The rest waits in its own buffer.
constexpr size_t kSegmentBytes = 16 << 10;
constexpr size_t kQueuedBytesMax = 4 * kSegmentBytes;

}  // namespace

struct NarrowLinks::End {
  NodeId from = kNoNode;
  NodeId to = kNoNode;
  std::function<bool()> arrive;
  transport::Pacer pacer = {};
  // Those that have not arrived, each with the position of its end in the stream.
  std::deque<std::pair<size_t, peer::v1::Envelope>> frames = {};
  size_t written = 0;
  size_t transmitted = 0;
  size_t passed = 0;  // through both machines' links
  Micros last_arrival = 0;
};

void NarrowLinks::Open(NodeId from, NodeId to, std::function<bool()> arrive) {
  const auto end = ends_[{from, to}] = std::make_shared<End>(End{.from = from, .to = to, .arrive = std::move(arrive)});
  peer::v1::Envelope hello;
  hello.set_source(ToInt(world_->node(from).id()));
  if (ToInt(std::min(from, to)) > world_->profile().network.unpaced) end->pacer.Enable(hello);
}

void NarrowLinks::Send(NodeId from, NodeId to, peer::v1::Envelope message) {
  ends_.at({from, to})->pacer.Push(std::move(message));
  Write(from, to);
}

void NarrowLinks::Write(NodeId from, NodeId to) {
  const auto found = ends_.find({from, to});
  if (found == ends_.end()) return;
  End& end = *found->second;
  const bool runs = world_->node(from).running() && !world_->node(from).paused();
  while (runs && end.pacer.HasFrame() && end.written - end.passed < world_->profile().network.buffer_bytes) {
    peer::v1::Envelope frame = end.pacer.NextFrame(absl::FromUnixMicros(world_->now()));
    end.written += frame.ByteSizeLong();
    end.frames.emplace_back(end.written, std::move(frame));
  }
  if (world_->network().IsCut(from, to)) return;
  while (end.transmitted < end.written && end.transmitted - end.passed < kQueuedBytesMax) Transmit(found->second);
}

Micros NarrowLinks::TimeFor(NodeId machine, size_t bytes) {
  const int64_t mbit = links_[machine].mbit != 0 ? links_[machine].mbit : world_->profile().network.mbit;
  return 1 + static_cast<int64_t>(bytes) * 8 / mbit;
}

void NarrowLinks::Occupy(NodeId machine, size_t bytes) {
  Micros& until = links_[machine].sends_until;
  until = std::max(until, world_->now()) + TimeFor(machine, bytes);
}

// One segment passes the sender's link, then the receiver's, and then takes the network's delay.
void NarrowLinks::Transmit(const std::shared_ptr<End>& end) {
  const size_t bytes = std::min(kSegmentBytes, end->written - end->transmitted);
  const size_t position = end->transmitted += bytes;
  const auto arrive = [this, end, position] {
    for (; !end->frames.empty() && end->frames.front().first <= position; end->frames.pop_front()) {
      if (end->arrive()) Read(*end, std::move(end->frames.front().second));
    }
  };
  const auto pass = [this, end, position, arrive] {
    end->passed = position;
    const Micros delay = world_->profile().network.delay.Draw(&world_->random());
    end->last_arrival = std::max(end->last_arrival, world_->now() + delay);
    world_->scheduler().At(end->last_arrival, arrive);
    Write(end->from, end->to);
  };
  Occupy(end->from, bytes);
  world_->scheduler().At(links_[end->from].sends_until, [this, to = end->to, bytes, pass] {
    Micros& until = links_[to].receives_until;
    until = std::max(until, world_->now()) + TimeFor(to, bytes);
    world_->scheduler().At(until, pass);
  });
}

void NarrowLinks::Read(const End& sender, peer::v1::Envelope frame) {
  transport::Pacer& pacer = ends_.at({sender.to, sender.from})->pacer;
  auto arrival = pacer.OnFrame(std::move(frame), absl::FromUnixMicros(world_->now()));
  if (!arrival.ok()) throw Violation("pacing", std::string(arrival.status().message()));
  Write(sender.to, sender.from);
  if (arrival->traffic) world_->node(sender.to).Deliver(*arrival->traffic);
  if (arrival->message) world_->node(sender.to).Deliver(replica::PeerMessage{*std::move(arrival->message)});
}

}  // namespace fila::sim
