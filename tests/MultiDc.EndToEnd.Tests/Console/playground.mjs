// The playground that ConsoleTests.cs has started, as its routes show it. Each test is run as: node TEST.mjs URL CHROMIUM FOLDER
import { setTimeout as sleep } from 'node:timers/promises';

export const [url, chromiumPath, folder] = process.argv.slice(2);

/** Long enough for a machine that is many times slower than usual. */
export const patienceMs = 120_000;

export async function ask(path, method = 'GET', body = undefined) {
  const answer = await fetch(new URL(path, url), { method, body });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${path}: ${answer.status} ${text}`);
  return text && JSON.parse(text);
}

/** The next report of the released route. */
export async function readOverview() {
  const answer = await fetch(new URL('events', url), { signal: AbortSignal.timeout(patienceMs) });
  let text = '';
  for await (const part of answer.body.pipeThrough(new TextDecoderStream())) {
    const report = /^data: (.*)\n\n/m.exec(text += part);
    if (report) return JSON.parse(report[1]);
  }

  throw new Error(`events: ${answer.status} ${text}`);
}

/** Repeats `attempt` until it does not throw, and returns its result. At the end of the patience, its error counts. */
export async function eventually(attempt) {
  for (const end = Date.now() + patienceMs; ; await sleep(200)) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

/** Runs `during` while the datacenter's process stands still. Returns the moments between which it did. */
export async function paused(datacenter, during) {
  const { processId } = (await ask('api/playground')).datacenters.find(one => one.name === datacenter);
  process.kill(processId, 'SIGSTOP');
  const stoppedAt = Date.now();
  try {
    await during();
    return { stoppedAt, continuedAt: Date.now() };
  } finally {
    process.kill(processId, 'SIGCONT');
  }
}

/** Undoes what an earlier test has left, and waits until the system is safe. */
export async function reset() {
  const { datacenters } = await ask('api/playground/load/stop', 'POST');
  for (const { name } of datacenters) await ask(`api/playground/datacenters/${name}/restart`, 'POST');
  for (const { name } of datacenters) await ask(`api/playground/datacenters/${name}/disk/restore`, 'POST');
  return eventually(async () => {
    const overview = await readOverview();
    if (!overview.survives) throw new Error(`not safe: ${overview.reasons.join('; ')}`);
    return overview;
  });
}
