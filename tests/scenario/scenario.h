// Stories of the protocol as text, played in the simulator's world without chance: perfect links, quick disks, every
// invariant checked after each step. Times are in milliseconds. A line is something that happens or that must hold.
//
// The first line makes the world:
//   nodes 3                        three nodes, and perhaps:
//     without preemption           a higher id that comes back does not take over
//     readmit                      the leader admits wiped disks by itself
//     restore                      all are started with a backup to restore
//     classic                      every node asks for the write section
//     with slow reads              of the journal
//     sync 120                     how long a disk takes to sync
//     delay 30                     how long a message takes
//     jitter 4                     and how much longer it may take
//     heartbeat 25                 the interval instead of 20; the timeout is 100
//     gather 4                     the gather_interval instead of 0
//     relaxed 40                   the relaxed_interval instead of 0
//     window 1000                  the queues' dedup window
//     lag 0                        how many entries a node may lack and still take over
//     singly                       a node gets an entry once it has synced the one before
//     mbit 100                     what each node can send and receive per second; with the default timeouts
//     unpaced 2                    then nodes 1 and 2 write whole messages
//     datagrams                    every message arrives twice, or never if its link is cut
//
// What happens to nodes and links:
//   start 1 2 3 · kill 3 · power loss 3
//   list 1 2 3 at 1 2              the `peers` of nodes 1 and 2 from their next start on, instead of all nodes
//   wipe 3                         a new, empty disk; the node must be down
//   swap 3                         the disk that it had before comes back; the node must be down
//   copy 3 · revert 3              a copy of its disk is kept · and put back; then the node must be down
//   alone 1 [with a task]          it is restarted without `peers` until it leads, and then killed
//   twin 1 [from the copy]         a second machine with this id starts; it has the number after the last node's
//   survivor 3                     before its first start: its disk is of a cluster whose other voters are lost
//   lose 3                         its newest synced records look torn, and are cut off; the node must be down
//   tear 1 2                       power fails while they write: what they were writing can be named, and not read
//   damage 1                       the newest entry on node 1's disk becomes unreadable; the node must be down
//   damage 1 back 2                the same for the entry two before that
//   rot 1 2 · ruin 1 2             their task states can't be copied any more · or used at all
//   run 500                        time passes
//   cut 1 2 · cut 1 > 2            a link, both ways or one way; silently: streams stay open, messages get stuck
//   heal 1 2 · heal 1 > 2 · heal   a link, or all; stuck messages arrive
//   only 1-2 2-3                   all other links are cut, and their streams break
//   throttle 2 10                  with `mbit`: node 2's link now has 10 Mbit/s
//   download 2 64                  with `mbit`: 64 KiB for a client enter node 2's link
//   stall 2 400                    node 2 syncs nothing for so long
//   hang 2 400                     node 2 reads nothing from its journal for so long
//   jam 2 400                      node 2 applies nothing for so long
//   store 3 behind · store 3 ahead node 3's store reports that it can't keep up · that it has caught up
//   fill 1 2                       their disks have little room left
//   flush 2 3                      their task states are on disk, and what those hold leaves their journals
//   jump 2 3600000                 node 2's wall clock jumps
//   replace 1 at 3                 the operator asks node 3 to admit the disk that node 1 has now
//   stop 3                         node 3's process takes no more calls, and its dequeues stop waiting
//
// Calls; `within 200` at the end sets the deadline:
//   enqueue a t1 at 1 [mib 8]      call `a` adds task t1 at node 1, with a payload of 8 MiB
//     [kib 8] [into q]             of 8 KiB, or for queue q
//     [group x] [key k]            in group x, or with the replace key k
//     [for 500] [priority 5]       with a delay, or a priority
//     [ttl 200] [time 200]         with a ttl, or a time limit
//   enqueue a t1,t2 at 1           several tasks in one call
//   dequeue b at 2 [wait 500] [lease 300] [request r]  call `b` takes a task; with the same r, it gets the same
//     [most 8]                     it asks for up to 8 tasks
//   dequeues 3000 at 1 wait 500    the same 3,000 times, in calls without a name
//   ack c t1 of b at 3             call `c` acknowledges t1 with the token that call `b` got; or: nack
//   release c t1 of b at 3         a nack for a task that was not begun
//   snooze c t1 of b for 300 at 3  a nack that snoozes the task and its whole group
//   rate g 10 at 3                 call `g` lets the queue deliver ten tasks per second
//   rate g 10 group x at 3         the same for group x
//   limit g attempts 1 at 3        call `g` gives each task one attempt; or: time 200, ttl 200
//   pause g group x at 3           or: resume
//   skip k 60000 at 1              call `k` lets cluster time catch up by a minute; later ones are copies of it
//   read d at 2
//   transfer e to 1 at 2           call `e` asks node 2 for node 1 as leader
//   leave f at 3                   node 3's process is about to end: call `f` is done when another node leads
//   add h 4 at 3                   call `h` makes node 4 a voter, within 2 s; or: remove, validate (an addition)
//   admit h 1 at 3                 call `h` admits the disk that node 1 has now
//   introduce h 4 at 3             call `h` gives the cluster the address of node 4
//   late h at 2                    a late copy of call `h` arrives, which knows the voters of that time
//   cancel a                       the client of call `a` goes away
//
// What is waited for; `within 200` at the end sets for how long:
//   a is done                      the call ends so; or: is refused, is unknown
//   a is done first                it put the task in
//   a is done again                another call had put it in: a duplicate with the first receipt
//   b got t1 attempt 2 · b got nothing
//   a is on 2 disks                it is done, and its receipt counts so many nodes
//   c says ok                      or: already done, stale, not found
//   h answers no_majority 1 2      the ConfigurationStatus of a change, and the nodes that it blames
//   voters 1 2 3 at 1 4            nodes 1 and 4 take these for the voters
//   leader 3                       node 3 serves, and no other does in a higher epoch
//   some leader                    any node serves
//   event mailbox_push             a node has traced such an event since this was last asked
//   message forward_reply 3->1     node 3 sends node 1 such a message, or did a moment ago
//   committed 2                    node 2 has applied all that any node has
//   ready 1                        node 1 has caught up
//   aside 1                        node 1 is set aside
//   unlisted 4 at 1                node 1 has no address for node 4
//   member 1                       node 1 knows that its disk is admitted
//
// What must hold now, or for a while:
//   a is open                      the call has not ended
//   entries 2 · entries any        after 50 ms, the log has grown by so many entries since the last such line
//   leaders 1                      so many have led so far
//   never request_cs               no node has traced such an event
//   unsynced 1 at most 2           so many entries wait for node 1's disk
//   lags 1                         node 1 has not caught up
//   not member 1                   node 1's disk stands in no configuration
//   not admitted 1                 node 1's disk is not in the newest configuration that is decided
//   no leader 500                  nobody serves
//   relays nothing 500             no relay carries a message
#ifndef FILA_TESTS_SCENARIO_SCENARIO_H_
#define FILA_TESTS_SCENARIO_SCENARIO_H_

#include <string>

#include "server/common/planted_bug.h"

namespace fila::sim {

// Plays a story; empty if all of it held, otherwise the line that did not, and the end of the trace.
std::string Play(const std::string& story, PlantedBug bug = PlantedBug::kNone);
// The same for a story that begins with three nodes led by the third.
std::string PlayThree(const std::string& story);

}  // namespace fila::sim

#endif  // FILA_TESTS_SCENARIO_SCENARIO_H_
