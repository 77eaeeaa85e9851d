/** Values that survive a reload. */
import { signal, type ReadonlySignal } from '@preact/signals';

type Area = 'localStorage' | 'sessionStorage';

export interface Stored {
  readonly current: ReadonlySignal<string | undefined>;
  set(value: string | undefined): void;
}

/** A name for this console's storage key, lock or channel. A proxy can serve several consoles from one origin. */
export function scopedName(name: string): string {
  return `microcluster:${new URL('.', location.href).pathname}:${name}`;
}

/**
 * If the browser blocks storage, the value lasts until the page is reloaded.
 *
 * @param area all tabs of one console share `localStorage`, while `sessionStorage` ends with its tab
 */
export function stored(name: string, area: Area = 'localStorage'): Stored {
  const key = scopedName(name);
  const read = (): string | undefined =>
    withStorage(area, (storage) => storage.getItem(key)) ?? undefined;
  const current = signal(read());
  addEventListener('storage', (event) => {
    if (event.key === key || event.key === null) current.value = read();
  });
  return {
    current,
    set(value) {
      withStorage(area, (storage) =>
        value === undefined ? storage.removeItem(key) : storage.setItem(key, value),
      );
      current.value = value;
    },
  };
}

function withStorage<T>(area: Area, use: (storage: Storage) => T): T | undefined {
  try {
    return use(window[area]);
  } catch {
    return undefined;
  }
}
