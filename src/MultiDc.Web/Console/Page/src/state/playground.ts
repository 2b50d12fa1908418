import { signal } from '@preact/signals';
import type { Playground } from '../api/playground';
import { ask, Failure, pause } from '../api/request';

/** Undefined outside a playground. */
export const playground = signal<Playground | undefined>(undefined);
export const playgroundFailure = signal<Failure | undefined>(undefined);
export const controlFailure = signal<Failure | undefined>(undefined);

export async function followPlayground(): Promise<void> {
  for (;;) {
    try {
      playground.value = await ask<Playground>('api/playground');
      playgroundFailure.value = undefined;
    } catch (error) {
      // A playground answers this route itself, so it did just now if it has served the page.
      if (!playground.value) return;
      playgroundFailure.value = Failure.of(error);
    }

    await pause(500);
  }
}

export async function control(action: string): Promise<void> {
  try {
    playground.value = await ask<Playground>(`api/playground/${action}`, {});
    controlFailure.value = undefined;
  } catch (error) {
    controlFailure.value = Failure.of(error);
  }
}
