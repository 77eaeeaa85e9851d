/** The measurements of the shop. */

/**
 * @typedef {object} Row
 * @property {string} row the name for `--rows`
 * @property {string} operation
 * @property {string} path the route that both shops serve
 * @property {{shop: string, label: string, path: string}} [variant] a second route, which only one shop serves
 * @property {'local'} [consistency] the default of the members' data sources
 * @property {boolean} [isPost]
 * @property {boolean} [isPurchase]
 * @property {number} [workers]
 * @property {number} [readers] the number of further clients that read at the same time
 * @property {number} [onlyOn] the index of the machine that receives all requests
 */

const PURCHASE = { isPost: true, isPurchase: true };
const BUY = { path: '/shop/buy', ...PURCHASE };
const READ_LOCAL = {
  path: '/shop/read',
  consistency: 'local',
  variant: { shop: 'PostgreSQL', label: 'standbys', path: '/shop/read-standby' },
};

/** @type {readonly Row[]} */
export const ROWS = [
  { row: 'read', operation: 'read', path: '/shop/read' },
  { row: 'local', operation: 'local read', ...READ_LOCAL },
  { row: 'local', operation: 'local read on follower', ...READ_LOCAL, workers: 1, onlyOn: 1 },
  { row: 'save', operation: 'save()', path: '/shop/rename', isPost: true },
  {
    row: 'batch',
    operation: 'batch()',
    path: '/shop/buy-batch',
    ...PURCHASE,
    variant: { shop: 'PostgreSQL', label: 'one statement', path: '/shop/buy-in-one-statement' },
  },
  {
    row: 'transaction',
    operation: 'transaction()',
    ...BUY,
    variant: { shop: 'cluster', label: 'unshared', path: '/shop/buy-unshared' },
  },
  ...[6, 48].map((readers) => ({
    row: 'mixed',
    operation: `transaction() beside ${readers} readers`,
    ...BUY,
    workers: 12,
    readers,
  })),
  { row: 'lone', operation: 'transaction() on leader', ...BUY, workers: 1, onlyOn: 0 },
  { row: 'lone', operation: 'transaction() on follower', ...BUY, workers: 1, onlyOn: 1 },
];
export const ROW_NAMES = [...new Set(ROWS.map(({ row }) => row))];

/**
 * @param {Row} row
 * @param {string} shop the name of a shop
 * @returns {{title: string, path: string}[]} the routes of the row that this shop serves
 */
export function routesOf({ path, variant }, shop) {
  const routes = [{ title: shop, path }];
  if (variant?.shop === shop)
    routes.push({ title: `${shop}, ${variant.label}`, path: variant.path });
  return routes;
}
