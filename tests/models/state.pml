/* The bounds, the state and the vocabulary of followers.pml. */

/* A set of replicas is a bit mask. */
#define A 1
#define B 2
#define C 4
#define D 8
#define E 16
#define ALL ((1 << REPLICAS) - 1)
#define Has(set, n) (((set) >> (n)) & 1)
#define Count(set) (Has(set, 0) + Has(set, 1) + Has(set, 2) + Has(set, 3) + Has(set, 4))

#include "scenarios.pml"

/* A log is a number with one hexadecimal digit for each entry, the first entry lowest. The digit is the entry's term, plus CHANGE
   if the entry is a configuration. Index 0 stands for the committed entry that began term 1. */
#define CHANGE 8
#define Prefix(log, i) ((log) & ((1 << 4 * (i)) - 1))
#define TermAt(log, i) ((((log) * 16 + 1) >> 4 * (i)) & 7)
#define Agree(one, other, i) (Prefix((one) ^ (other), i) == 0)
#define Min(x, y) ((x) < (y) -> (x) : (y))
#define Max(x, y) ((x) > (y) -> (x) : (y))

/* Configurations are numbered by the changes in the log, so the latest is in force. Only number 1 can be joint. */
#define Configuration(log) (Has(log, 3) + Has(log, 7) + Has(log, 11) + Has(log, 15) + Has(log, 19) + Has(log, 23))
#define Voters(c) ((c) == 0 -> VOTERS_0 : ((c) == 1 -> VOTERS_1 : VOTERS_2))
#define IsJoint(c) (JOINT && (c) == 1)
#define IsMajority(set, voters) (2 * Count((set) & (voters)) > Count(voters))
#define IsQuorum(set, c) quorums[32 * (c) + (set)]
hidden byte quorums[96]; /* Constant after the start. */

typedef Replica {
    int log;
    int disk;     /* What a crash leaves. It keeps a truncated suffix until the next flush. */
    byte last;
    byte durable; /* The log and the disk agree up to here. */
    byte term;
    byte commit;  /* Kept only if DETAILED. */
    bool leads
};

/* The network: everything that has been sent in a term. Any part can arrive at any time, repeatedly or never, even after the
   sender's crash. While the leader leads, this is also its own state. */
typedef Term {
    int entries;
    byte length;
    byte committed;
    byte highestOffer;
    byte offered[REPLICAS];
    byte accepted[REPLICAS]
};

mtype = { Asked, InRound, Answered };

/* The read that is being observed. */
typedef Read {
    mtype phase; /* 0 if there is none. */
    byte reader;
    byte askedIn;
    byte mustSee;
    byte readIndex;
    byte confirmedBy
};

Replica replica[REPLICAS];
Term sent[TERMS + 1];
Read query;
byte newestTerm = 1;
byte writes;

/* The longest log that any replica has committed. Clients may have seen all of it, in acknowledgements or in reads. */
int history;
byte historyLength;

/* Scratch variables, which never outlive a d_step. */
hidden int k, m, holders;

/* Prints a line when the search first meets a situation. check.sh looks for these lines. */
hidden byte met[16];
#define Reach(id, name, condition) if :: !met[id] && (condition) -> met[id] = 1; printf(name) :: else fi
