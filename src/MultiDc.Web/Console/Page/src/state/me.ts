import { computed, signal } from '@preact/signals';
import type { Me } from '../api/data';
import { ask, Failure, pause } from '../api/request';

/** Who looks, or why that is not known. */
export const me = signal<Me | undefined>(undefined);
export const meFailure = signal<Failure | undefined>(undefined);
export const seesSystem = computed(() => me.value?.screens.includes('system') ?? false);

/** Asks again and again, because rights change. */
export async function followMe(): Promise<never> {
  for (;;) {
    try {
      const answer = await ask<Me>('api/me');
      if (JSON.stringify(answer) !== JSON.stringify(me.value)) me.value = answer;
      meFailure.value = undefined;
    } catch (error) {
      meFailure.value = Failure.of(error);
      if (meFailure.value.kind === 'denied') me.value = undefined;
    }

    await pause(me.value ? 15_000 : 1_000);
  }
}
