/* Rule 20 of docs/internals/protocol.md, for the model checker Spin. model_test.py runs it.
 *
 * Each epoch has one leader with one log. Leaders are elected, propose, commit and learn of committed CONFIGs in any
 * order: epoch 2 can be elected with late promises after epoch 3 has committed, while epoch 1 still goes on.
 * check_claims says what must hold.
 *
 * To stay small, the model has no messages and no followers. A follower's log is always a prefix of some leader's, so
 * the model assumes that a node has prepared every entry, unless one of its promises says otherwise (`lacking`).
 * It also allows more than the rule does: any node promises to anybody, a leader need not be a voter, no change is
 * refused, and a nominee may have missed all heartbeats. Crashes and lost messages are steps that are not taken.
 *
 * A node here is one disk, and a set of nodes is a bit mask. Not modelled: damaged entries, older copies, progress.
 */

#define EPOCHS_MAX 4
#define INDEX_MAX 9

/* Read from the environment, so that one compiled verifier serves all checks. */
hidden byte NODES, FOUNDERS, EPOCHS, CHANGES, WRITES, REPLACING, FIRST_CLAIM_ONLY;
/* Each of these weakens the rule. */
hidden byte COUNTS_AT_ONCE, NO_BARRIER, KEEPS_VOTERS, KEEPS_QUORUM, TWO_NODES, TWO_PENDING, SUCCESSOR_IGNORED;
hidden byte LEADS_WITHOUT_CONFIG, NO_OLD_QUORUM, NO_NEW_QUORUM, OLD_DISK_PROMISES, BOTH_DISKS_PREPARE;
/* Each of these stops the search at a situation that it must reach. */
hidden byte FIND_TWO_CHANGES, FIND_RIVALS, FIND_LATE_ELECTION, FIND_LATE_COMMIT, FIND_REPLACEMENT;
#define READ(name) c_code { name = getenv(#name) ? atoi(getenv(#name)) : 0; }

typedef Entry {
  byte made;      /* the epoch that it was made in */
  byte voters;    /* from here on; the entry is a CONFIG if they differ from those before */
  byte lacking;   /* nodes that promised a higher epoch before they prepared it in this one */
  byte old, new;  /* the voters by which this leader committed it, if it did */
}
typedef Leader {
  bool elected;
  bool outdated;               /* it has learned from a higher epoch that a CONFIG is committed */
  byte adopted, last, commit;  /* indexes; the barrier follows `adopted` */
  Entry log[INDEX_MAX + 1];
}
Leader leader[EPOCHS_MAX + 1];  /* epoch 0 only has the formation */
byte changes, writes;           /* proposed so far */

/* The choices of one step. */
byte e;              /* the epoch that acts */
byte from, upto;     /* the log that it adopts: (accepted, last index) */
byte teller, known;  /* the CONFIG that it knows to be committed: in whose log, and where */
byte electorate, needed, changeable, nodes;
/* Scratch values, never kept across a choice. */
hidden byte i, x, y, newest, previous, before, after, possible, lost;

#define AT(epoch, index) leader[epoch].log[index]
#define ME leader[e]
#define ALL ((1 << NODES) - 1)
#define SIZE(set) (((set) & 1) + ((set) >> 1 & 1) + ((set) >> 2 & 1) + ((set) >> 3 & 1) + ((set) >> 4 & 1))
#define QUORUM(set) (SIZE(set) / 2 + 1)
#define IS_CONFIG(epoch, index) (index == 0 || AT(epoch, index).voters != AT(epoch, index - 1).voters)
#define SAME(one, other, index) (AT(one, index).made == AT(other, index).made)
#define REPLACES(a, b) (SIZE(a ^ b) == 2 && SIZE(a) == SIZE(b))
/* Rule 14: neither disk counts for the CONFIG that replaces one by the other. */
#define COUNTING(a, b) (REPLACES(a, b) && !BOTH_DISKS_PREPARE -> a & b : a)
#define BOTH_QUORUMS(set, a, b) (SIZE(set & COUNTING(a, b)) >= QUORUM(a) && SIZE(set & COUNTING(b, a)) >= QUORUM(b))
#define BEYOND_CHOSEN(epoch, index) (epoch > from || index > upto)
#define WHEN(condition, action) if :: condition -> action :: else fi
#define REQUIRE(condition) if :: condition :: else -> goto done fi

