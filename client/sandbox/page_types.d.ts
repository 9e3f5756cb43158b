// The types that the sandbox's page adds to those of server/web/page_types.d.ts.

// What controls.py sends and takes.
declare namespace box {
  type Node = {id: number, state: string, leader: number | null, url: string | null};
  type Link = {between: number[], state: string};
  type Press = {time_ms: number, button: string, nodes: number[]};
  type Counter = "confirmed" | "done" | "waiting" | "repeated" | "lost" | "unconfirmed" | "elsewhere";
  type Tally = Record<Counter, number> & {checked: boolean};
  type State = {
    run: string, events: api.Event[], events_known: number, tally: Tally, nodes: Node[], links: Link[],
    presses: Press[], cuts: {time_ms: number, links: number[][]}[], mutex_mode: string, steady: boolean,
    workers: number,
  };
  type Action = {
    do: string, node?: number, between?: number[], state?: string, count?: number, on?: boolean, mode?: string,
    button?: string, nodes?: number[],
  };
}

type ProtocolView = import("../../server/web/page/protocol/protocol.js").ProtocolView;
type Scene = import("./page/tour.js").Scene;
// A step of the tour, in steps.js, and its texts.
type Step = {moves: ((scene: Scene) => unknown)[], mode?: string, wipingMove?: number};
type StepWords = {title: string, text: string, moves: string[][]};
