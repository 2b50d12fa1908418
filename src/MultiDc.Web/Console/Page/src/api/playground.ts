// The routes of `multidc playground`. Its own process answers them, so they work while all datacenters are dead.
// It also serves the page's files.
// Every other route is passed on to a silo that lives (the same one, as long as it answers). When that silo dies or hangs, open
// streams END (reconnect at once: another silo answers, whose history and event numbers are its own). With no silo alive, passed-on
// routes give 503 with a plain text. All paths are relative to the page.
//
// GET  api/playground                              -> Playground. 404 outside a playground: show no controls. Cheap: poll it each second.
// POST api/playground/datacenters/{name}/kill      -> Playground. Kills the process at once, as a loss of power would.
// POST api/playground/datacenters/{name}/restart   -> Playground. Starts a killed datacenter on its old data; answers at once ("starting").
// POST api/playground/datacenters/{name}/disk/slow -> Playground. Delays each flush, until disk/restore or a kill.
// POST api/playground/load/start                   -> Playground
// POST api/playground/load/stop                    -> Playground
// The POSTs have no body, need no header, and may be repeated. Refusals are plain text: 403 for another web page, 404 for an unknown name.

export interface Playground {
  /** In the order of their names: dc1, dc2, dc3. */
  datacenters: PlaygroundDatacenter[];
  load: PlaygroundLoad;
  /** For AddMultiDcClient. */
  connectionString: string;
  /** Consul's HTTP API, such as "http://127.0.0.1:8500". */
  consulAddress: string;
}

export interface PlaygroundDatacenter {
  /** The same name as in the console's other routes. */
  name: string;
  /** The state of its process. Offer "Kill" unless it is "killed", and "Restart" if it is. */
  state: 'starting' | 'running' | 'killed';
  /** Null if killed. */
  processId: number | null;
  hasSlowDisk: boolean;
}

/** The load writes new numbered values, and reads every acknowledged one back. The counts go on across stop and start. */
export interface PlaygroundLoad {
  /** Whether it writes. Reading back goes on after a stop, until verified + lost = acknowledged. */
  running: boolean;
  /** Writes that the system confirmed. */
  acknowledged: number;
  /** Acknowledged writes that a later linearizable read has found. It trails `acknowledged` by a second or two. */
  verified: number;
  /** Acknowledged writes that a later linearizable read did not find. The point of it all: this stays 0. */
  lost: number;
  /** Writes that got no confirmation in time, for example without a majority. They are not lost: nobody was promised them. */
  unconfirmed: number;
}
