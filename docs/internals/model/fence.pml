/* The fences of a quorum: C clients acquire one lease at three servers that keep no time at all. README.md in this
   folder explains it.

   A configuration is a set of -D flags; scripts/model has those that are checked.
     C        clients (2)
     ROUNDS   attempts of each, one after the other (1)
     CLOCKS   so many times a server's clock makes it grant a higher fence than the next one (0)
   Asserted is P_FENCE: a lease that is acquired has a fence that no other had, and a higher one than all that were
   acquired before the attempt began.
   Mutants, each without one rule: the M_ flags. */
#ifndef C
#define C 2
#endif
#ifndef ROUNDS
#define ROUNDS 1
#endif
#ifndef CLOCKS
#define CLOCKS 0
#endif
#ifndef P_FENCE
#define P_FENCE
#endif
#define N 3
#define MAJORITY 2

/* The servers. */
byte holder[N];                   /* whose token the key holds; 0: it is free */
byte stored[N];                   /* the fence in meta */
byte clocks;
#ifdef M_FORGET
byte forgotten;
#endif

/* Of all leases that were acquired. */
byte highest;
bool used[32];

/* What a client knows of server i: the fence that it granted (0: none), and the one that it stores now. */
#define GRANTS ((granted[0] > 0) + (granted[1] > 0) + (granted[2] > 0))
#ifdef M_EXCEEDED
#define FITS(i, f) (granted[i] > 0 && (f) <= known[i])
#else
#define FITS(i, f) (granted[i] > 0 && granted[i] <= (f) && (f) <= known[i])
#endif
#ifdef M_ONE_ROUND
#define AGREED(f) (GRANTS >= MAJORITY && (f) == top)
#else
#define AGREED(f) (FITS(0, f) + FITS(1, f) + FITS(2, f) >= MAJORITY)
#endif
#ifdef M_RAISE
#define MAY_RAISE(i) (1)
#else
#define MAY_RAISE(i) (holder[i] == id)
#endif

/* src/lua/quorum/acquire.lua */
inline ask(i) {
  asked[i] = 1;
  if
  :: holder[i] == 0 ->
     holder[i] = id; stored[i]++;
     if
     :: clocks < CLOCKS -> clocks++; stored[i]++
     :: skip
     fi;
     granted[i] = stored[i]; known[i] = stored[i];
     if :: known[i] > top -> top = known[i] :: else fi
  :: else
  fi }

/* src/lua/quorum/raise.lua */
inline raise(i) {
  if
  :: MAY_RAISE(i) ->
     if :: stored[i] < top -> stored[i] = top :: else fi;
     known[i] = stored[i];
     if :: known[i] > top -> top = known[i] :: else fi
  :: else -> granted[i] = 0
  fi }

inline acquired(f) {
  assert(f > highest_before && !used[f]);
  used[f] = 1;
  if :: f > highest -> highest = f :: else fi }

#define TO_RAISE(i) (GRANTS >= MAJORITY && granted[i] > 0 && known[i] < top)

proctype Client(byte number) {
  byte id, round, top, highest_before;
  byte granted[N], known[N];
  bool asked[N];
  do
  :: round == ROUNDS -> break
  :: round < ROUNDS ->
     d_step {
       id = 1 + number * ROUNDS + round; top = 0; highest_before = highest;
       granted[0] = 0; granted[1] = 0; granted[2] = 0;
       asked[0] = 0; asked[1] = 0; asked[2] = 0 }
     do
     :: atomic { !asked[0] -> ask(0) }
     :: atomic { !asked[1] -> ask(1) }
     :: atomic { !asked[2] -> ask(2) }
     :: atomic { TO_RAISE(0) -> raise(0) }
     :: atomic { TO_RAISE(1) -> raise(1) }
     :: atomic { TO_RAISE(2) -> raise(2) }
     :: atomic { granted[0] > 0 && AGREED(known[0]) -> acquired(known[0]); break }
     :: atomic { granted[1] > 0 && AGREED(known[1]) -> acquired(known[1]); break }
     :: atomic { granted[2] > 0 && AGREED(known[2]) -> acquired(known[2]); break }
     :: break                     /* it gives up */
     od;
     round++                      /* what it holds is released, or expires: see Expiry */
  od }

/* Whatever the clocks do, and whether its holder released it or not: a lease may be gone at any moment. */
proctype Expiry() {
end:
  do
  :: atomic { holder[0] > 0 -> holder[0] = 0 }
  :: atomic { holder[1] > 0 -> holder[1] = 0 }
  :: atomic { holder[2] > 0 -> holder[2] = 0 }
#ifdef M_FORGET
  :: atomic { forgotten == 0 -> forgotten = 1; holder[0] = 0; stored[0] = 0 }
#endif
  od }

init {
  byte i;
  atomic {
    run Expiry();
    do
    :: i < C -> run Client(i); i++
    :: else -> break
    od } }
