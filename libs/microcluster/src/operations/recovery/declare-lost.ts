/** Signs the declaration that stops the lost members if they come back (protocol.md, "Recovery"). */
import { createHash } from 'node:crypto';
import path from 'node:path';
import { pendingIdentityFile } from '../../cluster/certificates/pending-identity.js';
import { readPreviousIdentities } from '../../cluster/certificates/previous-identities.js';
import { fingerprintOf, publicKeyIdOf } from '../../state/certificates/inspect.js';
import { loadKeyPair } from '../../state/certificates/key-pair-files.js';
import { DECLARATION, lostMarkFile } from '../../state/recovery-declaration.js';
import type { RecoveryPlan } from './plan.js';

/** Returns one declaration for each of this member's keys, because a lost member may have missed a rotation. */
export async function declareLost(
  stateDir: string,
  { members, lost = [] }: Pick<RecoveryPlan, 'members' | 'lost'>,
): Promise<string[]> {
  const mark = await lostMarkFile.read(path.join(stateDir, 'database'));
  if (lost.length === 0 && mark === undefined) return [];
  const idsOf = (isLost: boolean): string[] =>
    members
      .filter(({ name }) => lost.some((member) => member.name === name) === isLost)
      .map(({ id }) => String(id));
  const earlier = mark && DECLARATION.read(mark.declaration)?.claims;
  const overrules = earlier?.id;
  // The marker certificates are unique, and an interrupted recovery uses the same ones again.
  const unique = JSON.stringify(lost.length > 0 ? lost : (overrules ?? ''));
  const claims = {
    id: createHash('sha256').update(unique).digest('hex'),
    clusterKey: publicKeyIdOf((await loadKeyPair(stateDir, 'cluster'))?.certificate ?? '') ?? '',
    kept: idsOf(false),
    lost: idsOf(true),
    overrules,
  };
  const signed = [
    await loadKeyPair(stateDir, 'server'),
    await pendingIdentityFile.read(stateDir),
    ...(await readPreviousIdentities(stateDir)),
  ]
    .filter((pair) => pair !== undefined)
    .map(({ certificate, privateKey }) =>
      DECLARATION.sign({ ...claims, signer: fingerprintOf(certificate) }, privateKey),
    );
  // A member that repeats a recovery adopts its declaration, because the lost members would overrule that one.
  const isRepeated = earlier?.lost.some((id) => claims.lost.includes(id));
  return mark?.isKept && isRepeated ? [mark.declaration, ...signed] : signed;
}
