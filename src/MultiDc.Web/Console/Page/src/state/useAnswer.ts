import { useEffect, useRef, useState } from 'preact/hooks';
import { ask, Failure } from '../api/request';
import { isOutage, noteOutage, outage } from './outage';

/** With neither a value nor a failure, it loads. With both, the value is old. */
export interface Answer<T> {
  value?: T | undefined;
  failure?: Failure | undefined;
  /** True if the failure is the screen's outage, which has its own message. */
  isInOutage?: boolean;
  /** While it loads: the answer to the previous question, such as the page before. */
  earlier?: T | undefined;
}

interface Received<T> extends Answer<T> { question?: string; askedAt?: number; isLate?: boolean }

interface Options<T> {
  /** Makes it a POST. */
  body?: object;
  /** How long to wait before asking again. Without it, only a failed request is repeated. */
  everyMs?: number | undefined;
  /** After such an answer it no longer asks by itself. */
  isFinal?: (value: T) => boolean;
  /** Asks again when this changes. A request that is under way ends first. */
  turn?: number;
}

const retryMs = 2_000;
const passing: Failure['kind'][] = ['unreachable', 'busy', 'noMajority', 'restoring'];

// A silo that hangs reports no failure. One that runs gives up on a shard after 3 s.
const lateAfterMs = 5_000;
const lateness = new Failure('the silo is slow to answer', 'busy');

/** Keeps the answer of a route fresh while the tab is visible. Its value never answers another question. Null asks nothing. */
export function useAnswer<T>(path: string | null, { body, everyMs, isFinal, turn }: Options<T> = {}): Answer<T> {
  const question = JSON.stringify([path, body]);
  const [last, setLast] = useState<Received<T>>({});
  const askAgain = useRef<(() => void) | undefined>(undefined);

  // This comes first, so that it finds nothing to do when the question is new too.
  useEffect(() => askAgain.current?.(), [turn]);
  useEffect(() => {
    if (path === null) return;
    const left = new AbortController();
    let [isBusy, isWanted] = [false, false];
    let timer: number | undefined;
    const later = (ms: number) => { timer = setTimeout(() => { if (document.hidden) later(500); else void load(); }, ms); };
    const load = async () => {
      clearTimeout(timer);
      isBusy = true;
      const askedAt = performance.now();
      const late = setTimeout(() => setLast(before => ({ ...before, isLate: true })), lateAfterMs);
      const { value, failure }: Answer<T> = await ask<T>(path, body, left.signal)
        .then(value => ({ value }), (error: unknown) => ({ failure: Failure.of(error) }));
      clearTimeout(late);
      if (left.signal.aborted) return;
      const passes = failure !== undefined && passing.includes(failure.kind);
      const isInOutage = failure !== undefined && isOutage(path, failure);
      noteOutage(left, isInOutage ? failure : undefined);
      setLast(before => (
        { question, askedAt, failure, isInOutage, value: passes && before.question === question ? before.value : value }));

      // Each refusal is a line in the audit log.
      const isOver = value === undefined ? failure?.kind === 'denied' : isFinal?.(value);
      if (isWanted) later(0);
      else if (passes || failure?.kind === 'unknownKeyspace') later(retryMs); // A restore may be creating it.
      else if (everyMs && !isOver) later(everyMs);
      isBusy = isWanted = false;
    };

    askAgain.current = () => { if (isBusy) isWanted = true; else void load(); };
    void load();
    return () => {
      askAgain.current = undefined;
      left.abort();
      noteOutage(left);
      clearTimeout(timer);
    };
  }, [question, everyMs]);
  if (path === null) return {};
  if (last.question !== question) return { earlier: last.value };

  // Some lists are not polled, and would not notice an outage themselves.
  const current = outage.value;
  const isOutdated = current && !last.failure && (last.askedAt ?? 0) < current.since && isOutage(path, current.failure);
  if (isOutdated) return { value: last.value, failure: current.failure, isInOutage: true };
  return last.isLate && !last.failure ? { value: last.value, failure: lateness } : last;
}
