import { useEffect, useState } from 'preact/hooks';
import { ask, Failure } from '../api/request';

/** Neither: it loads. Both: the value is old. */
export interface Answer<T> { value?: T | undefined; failure?: Failure | undefined }

interface Options {
  /** Makes it a POST. */
  body?: object;
  /** How long to wait before asking again. Without it, only a failed request is repeated. */
  everyMs?: number | undefined;
  /** Asks again when this changes. */
  turn?: number;
}

const retryMs = 2_000;
const passing: Failure['kind'][] = ['unreachable', 'busy', 'noMajority'];

/** Keeps the answer of a route fresh while the tab is visible. It never returns the answer to another question. Null asks nothing. */
export function useAnswer<T>(path: string | null, { body, everyMs, turn }: Options = {}): Answer<T> {
  const question = JSON.stringify([path, body]);
  const [last, setLast] = useState<Answer<T> & { question?: string }>({});
  useEffect(() => {
    if (path === null) return;
    const left = new AbortController();
    let timer: number | undefined;
    const later = (ms: number) => { timer = setTimeout(() => { if (document.hidden) later(500); else void load(); }, ms); };
    const load = async () => {
      try {
        const value = await ask<T>(path, body, left.signal);
        if (left.signal.aborted) return;
        setLast({ question, value });
        if (everyMs) later(everyMs);
      } catch (error) {
        if (left.signal.aborted) return;
        const failure = Failure.of(error);
        const passes = passing.includes(failure.kind);
        setLast(before => ({ question, failure, value: passes && before.question === question ? before.value : undefined }));
        if (passes || everyMs) later(retryMs);
      }
    };

    void load();
    return () => {
      left.abort();
      clearTimeout(timer);
    };
  }, [question, everyMs, turn]);
  return last.question === question ? last : {};
}
