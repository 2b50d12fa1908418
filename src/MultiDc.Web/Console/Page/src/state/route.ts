import { batch, signal } from '@preact/signals';

function read(): string[] {
  try {
    return location.hash.split('/').slice(1).filter(Boolean).map(decodeURIComponent);
  } catch {
    // A mistyped address leads to the first screen.
    return [];
  }
}

/** The parts of the address after "#/": the screen, and what it shows. It can have a folder, but never a whole key. */
export const route = signal(read());

/** What belongs to this entry of the browser's history, but must not be in its address. */
export const detail = signal<unknown>(history.state);

export const addressOf = (...parts: (string | number)[]) => `#/${parts.map(encodeURIComponent).join('/')}`;

function follow() {
  batch(() => {
    route.value = read();
    detail.value = history.state;
  });
}

/** Goes to an address, from which the browser's Back button returns. */
export function visit(address: string, hidden: unknown = null) {
  if (address === location.hash && JSON.stringify(hidden) === JSON.stringify(history.state)) return;
  history.pushState(hidden, '', address);
  follow();
}

/** Completes the present address. */
export function amend(address: string) {
  history.replaceState(history.state, '', address);
  follow();
}

addEventListener('popstate', follow);
