/** Decides whether a recovery may use a member whose database files are damaged. */
import path from 'node:path';
import { assessDamage, type LogDamage } from '@microcluster/dqlite/internal';
import { MicroclusterError } from '../../errors/microcluster-error.js';

/**
 * Says which file of a member's database is damaged, and what a recovery from this member would lose.
 *
 * @returns sentences for the operator, or `undefined` if the files are intact
 */
export function describeDataLoss(stateDir: string): string | undefined {
  const damage = assessDamage(path.join(stateDir, 'database'));
  return damage && describeLoss(damage);
}

/**
 * @param mayDiscard whether the operator has accepted the loss
 * @returns whether the recovery must discard damaged data
 * @throws MicroclusterError `RECOVERY_SOURCE_DAMAGED`
 */
export function checkDamage(stateDir: string, mayDiscard: boolean): boolean {
  const damage = assessDamage(path.join(stateDir, 'database'));
  if (damage === undefined) return false;
  // The first entry is the configuration with which the cluster began.
  const hasData = damage.readableIndex > 1n;
  if (mayDiscard && hasData) return true;
  const otherwise = hasData
    ? 'pass --discard-damaged-data to continue with the readable entries'
    : 'bootstrap a new cluster and restore a backup, because no data is readable here';
  throw new MicroclusterError('RECOVERY_SOURCE_DAMAGED', { loss: describeLoss(damage), otherwise });
}

function describeLoss({ description, readableIndex, storedIndex }: LogDamage): string {
  const readable = `${description}. The log is readable up to entry ${readableIndex}`;
  return readableIndex < storedIndex
    ? `${readable}, but had at least ${storedIndex} entries. All later writes are lost, including acknowledged ones.`
    : `${readable}. Any later write is lost, even if it was acknowledged.`;
}
