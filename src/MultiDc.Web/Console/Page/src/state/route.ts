import { signal } from '@preact/signals';

function read(): string[] {
  try {
    return location.hash.split('/').slice(1).filter(Boolean).map(decodeURIComponent);
  } catch {
    // A mistyped address leads to the first screen.
    return [];
  }
}

/** The parts of the address after "#/": the screen, and what it shows. Never a key. */
export const route = signal(read());

export const addressOf = (...parts: (string | number)[]) => `#/${parts.map(encodeURIComponent).join('/')}`;

addEventListener('hashchange', () => { route.value = read(); });
