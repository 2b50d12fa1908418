import { expect, test, vi } from 'vitest';
import { ask, listen } from './request';

const answerWith = (response: Response) => vi.stubGlobal('fetch', () => Promise.resolve(response));

test('events arrive whole, wherever the stream is cut', async () => {
  const bytes = new TextEncoder().encode('data: {"a":"é\\n"}\n\n: a comment\n\ndata: 2\n\ndata: {"half');
  for (let cut = 0; cut <= bytes.length; cut++) {
    answerWith(new Response(new ReadableStream({
      start(stream) {
        stream.enqueue(bytes.slice(0, cut));
        stream.enqueue(bytes.slice(cut));
        stream.close();
      },
    })));
    const events = [];
    for await (const event of listen('events', undefined, new AbortController().signal)) events.push(event);
    expect(events).toEqual([{ a: 'é\n' }, 2]);
  }
});

test.each([
  [503, 'application/json', '{"kind":"noMajority","message":"m","mayAskLocal":true}', { kind: 'noMajority', mayAskLocal: true }],
  [403, 'text/plain; charset=utf-8', 'not for you\n', { kind: 'denied', message: 'not for you' }],
  [502, 'text/html', '<h1>Bad Gateway</h1>', { kind: 'unreachable', message: 'the request failed with status 502' }],
])('a refusal with the status %i tells why', async (status, type, body, failure) => {
  answerWith(new Response(body, { status, headers: { 'Content-Type': type } }));
  await expect(ask('api/me')).rejects.toMatchObject(failure);
});
