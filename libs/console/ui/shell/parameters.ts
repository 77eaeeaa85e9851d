/** The query in the URL's fragment, which has the state of a list: `#/data/tables/items?search=db&offset=50`. */
import { computed, signal } from '@preact/signals';
import { route } from './router.js';

const changes = signal(0);

export const parameters = computed(() => {
  // The address changes with the route, and with each call of `setParameters()`.
  void [route.value, changes.value];
  return new URLSearchParams(location.hash.replace(/^[^?]*/, ''));
});

/** Replaces the entry of the browser's history, so that Back leaves the list. `undefined` removes a parameter. */
export function setParameters(values: Readonly<Record<string, string | undefined>>): void {
  const query = new URLSearchParams(parameters.peek());
  for (const [name, value] of Object.entries(values)) {
    if (value === undefined) query.delete(name);
    else query.set(name, value);
  }
  const path = location.hash.replace(/\?.*/, '') || '#/';
  history.replaceState(null, '', query.size === 0 ? path : `${path}?${query}`);
  changes.value += 1;
}
