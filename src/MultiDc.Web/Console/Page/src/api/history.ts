// The routes of Overview, Keyspaces and shards, Silos and Incident. All are for administrators. Paths are relative to the page.
// Times are Unix milliseconds, except the released `at` of Overview and of its events, which are ISO 8601.
// Terms and indexes of released fields are JSON numbers and can pass 2^53: show `commitText`.
// While the silo has not looked at the system yet (its first second), api/keyspaces, api/ring and api/silos answer 503 with plain text: ask
// again.

/**
 * safe: every shard survives the loss of any one datacenter.
 * noReserve: every shard serves or elects a leader (up to 5 s), but the loss of some datacenter would stop one. down: some shard cannot
 * serve.
 */
export type State = 'safe' | 'noReserve' | 'down';

/** GET events: server-sent events, one Overview each second. */
export interface Overview {
  at: string;
  /** The system's name. */
  system: string;
  /** The datacenter of the silo that serves this page. */
  seenFrom: string;
  /** The same as state === "safe". */
  survives: boolean;
  /** Why the state is not "safe", in lower-case sentences without a full stop. */
  reasons: string[];
  datacenters: Datacenter[];
  keyspaces: { name: string; shards: number; places: string[]; isChanging: boolean }[];
  /** Now, for the whole system. */
  traffic: Traffic;
  moves: Move[];
  /** At most 200, those with the most bytes left first. */
  catchUps: CatchUp[];
  /** The last 50 events of history, latest first. */
  events: { at: string; text: string; isLoss: boolean }[];
  state: State;
  /** True if state is "noReserve" and nothing has failed: the system is built so (one datacenter). Show it calmly, not as an alarm. */
  isAsBuilt: boolean;
  /** All shards, with the ring's own one, and those of them that cannot serve now. */
  shards: number;
  unavailableShards: number;
  /** The consoles of silos that this one knows, also of those that do not answer. At most 50. Keep them for when this silo dies. */
  consoles: { datacenter: string; silo: string; url: string; answers: boolean }[];
}

export interface Datacenter {
  name: string;
  answers: boolean;
  /** Why it does not answer. */
  trouble: string | null;
  /** Whether every shard goes on without it now. */
  isDispensable: boolean;
  leaders: number;
  replicas: number;
  /** Its greatest lag, in log entries. */
  behind: number;
  /** Its silos that answer. */
  silos: { name: string; leaders: number; replicas: number; problem: string | null; isLeaving: boolean }[];
  /** How it reaches each other datacenter. Empty if it does not answer. roundTrip: milliseconds. trouble: the last error of a lost link. */
  links: { to: string; isUp: boolean; roundTrip: number | null; trouble: string | null }[];
  traffic: Traffic;
  /** If it does not answer: when it was last heard. Null if it answers, or if nobody who answers has heard it. */
  lastHeard: number | null;
  /** Its silos that do not answer. replicas: as last known, null if unknown. */
  lostSilos: { name: string; replicas: number | null }[];
  /** What to do, in sentences; commands stand between backticks. Empty if nothing is lost. */
  advice: string[];
  /** Its silos that are degraded or recovering, whether or not they answer. */
  slowSilos?: SlowSilo[];
}

export interface SlowSilo {
  silo: string;
  /** A recovering silo is quick again, but gets no leaders yet. */
  state: 'degraded' | 'recovering';
  cause: 'disk' | 'process' | 'network';
  /** The same words as in `multidc status`. */
  text: string;
}

/** Durations are milliseconds, null without requests. */
export interface Traffic {
  readsPerSecond: number;
  writesPerSecond: number;
  readP50: number | null;
  readP99: number | null;
  writeP50: number | null;
  writeP99: number | null;
}

/** part: how much has been copied, 0 to 1. */
export interface Move { replica: string; from: string | null; to: string | null; detail: string; part: number | null }

/** A replica that is behind. What is not known is null, and so is writeBytesPerSecond unless writers are slowed. */
export interface CatchUp {
  replica: string;
  needsSnapshot: boolean;
  bytesLeft: number | null;
  secondsLeft: number | null;
  writeBytesPerSecond: number | null;
}

/** GET shards?keyspace=NAME&skip=N: at most 50 shards, the worst first. Both parameters are optional. */
export interface ShardPage { shards: Shard[]; total: number }

/** POST place with {keyspace, key}: where a key lives. */
export interface KeyPlace { shard: Shard | null; problem: string | null }

export interface Shard {
  /** "orders/3". */
  name: string;
  /** The leader's datacenter. Null: none. */
  leader: string | null;
  /** The leader's. Without a leader the last known ones, and isOld is true. */
  term: number;
  commit: number;
  commitText: string;
  isOld: boolean;
  survives: boolean;
  state: State;
  /** Its replicas that answer. behind: lag in log entries. */
  replicas: { datacenter: string; silo: string; leads: boolean; isWitness: boolean; behind: number }[];
  /** Its replicas that do not answer. silo: the last known one. */
  lostReplicas: { datacenter: string; silo: string | null; isWitness: boolean }[];
  /** A keyspace of registers: one row, no leader, no term. */
  hasRegisters: boolean;
  /** Bytes of keys and values. Null if not known: leaders begin to count when api/keyspaces or api/ring is asked, so ask again. */
  bytes: number | null;
  /** Its load: log entries committed each second. */
  writesPerSecond: number;
}

/** GET api/keyspaces?skip=N: at most 50 keyspaces, by name. */
export interface KeyspacePage { keyspaces: Keyspace[]; total: number }

