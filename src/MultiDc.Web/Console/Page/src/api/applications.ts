// The routes of the Applications screen. They need the same permissions, and report problems in the same way, as those in data.ts.
import type { Bytes, Entry } from './data';

/** POST api/applications, with an empty object: at most 200 applications, by name. It reads the nearest replicas. */
export interface FoundApplications {
  applications: Application[];
  /** The keyspaces that could not be read, ready to show. */
  unsearched: string[];
  /** False in the console of an application's own silo, which lacks the other routes. */
  canShow: boolean;
}

export interface Application {
  name: string;
  /** The keyspace of its state. An application whose state is in several is listed once for each. */
  keyspace: string;
  /** The other keyspaces that have its membership tables. */
  membershipKeyspaces: string[];
  /** The number of shards in all these keyspaces. */
  shards: number;
}

/** POST api/applications/status, with `applications` (at most five) and `local`. */
export interface StatusPage { applications: ApplicationStatus[] }

export interface ApplicationStatus {
  name: string;
  keyspace: string;
  /** Such as "on", "off" or "switching". Null if it does not use global grains. */
  mode: string | null;
  hasStreams: boolean;
  /** A cluster whose silos run in several datacenters has an entry for each. */
  clusters: Cluster[];
  /** `remedy` is a command or a sentence. */
  warnings: { text: string; remedy: string | null }[];
}

export interface Cluster {
  name: string;
  /** Null if its silos do not report one. */
  datacenter: string | null;
  /** lost: none of its silos has a lease. registered: it needs no leases, so only its membership table is known. */
  state: 'open' | 'draining' | 'drained' | 'unreachable' | 'lost' | 'registered';
  silos: number;
  /** Its active global grains, up to 10 s ago. */
  grains: number;
}

/**
 * POST api/applications/grains, with `keyspace`, `application`, `local` and `grain`: the grains that this ID can mean, if they are active
 * or have state. Without `grain`: five, active ones first.
 */
export interface GrainPage { grains: Grain[]; hasMore: boolean }

interface NamedGrain {
  /** Its ID as it is in its keys. Send it to read its state. */
  tag: string;
  /** Not null if no silo has recorded the key type of its class, and its ID would be this one if that type is an integer. */
  idIfInteger: string | null;
}

export interface Grain extends NamedGrain {
  /** As the application writes it, such as "cart/ann" or "order/42". */
  id: string;
  /** Null if it is not active. */
  owner: { cluster: string; datacenter: string | null; silo: string } | null;
  /** How often its states have been written. */
  writes: number;
}

/**
 * POST api/applications/states, with `keyspace`, `application`, `local`, and optionally `after` and `type`, which may also be a whole ID:
 * 20 grains, in the order of their keys.
 */
export interface StatePage { grains: StoredGrain[]; next: string | null }

export interface StoredGrain extends NamedGrain {
  /** As the application writes it. */
  id: Bytes;
  /** True if the id is so long that only its beginning and a hash are stored. */
  isShortened: boolean;
  /** The names of its states. */
  states: Bytes[];
}

/**
 * POST api/applications/state, with `keyspace`, `application`, `local`, `tag`, and optionally the name of a `state`, as bytes.
 * POST api/applications/state/download returns the whole content of that state as an attachment.
 */
export interface StateAnswer {
  /** The names of the grain's states, at most 100. */
  names: Bytes[];
  /** The named state, or else the first one. Null if it is not stored. */
  state: GrainState | null;
}

export interface GrainState {
  name: Bytes;
  /** exact: the JSON of an exact copy. binary: Orleans' format. other: that of the application's own serializer. */
  format: 'json' | 'exact' | 'binary' | 'other';
  key: Bytes;
  /** Its value is the state's content, without the headers of its stored format, and has at most 64 KiB. */
  entry: Entry;
}

/** POST api/applications/indexes, with `keyspace`, `application` and `local`. Entries and marks are counted up to `countLimit`. */
export interface IndexPage { indexes: GrainIndex[]; countLimit: number }

export interface GrainIndex {
  /** The name and the version, such as "by-customer.1". */
  id: string;
  /** behind: too many marks. failing: a state is unreadable. leftover: only keys remain. */
  state: 'ready' | 'building' | 'behind' | 'failing' | 'incomplete' | 'leftover';
  shards: number;
  completeShards: number;
  /** The states that the build has passed in the shards that are not complete yet. */
  statesDone: number;
  entries: number;
  marks: number;
  /** The silo that maintains it. Null if none declares it, and for a few seconds before another silo takes over. */
  silo: string | null;
  problem: string | null;
}