/* Sets `newest` and `previous` to the indexes of the last two CONFIGs. */
inline find_configs(epoch, length) {
  newest = 0; previous = 0;
  for (i : 1 .. length) { WHEN(IS_CONFIG(epoch, i), previous = newest; newest = i) }
}

inline append(members) {
  AT(e, ME.last + 1).voters = members;
  AT(e, ME.last + 1).made = e;
  ME.last++;
  printf("epoch %d appends entry %d with voters %d\n", e, ME.last, members)
}

/* Any subset that is not empty. */
inline choose_nodes(among) {
  nodes = among;
  do
  :: ((nodes - 1) & among) != 0 -> nodes = (nodes - 1) & among
  :: break
  od
}

/* Heartbeats can bring any CONFIG that any leader has committed, in a lower epoch or a higher one. */
inline hear_of_config() {
  select (teller : 0 .. EPOCHS);
  select (known : 0 .. leader[teller].commit);
  REQUIRE(teller == 0 || known > 0 && IS_CONFIG(teller, known) && AT(teller, known).old != 0)
}

inline learn() {
  WHEN(known > ME.commit && SAME(teller, e, known),
       printf("epoch %d learns from epoch %d that entry %d is committed\n", e, teller, known);
       ME.commit = known; ME.outdated = ME.outdated || teller > e)
}

/* "Electing": whose promises count, and how many are needed. */
inline find_electorate() {
  before = AT(teller, known).voters;
  find_configs(from, upto);
  WHEN(previous > known && !SUCCESSOR_IGNORED, teller = from; known = previous);
  electorate = (KEEPS_VOTERS -> before : AT(teller, known).voters);
  after = AT(from, newest).voters;
  WHEN(COUNTS_AT_ONCE, electorate = after);
  needed = (KEEPS_QUORUM -> QUORUM(before) : QUORUM(electorate));
  WHEN(newest > known && REPLACES(electorate, after) && !OLD_DISK_PROMISES, electorate = electorate & after);
  possible = known <= upto && SAME(teller, from, known) || LEADS_WITHOUT_CONFIG
}

/* Rule 6: can the chosen log be the best among `nodes`? One of them has it, and no commit needed more from them. */
inline check_chosen_log() {
  possible = (nodes & ~AT(from, upto).lacking) != 0;
  for (x : from .. e - 1) {
    for (i : 1 .. leader[x].commit) {
      y = ALL & ~AT(x, i).lacking & ~nodes; before = AT(x, i).old; after = AT(x, i).new;
      WHEN(BEYOND_CHOSEN(x, i) && before != 0 && !BOTH_QUORUMS(y, before, after), possible = false)
    }
  }
}

/* Rules 5, 7 and 9: the promises bind, and the leader adopts the log and appends its barrier. */
inline take_office() {
  for (x : 1 .. e - 1) {
    for (i : 0 .. INDEX_MAX) { WHEN(x >= from && BEYOND_CHOSEN(x, i), AT(x, i).lacking = AT(x, i).lacking | nodes) }
  }
  for (i : 0 .. upto) { AT(e, i).made = AT(from, i).made; AT(e, i).voters = AT(from, i).voters }
  printf("epoch %d is elected by nodes %d, and adopts %d entries from epoch %d\n", e, nodes, upto, from);
  ME.elected = true; ME.adopted = upto; ME.last = upto;
  learn();
  append(AT(e, upto).voters);
  assert(!(FIND_LATE_ELECTION && teller > e && known > leader[from].commit))
}

inline elect() {
  select (from : 0 .. e - 1);
  REQUIRE(leader[from].elected);
  select (upto : leader[from].adopted .. leader[from].last);
  hear_of_config();
  d_step { find_electorate() }
  REQUIRE(possible);
  choose_nodes(electorate);
  REQUIRE(SIZE(nodes) == needed);  /* more promises would only rule out more */
  d_step {
    check_chosen_log();
    WHEN(possible, take_office(); check_claims());
    skip
  }
}

