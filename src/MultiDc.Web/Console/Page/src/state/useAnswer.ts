import { useEffect, useRef, useState } from 'preact/hooks';
import { ask, Failure } from '../api/request';

/** Neither: it loads. Both: the value is old. */
export interface Answer<T> { value?: T | undefined; failure?: Failure | undefined }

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
const passing: Failure['kind'][] = ['unreachable', 'busy', 'noMajority'];

/** Keeps the answer of a route fresh while the tab is visible. It never returns the answer to another question. Null asks nothing. */
export function useAnswer<T>(path: string | null, { body, everyMs, isFinal, turn }: Options<T> = {}): Answer<T> {
  const question = JSON.stringify([path, body]);
  const [last, setLast] = useState<Answer<T> & { question?: string }>({});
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
      const { value, failure }: Answer<T> = await ask<T>(path, body, left.signal)
        .then(value => ({ value }), (error: unknown) => ({ failure: Failure.of(error) }));
      if (left.signal.aborted) return;
      const passes = failure !== undefined && passing.includes(failure.kind);
      setLast(before => ({ question, failure, value: passes && before.question === question ? before.value : value }));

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
      clearTimeout(timer);
    };
  }, [question, everyMs]);
  return last.question === question ? last : {};
}
