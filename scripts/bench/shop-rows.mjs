/** The measurements of the shop. `--rows` selects them by `row`. */

const BUY = { path: '/shop/buy', isPost: true, isPurchase: true };
/** `onlyOn` is the index of the machine that receives all requests. `unshared` is a second route for the cluster. */
export const ROWS = [
  { row: 'read', operation: 'read', path: '/shop/read' },
  { row: 'save', operation: 'save()', path: '/shop/rename', isPost: true },
  { row: 'transaction', operation: 'transaction()', ...BUY, unshared: '/shop/buy-unshared' },
  { row: 'lone', operation: 'transaction() on leader', ...BUY, workers: 1, onlyOn: 0 },
  { row: 'lone', operation: 'transaction() on follower', ...BUY, workers: 1, onlyOn: 1 },
];
export const ROW_NAMES = [...new Set(ROWS.map(({ row }) => row))];
