// The sandbox's texts in English. In the tour, {top} is the highest node, and a move has a label and what to look at.

export const ENGLISH = {
  tally: "Tally",
  confirmed: "confirmed",
  confirmed_means: "Tasks for which the producer has a receipt",
  done: "done",
  done_means: "Confirmed tasks that a worker has finished",
  waiting: "waiting",
  waiting_means: "Confirmed tasks that the cluster still has",
  repeated: "repeated",
  repeated_means: "How often a worker began a task that had been begun before",
  lost: "lost",
  lost_means: "Confirmed tasks that no worker has finished, and that the cluster no longer has",
  unconfirmed: "Sent, but no receipt yet: {count}.",
  elsewhere: "Ended from outside the sandbox: {count}.",
  reset: "Reset",
  reset_means: "Forgets the tasks that are done or lost",
  checked: "Checked against the cluster.",
  unchecked: "No leader to check against.",

  node: "Node {nodes}",
  kill: "Kill",
  kill_means: "kill -9: the process ends at once",
  restart: "Restart",
  restart_means: "Starts a new process on the same disk",
  freeze: "Freeze",
  freeze_means: "kill -STOP: the process stands still, and its connections stay open",
  thaw: "Thaw",
  thaw_means: "kill -CONT: the process goes on",
  send_here: "Send",
  send_here_means: "Sends a task to this node",
  page_means: "Open this node's own page",
  tasks: "Tasks",
  send_one: "Send 1",
  send_one_means: "Sends a task to the leader, and repeats it until there is a receipt",
  send_ten: "Send 10",
  send_ten_means: "Sends ten tasks at once",
  steady: "Keep sending",
  steady_means: "One task per second",
  steady_off: "Stop sending",
  steady_off_means: "Stops sending a task per second",
  workers: "Workers",
  worker: "Start one",
  worker_means: "Starts fila work, which takes 0.2 s for a task",
  dying_worker: "One that dies",
  dying_worker_means: "Starts a worker that is killed after it has taken a task, before its ack",
  stop_workers: "Stop",
  stop_workers_means: "Stops all workers",
  link: "Link {nodes}",
  links: "Links",
  works: "works",
  works_means: "Carries everything at once",
  slow: "slow",
  slow_means: "Adds 0.1 s in each direction",
  cut: "cut",
  cut_means: "Breaks the connections between these nodes, and lets no new ones through",
  mutex: "Mutex",
  cached: "cached",
  cached_means: "The leader keeps the critical section. Switching restarts the nodes",
  classic: "classic",
  classic_means: "Each node asks for the critical section. Switching restarts the nodes",
  all: "Cluster",
  heal: "Repair all",
  heal_means: "Restarts or thaws every node, and repairs every link",
  wipe: "Wipe all disks",
  wipe_means: "Kills all nodes and workers, deletes the nodes' data, repairs the links, and starts again",
  wipe_warning: "This deletes the data of every node, so all waiting tasks are lost. It can't be undone.",
  cancel: "Cancel",
  gone: "The sandbox does not answer. Start it again in your terminal.",
  too_many_unconfirmed: "Too many tasks have no receipt yet. Repair the cluster first.",
  too_many_waiting: "Too many tasks are waiting. Start a worker first.",
  too_many_workers: "No more workers can start. Stop them first.",

  in_tour: "Tour",
  step: "Tour, step {number} of {count}",
  back: "Back",
  next: "Next",
  seen: "✓ seen",
  watching: "watching …",
  late: "Nothing happens? The first button starts this step again.",
  tour: {
    election: {
      title: "The nodes elect a leader",
      text: "Each line is a real process, and each arrow a message. Use any button at any time: the first button of " +
          "each step repairs the cluster.",
      moves: [[
        "Show the election",
        "The highest id wins (Bully). But it leads only after a majority has sent it a “promise”, so there are never " +
            "two leaders. Click an arrow to see what it means."
      ]],
    },
    commit: {
      title: "A majority confirms a task",
      text: "The producer gets its receipt only when most nodes have the task on disk (two-phase commit).",
      moves: [
        [
          "Send a task to node 1",
          "Node 1 forwards it to the leader, which sends “prepare”. With a majority of “prepare ok”, it is committed. " +
              "Click an arrow: the logs below the diagram show that moment."
        ],
        [
          "Freeze the followers, and send one",
          "Look at the log of node {top}. The outlined entry is prepared, but only on that disk. It is not committed, " +
              "and the tally shows no receipt for it."
        ],
        ["Thaw them", "There is a majority again. The entry is filled in all logs, and the receipt has come."],
      ],
    },
    work: {
      title: "A worker does the task",
      text: "A worker only leases a task. The task stays in the cluster until the worker acknowledges it.",
      moves: [[
        "Send a task, and start a worker",
        "The diagram follows this task: added, leased, acked. Each is a log entry that a majority commits. In the " +
            "tally, “waiting” has become “done”."
      ]],
    },
    failover: {
      title: "The leader fails",
      text: "Break the leader while tasks flow, and watch “lost” in the tally.",
      moves: [
        [
          "Keep sending, with a worker",
          "One task per second is confirmed and done. Node {top} leads: its line is thick."
        ],
        [
          "Kill the leader",
          "Its connections break, so the others notice at once and elect a new leader. The picture stands still at " +
              "that election, but the tally goes on."
        ],
        ["Restart it", "Node {top} catches up, and asks to lead again. The leader finishes its calls, and hands over."],
        [
          "Freeze the leader",
          "Now nothing breaks. The others miss its heartbeats after 0.4 s, and elect again. Press “Thaw” on node " +
              "{top} to see it learn that it no longer leads."
        ],
      ],
    },
    disks: {
      title: "All nodes fail",
      text: "A confirmed task is on disk, so it needs no running process.",
      moves: [
        ["Send three tasks", "No worker runs, so they count as “waiting”."],
        ["Kill all nodes", "No node is left to ask, and the tally says so."],
        [
          "Restart them",
          "Each node reads its log, and they elect a leader. The tally has asked it: all tasks are still there."
        ],
      ],
    },
    redelivery: {
      title: "A worker dies",
      text: "Delivery is at least once. If a lease ends without an ack, another worker gets the task.",
      moves: [
        [
          "Start a worker that dies",
          "It has leased a task, and was killed before its ack. Nobody else gets that task for 5 s."
        ],
        [
          "Start a good worker",
          "When the lease ends, the leader returns the task, and it is leased again. The tally counts it as " +
              "“repeated”. This is why tasks must be safe to repeat."
        ],
      ],
    },
    clock: {
      title: "The nodes agree on the time",
      text: "Leases need one clock. Every 5 s, each follower asks the leader for the time (Cristian).",
      moves: [
        [
          "Show the clock's messages",
          "Of five round trips, the shortest counts. Half of it is the largest error: see “error ms” below."
        ],
        [
          "Slow the link 1–{top}",
          "A round trip now takes 0.2 s, so “error ms” rises to about 100. Wait for the next reading."
        ],
      ],
    },
    routing: {
      title: "A link is cut",
      text: "A node that can't reach the leader asks its neighbours for a way (distance vectors).",
      moves: [
        ["Cut the link 1–{top}", "Node 1 now reaches node {top} through another node. Node {top} still leads."],
        [
          "Send a task to node 1",
          "An arrow with “for {top}” or “for 1” is one hop of a detour. The receipt comes all the same."
        ],
      ],
    },
    mailbox: {
      title: "There is no majority",
      text: "A node that is alone can't confirm anything. It does not refuse calls, but keeps them in a mailbox.",
      moves: [
        [
          "Kill the others, and send to node 1",
          "The list below says that node 1 keeps the call. The tally shows one task without a receipt."
        ],
        ["Restart the others", "There is a leader again. Node 1 passes the call on, and the receipt comes."],
      ],
    },
    mutex: {
      title: "Nodes take turns",
      text: "In classic mode, a node that wants to write asks all others for the critical section (Ricart and " +
          "Agrawala). The older request goes first.",
      moves: [[
        "Switch, and send to all nodes at once",
        "All send “request cs”. The node inside holds back its “reply cs” until it has " +
            "written. Click the arrows: the cards show who holds the section, and who waits."
      ]],
    },
    loss: {
      title: "Can the tally see a loss?",
      text:
          "It compares the receipts with what the workers did and what the cluster has. So it must notice when all disks are wiped.",
      moves: [
        ["Send three tasks", "They are confirmed, and wait on the disks."],
        [
          "Wipe all disks",
          "The new cluster has none of them, so they count as “lost”. Only a backup would help now. That ends the " +
              "tour: reset the tally, and try to lose a task with the other buttons."
        ],
      ],
    },
  },
};
