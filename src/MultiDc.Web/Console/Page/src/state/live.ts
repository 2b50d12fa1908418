import { batch, computed, signal } from '@preact/signals';
import type { Overview, State } from '../api/history';
import { Failure, listen, pause } from '../api/request';
import { seesSystem } from './me';

// A silo reports each second, and waits 1.5 s for those that are silent.
const oldAfterMs = 4_000;
const reopenAfterMs = 8_000;

/** The last report. It stays when no other follows. */
export const overview = signal<Overview | undefined>(undefined);
export const streamFailure = signal<Failure | undefined>(undefined);

// The wall clock, because performance.now() stands still while a laptop sleeps.
const heardAt = signal(Date.now());
const now = signal(Date.now());

export const silenceMs = computed(() => Math.max(0, now.value - heardAt.value));
export const isStale = computed(() => seesSystem.value && silenceMs.value > oldAfterMs);

/** Old data give no verdict. */
export const state = computed<State | 'unknown'>(() => (isStale.value ? undefined : overview.value?.state) ?? 'unknown');

/** The time of the last report by the silo's clock, which the browser's clock need not match. */
export const siloTime = computed(() => (overview.value ? Date.parse(overview.value.at) : Date.now()));

const names = computed(() => overview.value?.datacenters.map(one => one.name).sort().join('/') ?? '');

/** The number of a datacenter's colour, the same on all screens. */
export const hueOf = (datacenter: string) => names.value.split('/').indexOf(datacenter) % 7;

async function readStream(): Promise<void> {
  const silent = new AbortController();
  const waitForNext = () => setTimeout(() => silent.abort(), reopenAfterMs);
  let timer = waitForNext();
  try {
    for await (const next of listen<Overview>('events', undefined, silent.signal)) {
      if (!Object.hasOwn(next, 'state')) throw new Failure('the silo now runs another release: reload this page', 'invalid');
      clearTimeout(timer);
      timer = waitForNext();
      batch(() => {
        overview.value = next;
        streamFailure.value = undefined;
        heardAt.value = now.value = Date.now();
      });
    }
  } catch (error) {
    streamFailure.value = Failure.of(error);
  } finally {
    clearTimeout(timer);
    silent.abort();
  }
}

export async function followSystem(): Promise<never> {
  const tick = () => { now.value = Date.now(); };
  setInterval(tick, 500);

  // Browsers slow the timers of hidden tabs down.
  document.addEventListener('visibilitychange', tick);
  for (;;) {
    if (seesSystem.value) {
      await readStream();
    } else {
      overview.value = undefined;
      heardAt.value = Date.now();
    }

    // Behind a load balancer, another silo answers at once.
    await pause(isStale.value ? 1_000 : 100);
  }
}
