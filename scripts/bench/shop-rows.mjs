/** The measurements of the shop. */

/**
 * @typedef {object} Row
 * @property {string} row the name for `--rows`
 * @property {string} operation
 * @property {string} path the route that both shops serve
 * @property {{shop: string, label: string, path: string, consistency?: 'leader'}[]} [variants] further routes, which only one shop serves
 * @property {string} [query] the query string for all routes
 * @property {'local'} [consistency] the default of the members' data sources
 * @property {boolean} [isPost]
 * @property {boolean} [isPurchase]
 * @property {number} [workers]
 * @property {number} [readers] the number of further clients that read at the same time
 * @property {number} [onlyOn] the index of the machine that receives all requests
 */

const PURCHASE = { isPost: true, isPurchase: true };
const OPTIMISTIC = { shop: 'cluster', label: 'optimistic', path: '/shop/buy-optimistic' };
const UNSHARED = { label: 'unshared', path: '/shop/buy-unshared' };
const BUY = { path: '/shop/buy', ...PURCHASE, variants: [OPTIMISTIC] };
const READ_LEADER = { shop: 'cluster', label: 'leader', path: '/shop/read', consistency: 'leader' };
const READ_LOCAL = {
  path: '/shop/read',
  consistency: 'local',
  variants: [{ shop: 'PostgreSQL', label: 'standbys', path: '/shop/read-standby' }],
};

/** @type {readonly Row[]} */
export const ROWS = [
  { row: 'read', operation: 'read', path: '/shop/read', variants: [READ_LEADER] },
  { row: 'local', operation: 'local read', ...READ_LOCAL },
  { row: 'local', operation: 'local read on follower', ...READ_LOCAL, workers: 1, onlyOn: 1 },
  { row: 'save', operation: 'save()', path: '/shop/rename', isPost: true },
  {
    row: 'batch',
    operation: 'batch()',
    path: '/shop/buy-batch',
    ...PURCHASE,
    variants: [{ shop: 'PostgreSQL', label: 'one statement', path: '/shop/buy-in-one-statement' }],
  },
  {
    row: 'transaction',
    operation: 'transaction()',
    ...BUY,
    variants: [{ shop: 'release', ...UNSHARED }, { shop: 'cluster', ...UNSHARED }, OPTIMISTIC],
  },
  { row: 'wait', operation: 'transaction() that waits 20 ms', ...BUY, query: '?waitMs=20' },
  { row: 'mixed', operation: 'transaction() beside 48 readers', ...BUY, workers: 12, readers: 48 },
  { row: 'hot', operation: 'transaction() on one row', ...BUY, query: '?id=1' },
  { row: 'lone', operation: 'transaction() on leader', ...BUY, workers: 1, onlyOn: 0 },
  { row: 'lone', operation: 'transaction() on follower', ...BUY, workers: 1, onlyOn: 1 },
];
export const ROW_NAMES = [...new Set(ROWS.map(({ row }) => row))];

/**
 * @param {Row} row
 * @param {string} shop the name of a shop
 * @returns {{title: string, path: string, consistency?: string}[]} the routes of the row that this shop serves
 */
export function routesOf({ path, consistency, variants = [], query = '' }, shop) {
  const own = variants.filter((variant) => variant.shop === shop);
  return [
    { title: shop, path: path + query, consistency },
    ...own.map((variant) => ({
      title: `${shop}, ${variant.label}`,
      path: variant.path + query,
      consistency: variant.consistency ?? consistency,
    })),
  ];
}
