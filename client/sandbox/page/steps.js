// What the moves of the tour do, and what each must see before it counts as done. Each gets a Scene (tour.js).
// Their texts are in the words_*.js files, under the same names and in the same order. The reader can
// press any button between two moves, so a move repairs what it needs.

import {SHOWN_AT_FIRST} from "../protocol/protocol.js";

const SLOW_CLOCK_MILLISECONDS = 50;

/** @type {(action: string, ids: number[]) => box.Action[]} */
const each = (action, ids) => ids.map((node) => ({do: action, node}));
/** @type {(step: string, task?: string) => (item: Item) => boolean} */
const isStep = (step, task) => ({fields}) => fields.step === step && (!task || fields.task_id === task);

// Breaks the leader with this action, and shows the election of another one.
/** @type {(scene: Scene, action: string) => Promise<void>} */
async function depose(scene, action) {
  await heal(scene);
  await scene.mark();
  await scene.act({do: action, node: scene.top});
  const win = await scene.saw("election_win", ({node}) => node !== scene.top);
  await scene.saw("leader_announce_received", ({at}) => at > win.at);
  scene.view.showLastElection();
}

/** @type {(scene: Scene) => Promise<void>} */
async function heal(scene) {
  scene.live(SHOWN_AT_FIRST);
  await scene.act({do: "heal"});
  await scene.settled();
  await scene.confirmed();
}

// An event at which one node holds the critical section, and another one waits for it.
/** @type {(scene: Scene) => Item|undefined} */
function contest({view: {history}, ids, known}) {
  /** @type {(item: Item) => unknown[]} */
  const sections = ({at}) => ids.map((id) => history.states.sectionOf(id, at));
  /** @type {(item: Item) => boolean} */
  const isNews = (item) => !known.has(item) && !item.fields.call && item.name !== "release_cs";
  return history.visible.find(
      (item) => isNews(item) && ["held", "wanted"].every((one) => sections(item).includes(one)));
}

// Cuts the link between node 1 and the leader, and waits for the detour.
/** @type {(scene: Scene) => Promise<void>} */
async function cut(scene) {
  await scene.act(...each("start", scene.ids), {do: "link", between: [1, scene.top], state: "cut"});
  /** @type {(item: Item) => boolean} */
  const isRoute = ({name, node, fields}) => name === "route" && node === 1 && Number(fields.target) === scene.top;
  await scene.until(() => Number(scene.view.history.items.findLast(isRoute)?.fields.via ?? scene.top) !== scene.top);
  await scene.settled();
}

/** @type {Named<Step>} */
export const STEPS = {
  election: {moves: [(scene) => scene.view.showLastElection()]},
  commit: {
    moves: [
      async (scene) => scene.follow((await scene.send({node: 1}))[0]),
      async (scene) => {
        await heal(scene);
        await scene.act(...each("freeze", scene.ids.slice(0, -1)), {do: "send", count: 1, node: scene.top});
        await scene.until(({nodes, tally}) => !nodes.at(-1)?.leader && tally.unconfirmed);
      },
      heal,
    ],
  },
  work: {
    moves: [async (scene) => {
      const [task] = await scene.send();
      scene.follow(task);
      await scene.act({do: "worker"});
      await scene.until(({tally}) => !tally.waiting);
    }],
  },
  failover: {
    moves: [
      async (scene) => {
        await scene.act({do: "worker"}, {do: "steady", on: true});
        await scene.until(({tally}) => tally.done > scene.tally.done);
      },
      (scene) => depose(scene, "kill"),
      async (scene) => {
        await heal(scene);
        await scene.mark();
        scene.view.showLastElection();
      },
      (scene) => depose(scene, "freeze"),
    ],
  },
  disks: {
    moves: [
      (scene) => scene.send({count: 3}),
      async (scene) => {
        await scene.act(...each("kill", scene.ids));
        await scene.until(({tally}) => !tally.checked);
      },
      async (scene) => {
        await heal(scene);
        await scene.until(({tally}) => tally.checked && tally.lost === scene.tally.lost);
      },
    ],
  },
  redelivery: {
    moves: [
      async (scene) => {
        await scene.send();
        await scene.act({do: "dying_worker"});
        scene.follow((await scene.saw("task_step", isStep("leased"))).fields.task_id);
        await scene.until(({workers}) => !workers);
      },
      async (scene) => {
        await scene.act({do: "worker"});
        await scene.until(({tally}) => tally.repeated > scene.tally.repeated && !tally.waiting);
      },
    ],
  },
  clock: {
    moves: [
      async (scene) => {
        scene.live(["clock"]);
        scene.point(await scene.saw("time_sync", ({node}) => node === 1));
      },
      async (scene) => {
        await heal(scene);
        scene.live(["clock"]);
        await scene.act({do: "link", between: [1, scene.top], state: "slow"});
        scene.point(await scene.saw("time_sync", ({fields}) => Number(fields.error_ms) > SLOW_CLOCK_MILLISECONDS));
      },
    ],
  },
  routing: {
    moves: [
      cut,
      async (scene) => {
        await cut(scene);
        scene.follow((await scene.send({node: 1}))[0]);
      },
    ],
  },
  mailbox: {
    moves: [
      async (scene) => {
        await scene.act(...each("kill", scene.ids.slice(1)));
        await scene.until(({nodes}) => !nodes[0].leader);
        await scene.act({do: "send", count: 1, node: 1});
        await scene.saw("mailbox_push", ({fields}) => fields.calls);
      },
      async (scene) => {
        await heal(scene);
        scene.point(await scene.saw("mailbox_deliver", ({fields}) => fields.calls));
      },
    ],
  },
  mutex: {
    mode: "classic",
    moves: [async (scene) => {
      scene.live(["mutex"]);
      // A write takes so little time that two of them don't always meet.
      let met;
      while (!(met = contest(scene))) {
        const tasks = await scene.act(...scene.ids.map((node) => ({do: "send", count: 2, node})));
        await scene.confirmed();
        await scene.saw("task_step", isStep("added", tasks.at(-1)));
      }
      scene.point(met);
    }],
  },
  loss: {
    wipingMove: 1,
    moves: [
      (scene) => scene.send({count: 3}),
      async (scene) => {
        await scene.act({do: "wipe"});
        await scene.until(({tally}) => tally.lost >= scene.tally.lost + 3);
      },
    ],
  },
};
