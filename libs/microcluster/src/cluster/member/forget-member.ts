/** Turns a member into an uninitialized daemon. */
import { hostname } from 'node:os';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { writeKeyPair } from '../../state/certificates/key-pair-files.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { Failpoints } from './failpoints.js';
import type { MemberRuntime } from './member-runtime.js';

export interface ForgetDeps {
  readonly state: StateDirectory;
  readonly identity: MemberIdentity;
  readonly trust: TrustStore;
  readonly runtime: Pick<MemberRuntime, 'close'>;
  readonly failpoints: Failpoints;
}

/**
 * Closes the member, wipes its state and generates a new server key pair.
 *
 * @param keepAs a subdirectory of the state directory. If given, the state is moved there instead of being deleted.
 */
export async function forgetMember(
  { state, identity, trust, runtime, failpoints }: ForgetDeps,
  keepAs?: string,
): Promise<void> {
  await failpoints.reach('reset:begun');
  await runtime.close();
  await failpoints.reach('reset:closed');
  await state.wipe(keepAs);
  await failpoints.reach('reset:wiped');
  await trust.reset();
  await failpoints.reach('reset:trust-emptied');
  const server = await generateKeyPair({ commonName: hostname() });
  await writeKeyPair(state.path, 'server', server);
  identity.reset({ name: hostname(), address: '', server });
  await failpoints.reach('reset:completed');
}
