/** Checks that the shop's database holds exactly the purchases that its clients made. */

/**
 * @typedef {object} Totals
 * @property {number} balances the sum of all balances
 * @property {number} amounts the sum of all purchases
 * @property {number} purchases the number of purchases
 */

/**
 * @param {Totals} before
 * @param {Totals} after
 * @param {number} acknowledged the number of purchases with a successful response
 * @returns {string[]} a message for each violation
 */
export function violationsOf(before, after, acknowledged) {
  const paid = before.balances - after.balances;
  const charged = after.amounts - before.amounts;
  const stored = after.purchases - before.purchases;
  const violations = [];
  if (paid !== charged) {
    violations.push(`the balances fell by ${paid}, but the new purchases add up to ${charged}`);
  }
  if (stored !== acknowledged) {
    violations.push(`${acknowledged} purchases were acknowledged, but ${stored} were stored`);
  }
  return violations;
}
