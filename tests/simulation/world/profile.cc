#include "tests/simulation/world/profile.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "absl/time/time.h"

namespace fila::sim {
namespace {

// Timeouts are short, so that much happens in a simulated second.
void ScaleTimeouts(Profile* profile, int64_t scale) {
  profile->options.heartbeat_interval = absl::Milliseconds(20 * scale);
  profile->options.heartbeat_timeout = absl::Milliseconds(100 * scale);
  profile->options.election_timeout = absl::Milliseconds(40 * scale);
  profile->options.prepare_timeout = absl::Milliseconds(80 * scale);
}

void SetTimeouts(Profile* profile, Random* random) {
  ScaleTimeouts(profile, random->Between(1, 3));
  // As with the default settings.
  if (random->Chance(0.5)) profile->options.heartbeat_interval = profile->options.heartbeat_timeout / 4;
  profile->options.reconnect_grace = absl::Milliseconds(random->Between(2, 30));
  profile->options.disk_patience = 2 * profile->options.heartbeat_timeout;
  profile->options.apply_patience = 5 * profile->options.heartbeat_timeout;
  profile->options.leader_patience = absl::ZeroDuration();
  profile->options.time_sync_interval = absl::Milliseconds(random->Between(20, 500));
  if (random->Chance(0.3)) profile->options.max_election_lag = random->Below(20);
  if (random->Chance(0.4)) profile->options.mutex_mode = replica::MutexMode::kClassic;
  profile->options.preempt = random->Chance(0.8);
  profile->options.handover_interval = absl::Milliseconds(random->Chance(0.5) ? 0 : random->Between(0, 500));
}

// Small limits, so that even short logs reach them: SYNCs in many parts, PROMISEs in several pages, and entries that
// are no longer in memory.
void SetLimits(Profile* profile, Random* random) {
  replica::Limits& limits = profile->options.limits;
  const auto sometimes = [random](auto* limit, int64_t low, int64_t high) {
    if (random->Chance(0.5)) *limit = static_cast<std::decay_t<decltype(*limit)>>(random->Between(low, high));
  };
  sometimes(&limits.window_bytes, 100, 4000);
  sometimes(&limits.window_entries, 2, 30);
  sometimes(&limits.batch_bytes, 50, 1000);
  sometimes(&limits.batch_commands, 1, 5);
  sometimes(&limits.batches_in_flight, 1, 8);
  sometimes(&limits.sync_part_bytes, 50, 1000);
  sometimes(&limits.sync_bytes_per_request, 100, 4000);
  sometimes(&limits.read_bytes, 100, 4000);
  sometimes(&limits.apply_bytes, 100, 1000);
  sometimes(&limits.apply_entries, 1, 10);
  sometimes(&limits.returning_lag, 2, 50);
  sometimes(&limits.handover_lag, 0, 10);
  sometimes(&limits.identities_per_page, 1, 5);
  sometimes(&limits.body_bytes_kept, 0, 2000);
  sometimes(&limits.identities_kept, 1, 30);
  sometimes(&limits.batch_rows, 1, 30);
  limits.paced_batches = std::min(limits.paced_batches, limits.window_entries);
}

void SetNetwork(Profile* profile, Random* random) {
  NetworkProfile& network = profile->network;
  network.delay.high = random->Chance(0.5) ? 500 : random->Between(500, 10 * kMillisecond);
  if (random->Chance(0.3)) network.slow_chance = 0.02;
  if (random->Chance(0.1)) network.slow.high = kSecond;
  if (!random->Chance(0.5)) return;
  network.mode = LinkMode::kDatagram;
  network.loss = random->Chance(0.3) ? 0.3 : 0.05;
  network.duplicate = random->Chance(0.5) ? 0.1 : 0;
}

void SetDisk(Profile* profile, Random* random) {
  DiskProfile& disk = profile->disk;
  disk.sync.high = random->Chance(0.5) ? 2000 : random->Between(2000, 30 * kMillisecond);
  if (random->Chance(0.1)) disk.sync.high = 150 * kMillisecond;  // longer than an election's timeout
  if (random->Chance(0.3)) disk.stall_chance = 0.02;
  if (random->Chance(0.3)) disk.apply.high = 20 * kMillisecond;
  disk.flush_chance = random->Chance(0.5) ? 0.03 : 0.3;
  if (random->Chance(0.2)) disk.read = {10 * kMillisecond, 100 * kMillisecond};
}

// Each world has only some kinds of faults, so that every kind occurs alone and in many combinations.
void SetFaults(Profile* profile, Random* random) {
  FaultProfile& faults = profile->faults;
  const auto weight = [random](double chance, uint32_t value) { return random->Chance(chance) ? value : 0; };
  faults.break_stream = 1;
  faults.kill = weight(0.6, 4);
  faults.power_loss = weight(0.6, 4);
  faults.kill_leader = weight(0.5, 4);
  faults.kill_all = weight(0.3, 1);
  faults.power_loss_all = weight(0.3, 1);
  faults.pause = weight(0.4, 3);
  faults.cut_link = weight(0.5, 3);
  faults.isolate = weight(0.5, 3);
  faults.split = weight(0.4, 2);
  faults.bridge = weight(0.3, 2);
  faults.partial = weight(0.4, 3);
  faults.stall_disk = weight(0.3, 2);
  if (random->Chance(0.3)) faults.stall = {500 * kMillisecond, 3 * kSecond};  // longer than every timeout
  faults.stall_store = weight(0.2, 2);
  faults.fail_disk = weight(0.2, 2);
  faults.fill_inbox = weight(0.2, 2);
  faults.disk_low = weight(0.1, 2);
  faults.clock_jump = weight(0.2, 2);
  faults.clock_freeze = weight(0.2, 2);
  faults.correct_clocks = faults.clock_jump;
  faults.wipe = weight(0.25, 2);
  faults.old_copy = 2 * faults.wipe;
  faults.transfer = weight(0.5, 4);
  faults.terminate = weight(0.4, 3);
  faults.replace_state = weight(0.2, 2);
  faults.damage_state = faults.replace_state;
  if (random->Chance(0.3)) faults.damage_chance = 0.3;
  // If a disk is wiped as well, no node can prove that a torn entry was never committed.
  if (faults.wipe == 0 && random->Chance(0.4)) faults.torn_chance = 0.7;
  if (random->Chance(0.5)) faults.step_crash = 0.3;
  faults.power_loss_at_step = random->Chance(0.5);
  if (random->Chance(0.3)) faults.interval = {5 * kMillisecond, 60 * kMillisecond};
  if (random->Chance(0.3)) faults.outage.high = 60 * kMillisecond;
}

// The cluster must work over a chain or a star of links. Messages then take several hops, so each link must be fast
// compared with the timeouts.
void SetPermanentLinks(Profile* profile, Random* random) {
  if (profile->nodes < 3 || !random->Chance(0.25)) return;
  profile->permanent_links = random->Chance(0.5) ? PermanentLinks::kChain : PermanentLinks::kStar;
  profile->network.delay.high = std::min(profile->network.delay.high, 2 * kMillisecond);
}

// Nothing fails, but leadership changes hands again and again.
void MakeCalm(Profile* profile) {
  profile->name = "calm";
  profile->permanent_links = PermanentLinks::kAll;
  profile->no_call_may_fail = true;
  profile->options.leader_patience = replica::Options().leader_patience;  // a removed node has no leader
  profile->network = {};
  profile->disk = {};
  profile->clock_drift = 0;
  profile->options.preempt = true;
  profile->faults = {};
  profile->faults.transfer = 4;
  profile->faults.terminate = 1;
  profile->clients.deadline = {3 * kSecond, 5 * kSecond};
}

// Many calls compete for the write section. A follower restarts again and again while another one's request is stuck.
void MakeRestless(Profile* profile) {
  MakeCalm(profile);
  profile->name = "restless";
  profile->no_call_may_fail = false;
  profile->options.mutex_mode = replica::MutexMode::kClassic;
  profile->options.heartbeat_interval = absl::Milliseconds(100);
  profile->options.heartbeat_timeout = absl::Milliseconds(500);
  profile->disk.sync = {kMillisecond, 30 * kMillisecond};
  profile->faults = {.interval = {40 * kMillisecond, 90 * kMillisecond}, .forget_grant = 1};
  profile->clients.clients = 10;
  profile->clients.think = {0, 5 * kMillisecond};
  profile->clients.deadline = {50 * kMillisecond, 300 * kMillisecond};
}

// Long faults of every kind hit a fixed minority of the nodes. The others must continue without it.
void MakeLopsided(Profile* profile, Random* random) {
  profile->name = "lopsided";
  profile->no_call_may_fail = false;
  profile->faults_until = 6 * kSecond;
  profile->network = {};
  profile->disk = {};
  profile->clock_drift = 0;
  profile->permanent_links = PermanentLinks::kAll;
  FaultProfile& faults = profile->faults;
  faults.only_a_minority = true;
  faults.interval = {100 * kMillisecond, kSecond};
  faults.outage = {100 * kMillisecond, 3 * kSecond};
  faults.stall = {kSecond, 4 * kSecond};
  faults.stall_disk = 4;
  faults.stall_store = 2;
  faults.kill_all = faults.power_loss_all = faults.split = faults.bridge = faults.partial = faults.forget_grant = 0;
  faults.damage_chance = random->Chance(0.3) ? 0.3 : 0;
}

// Many dequeues share an entry, so some come after one that gets a large task.
void AddLargeTasks(Profile* profile) {
  profile->clients.large_tasks = 3;
  profile->clients.clients = 16;
  profile->clients.enqueue = 0.3;
  profile->clients.prefer_leader = true;
  profile->disk.sync = {4 * kMillisecond, 8 * kMillisecond};
  profile->options.limits.batches_in_flight = 1;
  profile->options.limits.batch_commands = replica::Limits().batch_commands;
  profile->options.limits.batch_bytes = replica::Limits().batch_bytes;
  // Several clients may send the same large tasks, which together are more than a node takes on at first.
  AimdLimit::Range& work = profile->options.limits.enqueue_work;
  if (profile->no_call_may_fail) work.first = work.most;
}

// The profile's nodes become the founders, with any ids, among up to five machines.
void AddResizing(Profile* profile, Random* random) {
  ResizeProfile& resize = profile->resize;
  const size_t founders = profile->nodes;
  profile->nodes = std::min<size_t>(5, founders + 1 + random->Below(4));
  for (uint32_t id = 1; id <= profile->nodes; ++id) resize.founders.push_back(NodeId{id});
  while (resize.founders.size() > founders) std::erase(resize.founders, NodeId{random->Pick(resize.founders)});
  if (random->Chance(0.5)) resize.restart = random->Chance(0.5) ? 0.1 : 0.5;
  if (random->Chance(0.6)) resize.lists_absent = random->Chance(0.5) ? 0 : 0.7;
  if (random->Chance(0.6)) resize.aimed = random->Chance(0.5) ? 0.1 : 0.4;
  if (profile->faults.kill > 0) resize.dies_first = 0.2;
  // With fewer faults, more changes follow each other.
  if (random->Chance(0.5)) profile->faults.interval.high *= 4;
}

// Mistakes need time and a cluster that mostly works, so other faults are rarer.
void AddMistakes(Profile* profile, Random* random) {
  const auto weight = [random](uint32_t value) { return random->Chance(0.6) ? value : 0; };
  profile->mistakes = {
      .reinstall = weight(2), .image = 8, .wrong_list = weight(1), .twin = weight(2), .staging = weight(3)};
  profile->faults.interval.high *= 3;
  profile->faults.torn_chance = 0;  // as with wiped disks
  profile->options.remember_interval = absl::Milliseconds(200);
  profile->resize.regrow = 0.9;
  if (profile->options.heartbeat_timeout > absl::Milliseconds(100) || random->Chance(0.4)) return;
  // The wrong node stays for longer than the others may take to commit, and little else happens.
  profile->mistakes.unnoticed = {1300 * kMillisecond, 1800 * kMillisecond};
  profile->faults_until = 3 * kSecond;
  profile->disk = {};
  profile->faults.interval = {200 * kMillisecond, 2 * kSecond};
}

// The restore is done on one server after the other.
void AwaitRestore(Profile* profile) {
  profile->restore = profile->options.awaits_restore = profile->mistakes.survivor = true;
}

// One founder grows to three nodes, so it has images from when it was the only voter.
void GrowFromOne(Profile* profile, Random* random) {
  profile->nodes = 3;
  profile->resize.founders = {NodeId{static_cast<uint32_t>(random->Between(1, 3))}};
  profile->resize.interval.high = 40 * kMillisecond;
  profile->faults.only_a_minority = false;
}

Profile DrawWithFixedVoters(uint64_t seed, size_t nodes) {
  Random random(seed ^ 0x70726f66696c65U);
  Profile profile;
  profile.name = "mix";
  const uint64_t kind = random.Below(10);
  profile.nodes = nodes != 0 ? nodes : kind < 1 ? 1 : kind < 7 ? 3 : 5;
  profile.faults_until = random.Between(kSecond, 3 * kSecond);
  profile.faults_while_forming = random.Chance(0.1);
  SetTimeouts(&profile, &random);
  profile.options.limits.handoff_run_us = 50 * kMillisecond;  // the simulated leases are short
  if (random.Chance(0.6)) SetLimits(&profile, &random);
  SetNetwork(&profile, &random);
  SetDisk(&profile, &random);
  SetFaults(&profile, &random);
  if (profile.disk.read.high > 10 * kMillisecond) {  // a slow read must be worth it, or nodes take minutes to catch up
    replica::Limits& limits = profile.options.limits;
    limits.sync_part_bytes = std::max<uint64_t>(limits.sync_part_bytes, 1000);
    limits.sync_bytes_per_request = std::max<uint64_t>(limits.sync_bytes_per_request, 4000);
    limits.read_bytes = std::max<uint64_t>(limits.read_bytes, 4000);
  }
  profile.options.remember_interval = profile.faults.old_copy > 0 ? absl::Milliseconds(200) : absl::Seconds(2);
  if (random.Chance(0.2)) profile.clock_drift = 0.1;
  if (random.Chance(0.3)) profile.options.readmit_wiped = replica::Readmit::kByLeader;
  profile.clients.prefer_leader = random.Chance(0.3);
  profile.clients.clients = static_cast<size_t>(random.Between(2, 5));
  if (random.Chance(0.6)) profile.clients.max_attempts = static_cast<uint32_t>(random.Between(1, 4));
  if (random.Chance(0.4)) profile.clients.ordered = random.Chance(0.5) ? 0.1 : 0.8;
  if (random.Chance(0.4)) profile.clients.operate = random.Chance(0.5) ? 0.05 : 0.3;
  SetPermanentLinks(&profile, &random);
  const uint64_t special = profile.faults_while_forming ? 0 : random.Below(20);
  if (special == 1 || special == 2) MakeCalm(&profile);
  if (special == 3) MakeRestless(&profile);
  if ((special == 4 || special == 5) && profile.nodes > 1) MakeLopsided(&profile, &random);
  if (random.Chance(0.5)) {
    profile.disk.retain_entries = random.Below(30);
    profile.disk.flush_chance = 0.3;
  }
  if (random.Chance(0.2)) profile.disk.copy.high = 300 * kMillisecond;
  profile.upgrade = random.Chance(0.2);
  profile.restore = !profile.no_call_may_fail && random.Chance(0.1);
  if (random.Chance(0.3)) {
    profile.clients.dedup_window = random.Between(20 * kMillisecond, kSecond);
    profile.clients.repeat = 0.4;
  }
  // A few enqueues are more than a node takes on.
  if (!profile.no_call_may_fail && random.Chance(0.2)) {
    profile.options.limits.enqueue_work = {.least = 1, .first = 10'000, .most = 20'000, .step = 1000};
  }
  if (random.Chance(0.3)) profile.clients.sets = random.Chance(0.5) ? 0.08 : 0.25;
  if (profile.clients.ordered > 0 && random.Chance(0.5)) profile.clients.group_limits = 0.04;
  if (random.Chance(profile.no_call_may_fail ? 0.05 : 0.004)) AddLargeTasks(&profile);  // rarely: they take long
  // A short window makes it go soon. The oracle can't follow a queue that goes, and returns for a set in the same step.
  profile.clients.temporary = profile.clients.dedup_window < 400 * kMillisecond && profile.clients.sets == 0;
  if (random.Chance(0.4)) profile.clients.controls = random.Chance(0.5) ? 0.03 : 0.12;
  if (random.Chance(profile.clients.controls > 0 ? 0.6 : 0.3)) profile.clients.long_steps = 0.4;
  return profile;
}

void WipeOften(Profile* profile) {
  profile->faults.wipe = 4;
  profile->faults.torn_chance = 0;
  profile->no_call_may_fail = false;
  profile->options.readmit_wiped = replica::Readmit::kByLeader;
}

void PutCopiesBack(Profile* profile) {
  profile->no_call_may_fail = false;
  profile->faults.old_copy = 10;
  profile->faults.torn_chance = 0;
  profile->options.remember_interval = absl::Milliseconds(200);
}

void CorrectClocksOften(Profile* profile) {
  profile->no_call_may_fail = profile->faults.only_a_minority = false;
  profile->faults.correct_clocks = profile->faults.kill_all = 4;
}

void CopyOften(Profile* profile) {
  WipeOften(profile);
  profile->disk.retain_entries = 0;
  profile->disk.flush_chance = 0.5;
}

// There are few elections, because they would hide the bug: with prevotes, any node can raise the epoch.
void RepeatTokens(Profile* profile) {
  MakeCalm(profile);
  profile->no_call_may_fail = false;
  profile->network = {.mode = LinkMode::kDatagram, .slow_chance = 0.05, .duplicate = 0.3};
}

// The bug only shows in a read while two nodes believe that they lead.
void ReadOften(Profile* profile) {
  profile->clients.read = 0.6;
  profile->clients.prefer_leader = false;
  profile->faults.isolate = 10;
}

// Enqueues are refused, and duplicates of them arrive when there is room again.
void RefuseOften(Profile* profile) {
  profile->no_call_may_fail = false;
  profile->network = {.mode = LinkMode::kDatagram, .slow_chance = 0.3, .duplicate = 0.5};
  profile->clients.prefer_leader = false;
  profile->options.limits.enqueue_work = {.least = 1, .first = 1, .most = 2000, .step = 100};
}

// Few tasks wait, so one that was nacked is leased again before the nack's duplicate arrives.
void LeaseAgainSoon(Profile* profile) {
  profile->no_call_may_fail = false;
  profile->network = {.mode = LinkMode::kDatagram, .slow_chance = 0.3, .duplicate = 0.5};
  profile->clients.prefer_leader = false;
  profile->clients.enqueue = 0.15;
  profile->clients.max_attempts = 0;
}

void OperateOften(Profile* profile) { profile->clients.operate = 0.3; }
void OrderOften(Profile* profile) {
  profile->clients.ordered = 0.8;
  profile->clients.operate = 0.1;
}
void UseSets(Profile* profile) { profile->clients.sets = 0.25; }
void LimitGroups(Profile* profile) {
  OrderOften(profile);
  profile->clients.group_limits = 0.04;
}
void UseControls(Profile* profile) { profile->clients.controls = 0.08; }
void RunLongTasks(Profile* profile) {
  UseControls(profile);
  profile->clients.long_steps = 0.4;
}
void SnoozeSuspects(Profile* profile) {
  UseControls(profile);
  profile->clients.keep = 0.4;
  profile->clients.enqueue = 0.2;
  profile->clients.max_attempts = 0;
}
void RedriveMembers(Profile* profile) {
  UseControls(profile);
  UseSets(profile);
  profile->clients.max_attempts = 1;
  profile->clients.redrive = 0.15;
}
void RepeatOften(Profile* profile) {
  profile->clients.repeat = 0.6;
  profile->clients.operate = 0.1;
  profile->clients.max_attempts = 1;
}
void RestoreAlways(Profile* profile) { profile->restore = true; }
void FailDisksOften(Profile* profile) { profile->faults.fail_disk = 10; }
void FillInboxesOften(Profile* profile) { profile->faults.fill_inbox = 10; }
void LoseTheNewest(Profile* profile) { profile->faults.power_loss = profile->faults.power_loss_all = 4; }
void Upgrade(Profile* profile) { profile->upgrade = true; }

// One node at a time stalls for far longer than the others need to continue without it.
void StallForLong(Profile* profile) {
  Random random(1);
  MakeLopsided(profile, &random);
  profile->faults.stall = {3 * kSecond, 4 * kSecond};
  ScaleTimeouts(profile, 1);
}

void HangDisksForLong(Profile* profile) {
  StallForLong(profile);
  profile->faults.stall_disk = 20;
}

void StallStoresForLong(Profile* profile) {
  StallForLong(profile);
  profile->faults.stall_store = 20;
}

void WaitForDisksForEver(Profile* profile) { profile->options.disk_patience = absl::InfiniteDuration(); }
void WaitForStoresForEver(Profile* profile) { profile->options.apply_patience = absl::InfiniteDuration(); }

// A leader dies at some step of a change, and stays away for longer than the others may take.
void AimAndWait(Profile* profile) {
  MakeCalm(profile);
  ScaleTimeouts(profile, 1);
  profile->no_call_may_fail = false;
  profile->faults_until = 4 * kSecond;
  profile->faults = {.outage = {2 * kSecond, 3 * kSecond}, .break_stream = 1};
  profile->clients.deadline = ClientProfile().deadline;
  profile->resize.aimed = 0.3;
}

// Only the operator disturbs the cluster.
void MakeOnly(Profile* profile, MistakeProfile mistakes) {
  MakeCalm(profile);
  profile->no_call_may_fail = profile->upgrade = false;
  profile->clients.deadline = ClientProfile().deadline;
  profile->mistakes = mistakes;
}

void ReinstallOften(Profile* profile) { MakeOnly(profile, {.reinstall = 1}); }

// A node that has just restarted is in no majority that serves.
void BringStagingBack(Profile* profile) {
  MakeOnly(profile, {.staging = 1});
  profile->faults = {.outage = {5 * kMillisecond, 60 * kMillisecond}, .kill = 1};
}

// After a restart of all nodes, none knows that the newest entries are committed.
void PutFirstImageBack(Profile* profile) {
  MakeOnly(profile, {.image = 1});
  Random random(1);
  GrowFromOne(profile, &random);
  profile->resize.regrow = 1;
  profile->faults = {.outage = {5 * kMillisecond, 60 * kMillisecond}, .kill = 1, .kill_all = 1};
}

void SendLateCopies(Profile* profile) {
  MakeOnly(profile, {});
  profile->resize.late_copies = 0.5;
}

NamedBug ResizeBug(std::string_view name, uint64_t seeds, std::string_view breaks, PlantedBug planted,
                   void (*adapt)(Profile*) = nullptr) {
  return {.name = name, .seeds = seeds, .breaks = breaks, .planted = planted, .adapt = adapt, .resize = true};
}

}  // namespace

Profile DrawProfile(uint64_t seed, size_t nodes) {
  Profile profile = DrawWithFixedVoters(seed, nodes);
  Random random(~seed);
  const bool resize = random.Chance(0.5);
  if (resize) {
    AddResizing(&profile, &random);
    profile.resize.late_copies = random.Chance(0.5) ? 0.3 : 0;
    profile.resize.introduce = random.Chance(0.3);
  }
  if (profile.name == "mix" && profile.nodes >= 3 && random.Chance(0.35)) {
    AddMistakes(&profile, &random);
    if (resize && nodes == 0 && random.Chance(0.5)) GrowFromOne(&profile, &random);
  }
  if (profile.restore && random.Chance(0.5)) AwaitRestore(&profile);
  if (profile.network.mode == LinkMode::kStream && random.Chance(0.2)) {
    profile.network.mbit = profile.clients.large_tasks > 0 ? 10'000 : random.Between(10, 100);
  }
  return profile;
}

// The timing of kept leases can't be scaled, so nodes get their real timeouts, and faults last longer.
Profile DrawStreamProfile(uint64_t seed, size_t nodes) {
  Profile profile = DrawWithFixedVoters(seed, nodes);
  Random random(~seed);
  profile.streams = true;
  profile.restore = profile.upgrade = false;
  profile.clients = {};
  profile.clock_drift = 0;  // a tenth is more than the half second that a healthy worker's silence leaves
  const replica::Options drawn = std::exchange(profile.options, {});
  profile.options.limits = drawn.limits;
  profile.options.mutex_mode = drawn.mutex_mode;
  profile.options.readmit_wiped = drawn.readmit_wiped;
  profile.options.remember_interval = drawn.remember_interval;
  profile.faults_until = 15 * kSecond;
  profile.faults.interval = {100 * kMillisecond, random.Between(1, 3) * kSecond};
  profile.faults.outage.high = random.Chance(0.5) ? 400 * kMillisecond : 4 * kSecond;
  if (profile.no_call_may_fail) profile.faults.terminate = 0;
  // Nothing heals a disk that is always slow, and the checks expect a calm cluster to commit well within a second.
  profile.disk.sync.high = std::min(profile.disk.sync.high, 30 * kMillisecond);
  profile.disk.stall_chance = 0;
  return profile;
}

const std::vector<NamedBug>& AllBugs() {
  static const std::vector<NamedBug> bugs = {
      // Switches in the code under test.
      {"no_epoch_fencing", 3, 300, "2 promised never falls", PlantedBug::kNoEpochFencing},
      {"commit_from_another_epoch", 3, 300, "7 no two nodes apply different", PlantedBug::kCommitFromAnotherEpoch},
      {"sync_not_atomic", 3, 300, "8 only a higher epoch's SYNC drops", PlantedBug::kSyncNotAtomic},
      {"cluster_time_goes_back", 3, 300, "13 cluster time never falls", PlantedBug::kClusterTimeGoesBack},
      {"lineage_ignored", 3, 300, "16 an older copy", PlantedBug::kLineageIgnored, {}, BringStagingBack},
      {"relay_forgets_duplicates", 3, 300, "19 a relay sends a message on once", PlantedBug::kRelayForgetsDuplicates},
      {"refusal_forgotten",
       3,
       1000,
       "checker 9 a call that certainly failed",
       PlantedBug::kRefusalForgotten,
       {},
       RefuseOften},
      {"stale_lease_token_accepted", 3, 300, "checker 3 no stale token", PlantedBug::kStaleLeaseTokenAccepted},
      {"permission_survives_restart",
       3,
       1000,
       "9 two nodes are in the write section",
       PlantedBug::kPermissionSurvivesRestart,
       {},
       MakeRestless},
      {"mutex_ignores_order", 3, 100, "9 two nodes are in the write section", PlantedBug::kMutexIgnoresOrder},
      {"handover_before_drain", 3, 100, "15 a HANDOVER is true", PlantedBug::kHandoverBeforeDrain},
      {"handover_keeps_admitting", 3, 100, "15 a HANDOVER is true", PlantedBug::kHandoverKeepsAdmitting},
      {"read_without_a_round", 3, 1000, "a linearizable read reflects", PlantedBug::kReadWithoutARound, {}, ReadOften},
      {"token_not_checked", 3, 300, "15 an epoch is raised only", PlantedBug::kTokenNotChecked, {}, RepeatTokens},
      {"dedup_forgotten_at_failover", 3, 300, "checker 6 one task id", PlantedBug::kDedupForgottenAtFailover},
      {"expiry_not_replicated", 3, 300, "7 no two nodes apply different", PlantedBug::kExpiryNotReplicated},
      {"nack_forgotten_by_next_lease",
       3,
       300,
       "checker 9 an answer says",
       PlantedBug::kNackForgottenByNextLease,
       {},
       LeaseAgainSoon},
      {"extension_done_again", 3, 300, "10 at most one live lease per task", PlantedBug::kExtensionDoneAgain},
      {"repeat_is_duplicate", 3, 300, "checker 6 a duplicate", PlantedBug::kRepeatIsDuplicate},
      {"outcome_forgotten", 3, 300, "checker 9 an answer says", PlantedBug::kOutcomeForgotten},
      {"dedup_window_cut_short", 3, 300, "checker 6 one task id", PlantedBug::kDedupWindowCutShort},
      {"settings_changed_again",
       3,
       3000,
       "settings change once, at one index",
       PlantedBug::kSettingsChangedAgain,
       {},
       OperateOften},
      {"refused_later", 3, 3000, "a paused queue", PlantedBug::kRefusedLater, {}, OperateOften},
      {"pause_ignored", 3, 300, "a paused queue", PlantedBug::kPauseIgnored, {}, OperateOften},
      {"priority_ignored",
       3,
       300,
       "higher priorities are delivered first",
       PlantedBug::kPriorityIgnored,
       {},
       OrderOften},
      {"group_overlaps",
       3,
       1000,
       "an ordered group does one task at a time",
       PlantedBug::kGroupOverlaps,
       {},
       OrderOften},
      {"ttl_ignored", 3, 300, "checker 5 at the limit", PlantedBug::kTtlIgnored, {}, OrderOften},
      {"purge_spares_leases", 3, 300, "checker 3 no stale token", PlantedBug::kPurgeSparesLeases, {}, OperateOften},
      {"queue_overflows",
       3,
       300,
       "a queue takes tasks exactly until it is full",
       PlantedBug::kQueueOverflows,
       {},
       OperateOften},
      {"too_many_leased",
       3,
       300,
       "no more tasks are leased than allowed",
       PlantedBug::kTooManyLeased,
       {},
       OperateOften},
      {"rate_ignored", 3, 300, "no queue delivers faster than its rate", PlantedBug::kRateIgnored, {}, OperateOften},
      {"completed_twice", 3, 1000, "a task ends with its follow-up", PlantedBug::kCompletedTwice, {}, OperateOften},
      {"tick_done_again", 3, 1000, "each tick of a schedule", PlantedBug::kTickDoneAgain, {}, OperateOften},
      {"refused_tick_lost", 3, 300, "each tick of a schedule", PlantedBug::kRefusedTickLost, {}, OperateOften},
      {"restored_again", 3, 300, "can't be overwritten", PlantedBug::kRestoredAgain, {}, RestoreAlways},
      {"clock_offset_forgotten",
       3,
       300,
       "17 cluster time keeps pace",
       PlantedBug::kClockOffsetForgotten,
       {},
       CorrectClocksOften},
      {"old_copy_counts", 3, 300, "16 an older copy", PlantedBug::kOldCopyCounts, {}, PutCopiesBack},
      {"time_limit_ignored", 3, 300, "no lease passes its time limit", PlantedBug::kTimeLimitIgnored, {}, OrderOften},
      {"suspects_together", 3, 300, "suspects are delivered apart", PlantedBug::kSuspectsTogether, {}, OrderOften},
      {"follow_up_too_early", 3, 300, "a set adds its follow-up task once", PlantedBug::kFollowUpTooEarly, {}, UseSets},
      {"group_limit_ignored", 3, 300, "no group has more leases", PlantedBug::kGroupLimitIgnored, {}, LimitGroups},
      {"ticks_overlap", 3, 300, "no tick overlaps", PlantedBug::kTicksOverlap, {}, OperateOften},
      {"hold_unsaid", 3, 300, "21 a task that nothing holds back", PlantedBug::kHoldUnsaid, {}, LimitGroups},
      {"hold_invented", 3, 300, "21 a task that is held back", PlantedBug::kHoldInvented, {}, OperateOften},
      {"snooze_uses_attempt", 3, 100, "a snooze is exact", PlantedBug::kSnoozeUsesAttempt, {}, UseControls},
      {"group_rate_ignored", 3, 300, "no group gets tasks faster", PlantedBug::kGroupRateIgnored, {}, UseControls},
      {"group_never_woken", 3, 300, "when a group opens", PlantedBug::kGroupNeverWoken, {}, UseControls},
      {"replacement_loses_place", 3, 100, "takes over the place", PlantedBug::kReplacementLosesPlace, {}, UseControls},
      {"started_task_replaced", 3, 100, "a key replaces exactly", PlantedBug::kStartedTaskReplaced, {}, UseControls},
      {"redriven_not_counted", 3, 300, "a set counts each member", PlantedBug::kRedrivenNotCounted, {}, RedriveMembers},
      {"rotation_ignored", 3, 100, "no ready task starves", PlantedBug::kRotationIgnored, {}, UseControls},
      {"rotation_first", 3, 100, "no ready task starves", PlantedBug::kRotationFirst, {}, UseControls},
      {"snooze_keeps_suspect",
       3,
       300,
       "a group holds up no other",
       PlantedBug::kSnoozeKeepsSuspect,
       {},
       SnoozeSuspects},
      {"refund_forgotten", 3, 300, "a group shows its settings", PlantedBug::kRefundForgotten, {}, UseControls},
      {"shares_ignored", 3, 100, "a free slot goes to the group", PlantedBug::kSharesIgnored, {}, UseControls},
      {"resuming_ignores_pause",
       3,
       300,
       "a paused or snoozed group",
       PlantedBug::kResumingIgnoresPause,
       {},
       RunLongTasks},
      {"old_payload_runs_last", 3, 100, "the newest payload", PlantedBug::kOldPayloadRunsLast, {}, UseControls},
      {"key_overlaps", 3, 100, "one task of a key runs", PlantedBug::kKeyOverlaps, {}, UseControls},
      // A retry that redrives its dead letter hears that it has added the task.
      {"retry_revives", 3, 300, "checker 6 a duplicate", PlantedBug::kRetryRevives, {}, RepeatOften},
      {"parent_abandoned", 3, 300, "a set is abandoned only", PlantedBug::kParentAbandoned, {}, RedriveMembers},
      ResizeBug("config_counts_at_once", 100, "24 a CONFIG makes voters only", PlantedBug::kConfigCountsAtOnce),
      ResizeBug("nominee_keeps_quorum", 1000, "24 a quorum that elects", PlantedBug::kNomineeKeepsQuorum),
      ResizeBug("heartbeat_lacks_voters", 1000, "progress", PlantedBug::kHeartbeatLacksVoters, AimAndWait),
      ResizeBug("cut_below_config", 300, "24 a CONFIG makes voters only", PlantedBug::kCutBelowConfig),
      ResizeBug("ids_without_disks", 300, "11 a blank node counts", PlantedBug::kIdsWithoutDisks, WipeOften),
      ResizeBug("non_voter_gets_promises", 300, "11 only a voter stands", PlantedBug::kNonVoterGetsPromises),
      ResizeBug("late_change_counts", 100, "a late copy of a change", PlantedBug::kLateChangeCounts, SendLateCopies),
      {"other_history_counts", 3, 300, "another history", PlantedBug::kOtherHistoryCounts, {}, PutFirstImageBack},
      {"other_cluster_ignored",
       3,
       100,
       "25 a node serves nothing",
       PlantedBug::kOtherClusterIgnored,
       {},
       ReinstallOften},
      {"restore_joins_any_cluster", 3, 20, "a cluster forms", PlantedBug::kRestoreJoinsAnyCluster, {}, AwaitRestore},
      // Sabotage from outside.
      {"promise_not_synced", 3, 100, "3 synced before said", {}, Sabotage::kPromiseNotSynced},
      {"prepare_not_synced", 3, 100, "3 synced before said", {}, Sabotage::kPrepareNotSynced},
      {"survivors_asserted_before_sync", 3, 300, "3 synced before said", {}, Sabotage::kSurvivorsAssertedBeforeSync},
      {"failed_sync_ignored", 3, 300, "3 synced before said", {}, Sabotage::kFailedSyncIgnored, FailDisksOften},
      {"synced_frame_taken_for_torn",
       3,
       300,
       "6 a leader has every commit",
       {},
       Sabotage::kSyncedFrameTakenForTorn,
       LoseTheNewest},
      {"stale_reads", 3, 3000, "4 same index and hash, same prefix", {}, Sabotage::kStaleReads},
      {"snapshot_without_its_index",
       3,
       300,
       "7 no two nodes apply different",
       {},
       Sabotage::kSnapshotWithoutItsIndex,
       CopyOften},
      {"state_installed_too_early",
       3,
       300,
       "entries are applied in order",
       {},
       Sabotage::kStateInstalledTooEarly,
       CopyOften},
      {"every_event_may_be_dropped",
       3,
       300,
       "a call is answered by its deadline",
       {},
       Sabotage::kEveryEventMayBeDropped,
       FillInboxesOften},
      {"reply_before_commit", 3, 300, "5 committed means Q prepared", {}, Sabotage::kReplyBeforeCommit},
      {"bully_without_promise", 3, 300, "6 a leader has every commit", {}, Sabotage::kBullyWithoutPromise},
      {"longest_log_adopted", 3, 1000, "6 a leader has every commit", {}, Sabotage::kLongestLogAdopted},
      {"leader_keeps_its_own_log", 3, 300, "6 a leader has every commit", {}, Sabotage::kLeaderKeepsItsOwnLog},
      {"every_disk_is_admitted",
       3,
       300,
       "11 a blank node counts in no quorum",
       {},
       Sabotage::kEveryDiskIsAdmitted,
       WipeOften},
      {"replacement_overlooked", 3, 3000, "1 one owner per epoch", {}, Sabotage::kReplacementOverlooked, WipeOften},
      {"relayed_is_the_relays", 5, 300, "16 an older copy", {}, Sabotage::kRelayedIsTheRelays},
      {"blank_prepare_counts", 3, 300, "5 committed means Q prepared", {}, Sabotage::kBlankPrepareCounts, WipeOften},
      {"nothing_is_relayed", 3, 300, "liveness", {}, Sabotage::kNothingIsRelayed},
      {"relay_keeps_the_ttl", 3, 300, "19 a relay sends a message on once", {}, Sabotage::kRelayKeepsTheTtl},
      {"apply_version_not_agreed",
       3,
       100,
       "17 every member can apply a batch",
       {},
       Sabotage::kApplyVersionNotAgreed,
       Upgrade},
      // Bad settings.
      {"leader_keeps_a_hung_disk", 3, 300, "progress", {}, {}, HangDisksForLong, WaitForDisksForEver},
      {"leader_applies_nothing", 3, 300, "progress", {}, {}, StallStoresForLong, WaitForStoresForEver},
  };
  return bugs;
}

Profile ProfileWithout(const NamedBug& bug, uint64_t seed, size_t nodes) {
  Profile profile = DrawWithFixedVoters(seed, nodes);
  Random random(~seed);
  if (bug.resize) AddResizing(&profile, &random);
  profile.clients.large_tasks = 0;  // they reveal none of these bugs
  profile.clients.temporary = false;
  profile.clients.controls = profile.clients.long_steps = 0;
  if (bug.adapt != nullptr) bug.adapt(&profile);
  return profile;
}

Profile ProfileFor(const NamedBug& bug, uint64_t seed, size_t nodes) {
  Profile profile = ProfileWithout(bug, seed, nodes);
  profile.options.planted_bug = bug.planted;
  profile.sabotage = bug.sabotage;
  if (bug.misconfigure != nullptr) bug.misconfigure(&profile);
  return profile;
}

}  // namespace fila::sim
