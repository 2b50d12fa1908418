// The routes of the screens Data and Services, and doctor's findings. Paths are relative to the page.
// Every POST needs `Content-Type: application/json`. Any status but 200 has a `Problem` as its body (403 may also be plain text).
// Nothing here writes. All texts are users' texts: show them as text.

/** Bytes: a key, a prefix, or a value or its beginning. */
export interface Bytes {
  /** Exactly the bytes. Send this back in requests. */
  base64: string;
  /** For people. If `isText` is false, bytes that are no UTF-8 and control characters are written as \xNN. */
  text: string;
  /** True if the bytes are UTF-8 without control characters other than tab and line ends. */
  isText: boolean;
}

/** Bytes in a request: `base64` from an answer, or `text` that somebody has typed. Neither: empty. */
export interface BytesIn { base64?: string; text?: string }

/** Why there is no answer. */
export interface Problem {
  /**
   * denied (403); invalid (400); unknownKeyspace, absent (404); noScan (409: a keyspace of registers has no list, locks or live changes,
   * but `api/data/value` works); noMajority, restoring (503); busy (429: too many readers or streams, try again).
   */
  kind: 'denied' | 'invalid' | 'unknownKeyspace' | 'absent' | 'noScan' | 'noMajority' | 'restoring' | 'busy';
  /** A sentence for people. */
  message: string;
  /** True if the same request with `local: true` may be answered: offer "Show this datacenter's copy". */
  mayAskLocal: boolean;
}

/** GET api/me: who looks. 403 (plain text) if the visitor may see nothing at all. */
export interface Me {
  /** The name in the visitor's certificate. Null if there is none. */
  user: string | null;
  /** The screens that this person may see. "system" stands for Overview, Keyspaces, Silos and Incident. "data" includes Applications. */
  screens: ('system' | 'data' | 'services')[];
  /** Why "data" and "services" are missing, and what would open them. Null if they are there. */
  dataRefusal: string | null;
  /** The datacenter of the silo that answers. */
  datacenter: string;
}

/** GET api/data/keyspaces: the keyspaces in which this person may read something, by name. */
export interface DataKeyspaces { keyspaces: DataKeyspace[] }

export interface DataKeyspace {
  name: string;
  /** False for a keyspace of registers: only a get by key works. */
  canList: boolean;
  /** A list asks each of them. */
  shardCount: number;
  /** Where this person may read; start there. `[""]`: everywhere. A request for a shorter prefix is denied. */
  prefixes: string[];
}

/** POST api/data/keys -> KeyPage: one page of keys, in the order of their bytes. */
export interface KeysRequest {
  keyspace: string;
  prefix?: BytesIn;
  /** `next` of the page before. */
  after?: string;
  /** 1 to 100. Default: 50. */
  limit?: number;
  /** True: keys with another "/" after the prefix are rolled up into folders. */
  folders?: boolean;
  /** True: read this datacenter's replicas, without a majority. */
  local?: boolean;
}

export interface KeyPage {
  rows: KeyRow[];
  /** Send it as `after`. Null on the last page. A page before the last one may have fewer rows than the limit. */
  next: string | null;
  /** True if it was read with `local`: mark it as possibly old. */
  possiblyOld: boolean;
}

export interface KeyRow {
  /** The whole key, or the whole prefix of a folder with its last "/". */
  key: Bytes;
  /** Null for a folder. Its value has at most 120 bytes. */
  entry: Entry | null;
}

export interface Entry {
  /** The value, or its beginning. */
  value: Bytes;
  /** The length of the whole value. */
  size: number;
  /** True if `value` is only the beginning. */
  isCut: boolean;
  /** The revision of the last change. */
  revision: string;
  /** The revision that created the key. */
  createRevision: string;
  /** How often it was written. */
  version: string;
  /** True if it has a time to live or a lease. `api/data/value` tells how long. */
  expires: boolean;
}

/** POST api/data/value -> ValueAnswer. POST api/data/download -> the whole value as an attachment (404 if the key is absent). */
export interface ValueRequest { keyspace: string; key: BytesIn; local?: boolean }

export interface ValueAnswer {
  key: Bytes;
  /** Null if the key is absent. Its value has at most 64 KiB: the page formats JSON, and shows bytes from `base64`. */
  entry: Entry | null;
  /** How long the key still lives, in milliseconds. Null if it has no end, or if that is not known (see `entry.expires`). */
  ttlMs: number | null;
  /** Its shard, such as "orders/3". */
  shard: string;
  possiblyOld: boolean;
}

