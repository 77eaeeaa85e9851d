/** Preloaded into a daemon. For each request with `?probe=ID`, it logs whether Node is tracking promises. */
import { subscribe } from 'node:diagnostics_channel';

subscribe('http.server.response.finish', ({ request }) => {
  const [, id] = request.url.split('?probe=');
  if (id === undefined) return;
  // Node's promise hooks store an id on each new promise, under a symbol.
  const isTracked = Object.getOwnPropertySymbols(Promise.resolve()).length > 0;
  console.log(`probe ${id}: promise hooks ${isTracked ? 'on' : 'off'}`);
});