/* "One at a time". */
inline propose_config() {
  d_step { find_configs(e, ME.last); electorate = AT(e, newest).voters }
  REQUIRE(ME.commit > ME.adopted || NO_BARRIER);
  REQUIRE(ME.commit >= newest || TWO_PENDING);
  /* Until the first change, all founders are alike, and so are all other nodes. One of each is enough. */
  changeable = (changes == 0 && !TWO_NODES -> (1 | 1 << FOUNDERS) & ALL : ALL);
  choose_nodes(changeable);
  after = electorate ^ nodes;
  REQUIRE(after != 0 && (SIZE(nodes) == 1 + TWO_NODES || REPLACING && REPLACES(electorate, after)));
  append(after);
  changes++
}

/* "Committing". The voters before and after an entry differ only for a CONFIG. */
inline commit_next() {
  i = ME.commit + 1;
  before = AT(e, i - 1 + NO_OLD_QUORUM).voters;
  after = AT(e, i - NO_NEW_QUORUM).voters;
  WHEN(COUNTS_AT_ONCE, before = AT(e, ME.last).voters; after = before);
  y = ALL & ~AT(e, i).lacking;
  WHEN(BOTH_QUORUMS(y, before, after),
       printf("epoch %d commits entry %d\n", e, i);
       ME.commit = i; AT(e, i).old = before; AT(e, i).new = after; find_witnesses(); check_claims())
}

/* 1. No two commits disagree, and a leader that serves has every entry that a lower epoch ever commits.
 * 2. A leader has these from its election on, except for what an outdated leader commits. */
inline check_claims() {
  for (x : 1 .. EPOCHS) {
    for (y : x + 1 .. EPOCHS) {
      for (i : 1 .. leader[x].commit) {
        lost = AT(x, i).old != 0 && leader[y].elected && !SAME(x, y, i);
        assert(!(lost && (leader[y].commit >= i || leader[y].commit > leader[y].adopted)));
        assert(!lost || leader[x].outdated || FIRST_CLAIM_ONLY)
      }
    }
  }
}

/* After a commit. */
inline find_witnesses() {
  assert(!(FIND_REPLACEMENT && REPLACES(before, after)));
  assert(!(FIND_LATE_COMMIT && e < EPOCHS && leader[e + 1].commit > ME.commit));
  find_configs(e, ME.commit);
  assert(!(FIND_TWO_CHANGES && previous > 0 && AT(e, previous).made < AT(e, newest).made && AT(e, newest).made < e));
  find_configs(e - 1, leader[e - 1].last);
  assert(!(FIND_RIVALS && before != after && !SAME(e - 1, e, newest) && AT(e - 1, newest).voters != after))
}

init {
  atomic {
    READ(NODES); READ(FOUNDERS); READ(EPOCHS); READ(CHANGES); READ(WRITES); READ(REPLACING); READ(FIRST_CLAIM_ONLY);
    READ(COUNTS_AT_ONCE); READ(NO_BARRIER); READ(KEEPS_VOTERS); READ(KEEPS_QUORUM); READ(TWO_NODES); READ(TWO_PENDING);
    READ(SUCCESSOR_IGNORED); READ(LEADS_WITHOUT_CONFIG); READ(NO_OLD_QUORUM); READ(NO_NEW_QUORUM);
    READ(OLD_DISK_PROMISES); READ(BOTH_DISKS_PREPARE);
    READ(FIND_TWO_CHANGES); READ(FIND_RIVALS); READ(FIND_LATE_ELECTION); READ(FIND_LATE_COMMIT); READ(FIND_REPLACEMENT);
    assert(0 < FOUNDERS && FOUNDERS <= NODES && NODES <= 5);
    leader[0].elected = true;
    AT(0, 0).voters = (1 << FOUNDERS) - 1
  }
  do
  :: atomic {
       select (e : 1 .. EPOCHS);
       if
       :: !ME.elected -> elect()
       :: ME.elected && changes < CHANGES -> propose_config()
       :: ME.elected && writes < WRITES -> append(AT(e, ME.last).voters); writes++
       :: ME.commit < ME.last -> d_step { commit_next(); skip }
       :: ME.commit < ME.last -> hear_of_config(); learn()
       :: else
       fi;
done:  e = 0; from = 0; upto = 0; teller = 0; known = 0; electorate = 0; needed = 0; changeable = 0; nodes = 0
     }
  od
}