/**
 * POST api/data/changes -> text/event-stream, each message `data: <ChangeMessage>\n\n` (read it with fetch: EventSource cannot POST).
 * The first message comes when the watch stands: list the keys after it, and nothing is missed. Then at most four a second, and an
 * empty one every few seconds. Without a majority it is refused, or ends, with "noMajority".
 */
export interface ChangesRequest { keyspace: string; prefix?: BytesIn }

export interface ChangeMessage {
  /** At most 50, oldest first within a shard. */
  changes: Change[];
  /** How many more there were since the last message. They are left out. */
  skipped: number;
  /** Not null in the last message: why the stream ends. After "denied" do not connect again. */
  end: Problem | null;
}

export interface Change {
  key: Bytes;
  /** Null if the key was deleted or has expired. Its value has at most 120 bytes. */
  entry: Entry | null;
  revision: string;
  /** When the silo saw it. */
  at: number;
}

/** POST api/data/locks -> LockPage: the locks, elections and places of semaphores that are held and that this person may read. */
export interface LocksRequest {
  keyspace: string;
  /** The beginning of their names. A user with rights on prefixes sends one of those. */
  prefix?: string;
  /** `next` of the page before. */
  after?: string;
  local?: boolean;
}

export interface LockPage {
  /** At most 50. */
  locks: HeldLock[];
  next: string | null;
  possiblyOld: boolean;
}

export interface HeldLock {
  name: string;
  /** Null for a lock. For a semaphore, the number of the place. */
  place: number | null;
  /** The name that the holder gave itself. */
  holder: string;
  /** The fencing token. */
  token: string;
  /** How long it stays taken if the holder stops renewing. Null if that is not known. */
  ttlMs: number | null;
  key: Bytes;
}

/** POST api/data/grains, with a LocksRequest: the applications with global grains. */
export interface ApplicationPage {
  applications: { name: string; mode: string; clusters: GrainCluster[] }[];
  next: string | null;
  /** False in the console of an application's own silo. */
  canShow: boolean;
}

export interface GrainCluster {
  name: string;
  state: 'open' | 'draining' | 'drained' | 'unreachable';
  silos: number;
  /** Up to 10 s old. */
  grains: number;
}

/** POST api/services -> ServicePage: what was registered through Consul's API, by name. */
export interface ServicesRequest { after?: string; local?: boolean }

export interface ServicePage {
  /** At most 100. */
  services: Service[];
  next: string | null;
  /** Not null if this silo cannot show services, or there is no registry: a sentence, to be shown with `command`. */
  absence: string | null;
  /** A command that shows them or turns them on. */
  command: string | null;
  possiblyOld: boolean;
}

export type Health = 'passing' | 'warning' | 'critical';

export interface Service {
  name: string;
  /** At most 20, of all its instances. */
  tags: string[];
  /** The number of instances in each state, for each datacenter that has any. */
  datacenters: { name: string; passing: number; warning: number; critical: number }[];
}

/** POST api/services/instances -> InstancePage. */
export interface InstancesRequest { service: string; after?: string; local?: boolean }

export interface InstancePage {
  /** At most 50. */
  instances: ServiceInstance[];
  next: string | null;
  possiblyOld: boolean;
}

export interface ServiceInstance {
  id: string;
  datacenter: string;
  node: string;
  address: string;
  port: number;
  /** At most 20. */
  tags: string[];
  status: Health;
  /** `output` has at most 200 characters. */
  checks: { name: string; status: Health; output: string }[];
}

/** GET api/doctor: the findings of `multidc doctor`, for those who see "system". It can take some seconds; it runs at most once in 15 s. */
export interface DoctorAnswer {
  /** When it ran. Null if this silo cannot run it (an application's own silo): show `command` then. */
  at: number | null;
  /** Worst first, at most 100. `remedy` is a command or a sentence. */
  findings: { severity: 'critical' | 'warning' | 'note'; check: string; text: string; remedy: string }[];
  /** The checks that did not run, or whose findings quote keys that this person may not read. */
  unchecked: { check: string; reason: string }[];
  /** The command that shows the same in a shell. */
  command: string;
  /** How many findings and skipped checks did not fit. */
  omitted: number;
}
