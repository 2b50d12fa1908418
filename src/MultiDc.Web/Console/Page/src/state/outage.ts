import { computed, signal } from '@preact/signals';
import type { Failure } from '../api/request';

interface Outage { failure: Failure; since: number }

const failing = signal<ReadonlyMap<object, Outage>>(new Map());

/** Why the screen cannot read data, and since when. All its cards then fail for the same reason, so the screen says it once. */
export const outage = computed<Outage | undefined>(() => failing.value.values().next().value);

/** True while the viewer reads the replicas of the silo's datacenter, without a majority. */
export const isLocal = signal(false);

export const isOutage = (path: string, { kind }: Failure) =>
  /^api\/(data|applications|services)\b/.test(path) && ['noMajority', 'restoring', 'unreachable'].includes(kind);

/** Notes that a reader's request has failed in an outage. Without a failure, it has succeeded or is no longer needed. */
export function noteOutage(reader: object, failure?: Failure) {
  const next = new Map(failing.peek());
  if (failure) next.set(reader, { failure, since: outage.peek()?.since ?? performance.now() });
  else if (!next.delete(reader)) return;
  failing.value = next;
}
