/** State that remains while the user visits other pages. It is never stored, because it can contain secrets. */
import { computed, effect, signal, type Signal } from '@preact/signals';
import { session } from '../../api/session.js';

const user = computed(() => session.value && `${session.value.id} ${session.value.name}`);
let ended = new AbortController();

effect(() => {
  if (user.value === undefined) return undefined;
  return () => {
    const previous = ended;
    ended = new AbortController();
    previous.abort();
  };
});

/** A signal that is reset when the session ends. */
export function sessionState<T>(initial: T): Signal<T> {
  const state = signal(initial);
  user.subscribe(() => (state.value = initial));
  return state;
}

/** Aborts when the current session ends. */
export function sessionEnded(): AbortSignal {
  return ended.signal;
}
