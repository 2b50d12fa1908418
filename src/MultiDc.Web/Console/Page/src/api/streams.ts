// The routes of the view Streams. They exist only where `api/data/grains` answers with `canShow`.

export interface StreamsRequest {
  keyspace: string;
  application: string;
  /** As provider:namespace:key. */
  stream?: string | undefined;
  /** `next` of the page before. */
  after?: string;
  /** True: only those with a backlog, an absent subscriber or parked events. */
  behind?: boolean;
  local?: boolean;
}

export interface Progress {
  /** The events that are yet to be handled. For a stream, by its slowest subscriber. */
  backlog: number;
  /** The age of the oldest of them. */
  lagSeconds: number;
  parked: number;
}

/** POST api/data/streams. With `behind`, a page before the last one can be empty. */
export interface StreamPage { streams: Stream[]; next: string | null }

export interface Stream extends Progress { stream: string; events: number; bytes: number; subscriptions: number; absent: number }

/** POST api/data/subscriptions: those of one stream. */
export interface SubscriptionPage { subscriptions: Subscription[]; next: string | null }

export interface Subscription extends Progress {
  subscription: string;
  consumer: string;
  kind: 'implicit' | 'explicit' | 'client';
  cluster: string | null;
  isAbsent: boolean;
}

/** POST api/data/parked: the parked events of one stream, or of all. */
export interface ParkedPage { events: ParkedEvent[]; next: string | null }

export interface ParkedEvent { stream: string; token: string; subscription: string; consumer: string; parkedAt: string; error: string }
