/** Completes this member's move once its database is open. */
import { sleep } from '@microcluster/dqlite/internal/timers';
import { isGoPeer } from '../../client/peer-kind.js';
import { memberExists } from '../../database/sql/database-errors.js';
import { MOVE_ANNOUNCEMENT_PATH } from '../../protocol/member-move.js';
import { isLost } from '../../state/trust/lost-member.js';
import type { CoreTables } from '../records/core-tables.js';
import { moveJournal } from './move-journal.js';
import type { MoveDeps } from './move-member.js';

export interface SettleDeps extends MoveDeps {
  readonly coreTables: Pick<CoreTables, 'writeEarly'>;
}

/**
 * Gives this member's row the address at which its node is running. The row differs after the only voter has moved, and
 * after a member has abandoned a move.
 *
 * @returns `false` if no move is pending, in which case it changes nothing
 */
export async function claimAddress({ state, identity, coreTables }: SettleDeps): Promise<boolean> {
  if ((await moveJournal.pending(state.path)) === undefined) return false;
  const { name, address } = identity;
  await coreTables.writeEarly(
    async ({ members }) => {
      const owner = await members.byAddress(address);
      if (owner !== undefined && owner.name !== name) throw memberExists('address');
      if (owner === undefined) await members.updateAddress(name, address);
    },
    { idempotent: true },
  );
  await moveJournal.begin(state.path, { phase: 'switched' });
  return true;
}

/** Tells the online members this member's address. It retries the others in the background, until `signal` aborts. */
export async function announceAddress(deps: MoveDeps, signal: AbortSignal): Promise<void> {
  const { failpoints, logger } = deps;
  const informed = new Set<string>();
  const isComplete = await announce(deps, informed, signal);
  await failpoints.reach('move:announced');
  if (isComplete) return;
  keepAnnouncing(deps, informed, signal).catch((error: unknown) => {
    if (!signal.aborted) logger.warn({ event: 'address-not-announced', error });
  });
}

async function keepAnnouncing(
  deps: MoveDeps,
  informed: Set<string>,
  signal: AbortSignal,
): Promise<void> {
  do {
    await sleep(deps.args.heartbeatIntervalMs, { signal });
  } while (!(await announce(deps, informed, signal)));
}

/** Ends the move if all members are now in `informed`, and returns whether they are. */
async function announce(
  { args, state, identity, peers }: MoveDeps,
  informed: Set<string>,
  signal: AbortSignal,
): Promise<boolean> {
  const rest = peers.others().filter((member) => !informed.has(member.name) && !isLost(member));
  const options = { body: { address: identity.address }, signal, timeoutMs: args.timeouts.probe };
  const replies = await peers.callEach(rest, (client) =>
    client.request('PUT', MOVE_ANNOUNCEMENT_PATH, options),
  );
  signal.throwIfAborted();
  for (const reply of replies) {
    if ('answer' in reply || isGoPeer(reply.error)) informed.add(reply.member.name);
  }
  if (rest.some(({ name }) => !informed.has(name))) return false;
  // A repair may have begun meanwhile, and needs the journal.
  if ((await moveJournal.pending(state.path))?.phase === 'switched')
    await moveJournal.end(state.path);
  return true;
}
