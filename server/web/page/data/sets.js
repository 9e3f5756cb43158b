// Reads sets and their members.

import {read} from "./api.js";

const PAGE_MEMBERS_MAX = 1000;
const MEMBERS_PER_READ = 10;  // so a search through a huge set ends, and goes further when the reader asks for more

// The API's states for each choice of members.
/** @type {Record<string, string[]>} */
export const MEMBER_CHOICES = {
  all: [],
  pending: ["PENDING"],
  done: ["DONE"],
  failed: ["DEAD", "CANCELLED"]
};

/** @type {(name: string, rest?: string) => string} */
export const setPath = (name, rest = "") => `/v1/sets/${encodeURIComponent(name)}${rest}`;
/** @type {(of: {state: string}) => string} */
export const stateOf = ({state}) => state.replace(/.*_/, "").toLowerCase();

// A page can be empty although there are more.
/** @type {(set: api.TaskSet, choice: string, wanted: number, signal: AbortSignal) => Promise<MemberList>} */
export async function readMembers(set, choice, wanted, signal) {
  const states = MEMBER_CHOICES[choice].map((state) => `SET_MEMBER_STATE_${state}`);
  const members = [];
  let [next, reads] = ["", 0];
  do {
    /** @type {object} */
    const query = {states, page_size: Math.min(wanted - members.length, PAGE_MEMBERS_MAX), page_token: next};
    const page = await read(setPath(set.task_id, "/members"), query, signal);
    members.push(...(page.members ?? []));
    next = page.next_page_token;
  } while (next && members.length < wanted && ++reads < wanted / MEMBERS_PER_READ);
  return {members, more: Boolean(next)};
}

/** @typedef {{members: api.SetMember[], more: boolean, problem?: Problem}} MemberList */
