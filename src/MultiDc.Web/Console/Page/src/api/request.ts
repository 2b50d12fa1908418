import type { Problem } from './data';

/** Why there is no answer. "unreachable": the silo did not say. */
export class Failure extends Error {
  constructor(message: string, readonly kind: Problem['kind'] | 'unreachable', readonly mayAskLocal = false) {
    super(message);
  }

  static of(error: unknown): Failure {
    return error instanceof Failure ? error : new Failure('the silo does not answer', 'unreachable');
  }
}

const patienceMs = 30_000;
const kinds: Record<number, Failure['kind']> = { 400: 'invalid', 401: 'denied', 403: 'denied', 404: 'absent', 429: 'busy', 503: 'busy' };

/** Sends a GET, or a POST if there is a body. Keys travel in bodies: proxies and browsers keep addresses. */
export async function send(path: string, body: object | undefined, signal: AbortSignal): Promise<Response> {
  const post = body && { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(path, { ...post, signal });
  if (response.ok) return response;
  const type = response.headers.get('Content-Type') ?? '';
  if (type.startsWith('application/json')) {
    const { message, kind, mayAskLocal } = await response.json() as Partial<Problem>;
    if (message && kind) throw new Failure(message, kind, mayAskLocal);
  }

  // A proxy's own page of errors says nothing that helps.
  const text = type.startsWith('text/plain') ? (await response.text()).trim() : '';
  throw new Failure(text || `the request failed with status ${response.status}`, kinds[response.status] ?? 'unreachable');
}

export async function ask<T>(path: string, body?: object, signal?: AbortSignal): Promise<T> {
  const timeout = AbortSignal.timeout(patienceMs);
  return await (await send(path, body, signal ? AbortSignal.any([signal, timeout]) : timeout)).json() as T;
}

/** Reads server-sent events. EventSource could not POST, and would not tell why it was refused. */
export async function* listen<T>(path: string, body: object | undefined, signal: AbortSignal): AsyncGenerator<T> {
  const reader = (await send(path, body, signal)).body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) {
    const lines = (rest + part.value).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      if (line.startsWith('data: ')) yield JSON.parse(line.slice('data: '.length)) as T;
    }
  }
}

export const pause = (ms: number) => new Promise(resolve => setTimeout(resolve, ms));
