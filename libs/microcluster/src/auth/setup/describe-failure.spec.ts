import { once } from 'node:events';
import { createServer } from 'node:net';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { expect, it } from 'vitest';
import { requireDistinctName, requireTokenName } from '../../cluster/join/admit.js';
import { join, member } from '../../cluster/join/join-request.fixture.js';
import {
  memberExists,
  tokenExpired,
  tokenInUse,
  tokenNotFound,
} from '../../database/sql/database-errors.js';
import { describeError } from '../../errors/error-mapping.js';
import { failedWith } from '../../errors/failed-with.js';
import { explain } from '../../errors/hints.js';
import { noLeader } from '../../errors/no-leader.js';
import { PROBLEMS } from '../../errors/problems.js';
import {
  listenFailed,
  requireNotAccepting,
  tryListening,
} from '../../http/listeners/listen-address.js';
import { Address } from '../../protocol/address.js';
import { describeExtensionsMismatch } from '../../protocol/extensions.js';
import { describeFailure } from './describe-failure.js';

const INTERNAL = /core_|Core[A-Z]|ctl\b|tokens add| --\w|chown|dmesg|MICROCLUSTER/;

function thrownBy(action: () => void): unknown {
  try {
    return action();
  } catch (error) {
    return error;
  }
}

/** What the page shows after a member has sent this response. */
async function shownFor(status: number, error: string, reason?: string): Promise<string> {
  const { address } = await member({ status, error, reason });
  const text = await join([address], 0).then(String, describeFailure);
  expect(text).not.toMatch(INTERNAL);
  return text;
}

it.each([
  [tokenNotFound(), 'was revoked'],
  [tokenExpired(), 'has expired'],
  [tokenInUse('n2'), 'Another machine is joining'],
  [thrownBy(() => requireTokenName({ name: 'n2', anyName: false }, 'n3', [])), 'for "n2" but'],
  [memberExists('name'), 'already has this name'],
  [thrownBy(() => requireDistinctName('N2', [{ name: 'n2' }])), 'already has this name'],
  [memberExists('address'), 'already has this address'],
  [memberExists('certificate'), 'copy of a member'],
  [noLeader(), 'is not ready'],
])(
  'says what to do after the rejection "%s", and relies only on its reason',
  async (error, expected) => {
    const { status, text, reason } = describeError(error);
    expect(await shownFor(status, text, reason)).toContain(expected);
    expect(await shownFor(status, 'Reworded', reason)).toMatch(/“Add member”|try again/);
  },
);

it.each([
  [404, 'CoreTokenRecord not found', 'was revoked'],
  [500, 'Token expired', 'The token has expired. In the console'],
  [500, 'Joining server certificate SAN does not contain join token name', 'Enter the name'],
  [500, 'Remote with address "10.0.0.3:8443" exists', 'already has this address'],
  [409, 'This "core_cluster_members" entry already exists', 'already has this name'],
  [409, memberExists('name').message, 'already has this name'],
  [409, memberExists('address').message, 'already has this address'],
  [
    409,
    'The token for "n2" is being used by another join. Wait for that join to finish, or issue a new token',
    'issue a new token',
  ],
  [
    409,
    'The name "N2" differs only in case from the member "n2"; join with another name',
    'join with another name',
  ],
  [500, describeExtensionsMismatch(['a'], ['a', 'b']), 'different releases'],
  [500, describeExtensionsMismatch(['a'], ['b']), 'different releases'],
  [500, 'Microcluster node membership is inconsistent across core_cluster_members (a)', 'Overview'],
  [503, 'Database is offline', 'is not ready'],
  [
    503,
    'Database is waiting for an upgrade: 1 cluster members have not yet received the update',
    'same release',
  ],
  [500, 'UNIQUE constraint failed: core_token_records.name', 'The operation has failed. Try again'],
])(
  'says what to do after %i %s from a Go member or 0.6, without a reason',
  async (status, text, expected) => {
    expect(await shownFor(status, text)).toContain(expected);
  },
);

it('names an address that is unreachable', async () => {
  const address = await freeAddress();
  expect(await join([address]).catch(describeFailure)).toContain(
    `${address}: nothing listens there. Check that the members are on`,
  );
});

it('says what to do about a port that is in use', async () => {
  const address = Address.parse(await freeAddress());
  const where = { host: address.host, port: address.port };
  await using other = createServer((socket) => socket.destroy()).listen(where);
  await once(other, 'listening');
  const advice = `uses port ${address.port}. Stop that program`;

  expect(await requireNotAccepting(address).catch(describeFailure)).toContain(advice);
  expect(describeFailure(await tryListening(where).catch(listenFailed))).toContain(advice);
});

it('names no command for any problem of the catalog', () => {
  for (const problem of Object.values(PROBLEMS))
    expect(describeFailure(new Error(explain(problem)))).not.toMatch(INTERNAL);
});

it("does not mistake a hook's error for the cluster's", () => {
  const message = 'License server: Token expired; renew the license';
  expect(describeFailure(new Error(message))).toBe(message);
  const wrapped = thrownBy(() => failedWith('Failed to check the license')(tokenExpired()));
  expect(describeFailure(wrapped)).toBe('Failed to check the license: Token expired');
});
