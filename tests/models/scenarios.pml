/* The bounds of each scenario, followed by their defaults. */

#if defined(STEADY) /* One leader, with every step of commits and reads. */
#define TERMS 1
#define WRITES 2
#define DETAILED 1

#elif defined(ELECTION) /* A change of leader, with every step of commits and reads. */
#define DETAILED 1
#define CANDIDATES (A | B)

#elif defined(TWO_ELECTIONS) /* Up to three replicas believe that they lead. */
#define TERMS 3

#elif defined(THREE_ELECTIONS) /* Long enough for figure 3.7 of the Raft dissertation. */
#define TERMS 4
#define SLOW_DISKS 0
#define READERS 0

#elif defined(LEARNER) /* D is a learner, and is promoted. */
#define REPLICAS 4
#define CHANGES 1
#define VOTERS_1 ALL
#define CANDIDATES B
#define SLOW_DISKS A

#elif defined(GROWTH) /* Three voters become four, and then five. */
#define REPLICAS 5
#define CHANGES 2
#define VOTERS_1 (A | B | C | D)
#define VOTERS_2 ALL
#define CANDIDATES C
#define SLOW_DISKS 0
#define READERS B
#define LAST_CHANGE_TERM 1

#elif defined(REPLACEMENT) /* D replaces C through a joint configuration. */
#define REPLICAS 4
#define CHANGES 2
#define JOINT 1
#define VOTERS_1 (A | B | D)
#define CANDIDATES (B | C)
#define SLOW_DISKS 0

#elif defined(REMOVAL) /* The first leader is removed. */
#define CHANGES 1
#define VOTERS_1 (B | C)

#else
#error "Choose a scenario, for example with -DSTEADY."
#endif

#ifndef REPLICAS
#define REPLICAS 3 /* At most 5. */
#endif
#ifndef TERMS
#define TERMS 2 /* A leads term 1. Each election adds a term and an entry. */
#endif
#ifndef WRITES
#define WRITES 1 /* Entries besides those of elections and changes. */
#endif
#ifndef CHANGES
#define CHANGES 0 /* Configuration entries in a log: at most 2. */
#endif
#ifndef LAST_CHANGE_TERM
#define LAST_CHANGE_TERM TERMS /* Later leaders propose no change. */
#endif
#ifndef VOTERS_0
#define VOTERS_0 (A | B | C) /* All other replicas are learners. */
#endif
#ifndef VOTERS_1
#define VOTERS_1 VOTERS_0 /* After the first change. */
#endif
#ifndef VOTERS_2
#define VOTERS_2 VOTERS_1 /* After the second change. */
#endif
#ifndef JOINT
#define JOINT 0 /* Whether configuration 1 also needs a majority of VOTERS_0. */
#endif
#ifndef CANDIDATES
#define CANDIDATES ALL /* Who can win an election. */
#endif
#ifndef READERS
#define READERS ALL /* Who gets reads. */
#endif
#ifndef SLOW_DISKS
#define SLOW_DISKS ALL /* The others flush each entry as they append it. */
#endif
#ifndef DETAILED
#define DETAILED 0 /* See README.md. */
#endif

#if TERMS - 1 + WRITES + CHANGES > 6
#error "A log holds at most six entries."
#endif
