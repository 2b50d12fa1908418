import { signal } from '@preact/signals';
import type { Playground } from '../api/playground';
import { ask, Failure, pause } from '../api/request';

/** Undefined outside a playground. */
export const playground = signal<Playground | undefined>(undefined);
export const playgroundFailure = signal<Failure | undefined>(undefined);
export const controlFailure = signal<Failure | undefined>(undefined);

export async function followPlayground(): Promise<void> {
  for (let tries = 0; playground.value || tries < 3; tries++) {
    try {
      // An application may answer unknown paths with something of its own.
      const answer = await ask<Playground | object>('api/playground');
      if (!('load' in answer)) return;
      playground.value = answer;
      playgroundFailure.value = undefined;
    } catch (error) {
      playgroundFailure.value = Failure.of(error);
      if (!playground.value && playgroundFailure.value.kind !== 'unreachable') return;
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