export interface Keyspace {
  name: string;
  shards: number;
  /** The state of its worst shard. */
  state: State;
  kind: 'hash' | 'range' | 'registers';
  /** Where each shard has replicas. */
  places: { datacenter: string; replicas: number; isWitness: boolean }[];
  isChanging: boolean;
  /** True while a restore has closed it to clients. */
  isRestoring: boolean;
  /** Its other settings that are set, ready to show, such as {name: "preferred leaders", value: "east, west"}. */
  settings: { name: string; value: string }[];
  /** The number of its shards that each datacenter leads. */
  leaders: Record<string, number>;
  /** Null if the size of some shard is not known. */
  bytes: number | null;
  writesPerSecond: number;
  /** The greatest lag of a replica, in log entries. */
  behind: number;
}

/** GET api/ring?keyspace=NAME: its shards in their order, in at most 256 arcs. 404 if there is no such keyspace. */
export interface Ring { keyspace: string; shards: number; arcs: Arc[] }

export interface Arc {
  /** The number of its first shard, and how many it has: 1, unless the keyspace has more than 256. */
  first: number;
  count: number;
  /** The datacenter that leads most of them. Null: none has a leader. */
  leader: string | null;
  /** The state of the worst. */
  state: State;
  behind: number;
  bytes: number | null;
  writesPerSecond: number;
}

/** GET api/silos?skip=N: at most 200 silos, by datacenter and name. Moves are in Overview. */
export interface SiloPage { silos: Silo[]; total: number }

/** What a silo does not tell is null. */
export interface Silo {
  datacenter: string;
  name: string;
  /** False: all else is as last known. */
  answers: boolean;
  problem: string | null;
  isLeaving: boolean;
  leaders: number | null;
  replicas: number | null;
  version: string | null;
  /** HOST:PORT. */
  address: string | null;
  /** The URL of its console. */
  console: string | null;
  startedAt: number | null;
  /** The heap of .NET, and its limit. residentBytes: all memory of the process. */
  memoryBytes: number | null;
  memoryLimitBytes: number | null;
  residentBytes: number | null;
  /** The disk of its store. Null with PostgreSQL or a store in memory. */
  diskFreeBytes: number | null;
  diskTotalBytes: number | null;
  /** When its certificate and its authority's end. Null without TLS. */
  certificateEnd: number | null;
  authorityEnd: number | null;
}

/** GET api/history: the last hour, as columns for uPlot. At most 720 points and 200 events. Ask again every `stepMs`. */
export interface History {
  stepMs: number;
  /** The start of each step, ascending without holes, from the oldest that any silo remembers. */
  at: number[];
  /** Each column is as long as `at`. Null: no silo has a figure for that step. */
  readsPerSecond: (number | null)[];
  writesPerSecond: (number | null)[];
  /** Requests that silos could not serve: no leader, no majority, overload. */
  errorsPerSecond: (number | null)[];
  /** Milliseconds. Null also without requests. */
  readP50: (number | null)[];
  readP99: (number | null)[];
  writeP50: (number | null)[];
  writeP99: (number | null)[];
  /** Reads and writes that each datacenter's leaders answered. Null: it has no figure (paused or dead). */
  datacenters: { name: string; requestsPerSecond: (number | null)[] }[];
  /** The spans of the incidents, to shade in the charts. to: null while it lasts. */
  outages: { what: string; from: number; to: number | null }[];
  /** Latest first. They can be older than the figures. */
  events: HistoryEvent[];
  /** As in Incidents. */
  downtimes?: Downtime[];
}

export type EventKind =
  | 'lastHeard' | 'elected' | 'firstCommit' | 'back' | 'caughtUp' // the steps of an incident
  | 'stoodStill' | 'started' | 'change';

export interface HistoryEvent {
  at: number;
  kind: EventKind;
  /** A lower-case sentence without a full stop, such as "east leads 12 shards that west led". */
  text: string;
  isLoss: boolean;
  /** The datacenter that it is about. */
  datacenter: string | null;
}

/** GET api/incidents: the last 20 of each, latest first. */
export interface Incidents { incidents: Incident[]; downtimes?: Downtime[] }

/** A time in which the state was "down". */
export interface Downtime {
  from: number;
  /** Null while it lasts. */
  to: number | null;
  /** The most shards that were down at once, and all shards then. */
  shardsDown: number;
  shards: number;
  /** The datacenters whose consoles have seen it. */
  seenFrom: string[];
  /** Its start and its end. */
  timeline: HistoryEvent[];
}

export interface Incident {
  /** Such as "datacenter west did not answer", "silo w2 of west does not answer", "east and west did not reach each other". */
  title: string;
  datacenter: string;
  /** Null: the whole datacenter. */
  silo: string | null;
  /** The five steps. Null: it has not happened (yet), or was not needed (it led nothing). */
  lastHeard: number;
  elected: number | null;
  firstCommit: number | null;
  back: number | null;
  caughtUp: number | null;
  /** The number of shards that got another leader. */
  shardsElected: number;
  /** What the silo itself said afterwards ("silo x of west stood still for 20 s"), or else the last error of the link. */
  cause: string | null;
  /** The steps and what else belongs to it, oldest first, at most 20. */
  timeline: HistoryEvent[];
  /** True if a downtime began with it. */
  stoppedService?: boolean;
  /** When it fell silent again before it had caught up. `back` and `caughtUp` then belong to the last of these outages. */
  recurrences?: number[];
}
