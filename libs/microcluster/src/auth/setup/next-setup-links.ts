/** The link that opens a member's setup page after its reset or removal. */
import type { DaemonState } from '../../cluster/member/daemon-state.js';
import type { Peers } from '../../cluster/peers/peers.js';
import type { ManagementServer } from '../../http/servers/management-server.js';
import { parseValue } from '../../protocol/parse-body.js';
import { NEXT_SETUP_LINK_PATH, setupLinkSchema, type SetupLink } from '../../protocol/setup.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { SetupCode } from './setup-code.js';
import type { Setup } from './setup.js';

export interface NextSetupLinksDeps {
  readonly setup: Pick<Setup, 'isEnabled' | 'isOpen'>;
  readonly code: Pick<SetupCode, 'link' | 'discard' | 'isPermanent'>;
  readonly server: Pick<ManagementServer, 'url' | 'fingerprint'>;
  readonly trust: Pick<TrustStore, 'byName' | 'onChange'>;
  readonly lifecycle: Pick<DaemonState, 'name'>;
  readonly peers: Pick<Peers, 'with'>;
}

const PEER_TIMEOUT_MS = 5_000;

/** A member does not accept the code, so the link can exist before the machine leaves its cluster. */
export class NextSetupLinks {
  /** The members that have received the generated code. */
  private readonly recipients = new Set<string>();

  constructor(private readonly deps: NextSetupLinksDeps) {
    deps.trust.onChange((members) => {
      const isMember = (recipient: string): boolean =>
        members.some(({ name }) => name === recipient);
      if (this.recipients.values().every(isMember)) return;
      this.recipients.clear();
      // A removed member must not control this machine later. This member's own reset also empties the store.
      // If the deletion fails, the next start repeats it.
      if (deps.lifecycle.name === 'ready') deps.code.discard().catch(() => undefined);
    });
  }

  /** @returns `null` if this machine has no setup page */
  async own(): Promise<SetupLink['link']> {
    const { setup, code, server } = this.deps;
    const { url, fingerprint = null } = server;
    if (url === undefined || !setup.isEnabled) return null;
    // This call deletes the previous code if no earlier one has, so that no later one deletes the new code.
    await setup.isOpen();
    return { url: await code.link(url), fingerprint };
  }

  /** @returns `null` also for the code on the machine's label, which a member could still use after its own removal */
  async forPeer(name: string | undefined): Promise<SetupLink['link']> {
    if (await this.deps.code.isPermanent()) return null;
    if (name !== undefined) this.recipients.add(name);
    return this.own();
  }

  /** @returns `null` also if the member fails, or is a Go member. Neither must prevent its removal. */
  async of(name: string, signal: AbortSignal): Promise<SetupLink['link']> {
    const { trust, peers } = this.deps;
    const member = trust.byName(name);
    if (member === undefined) return null;
    try {
      const reply = await peers.with(member.address, (client) =>
        client.request('POST', NEXT_SETUP_LINK_PATH, { signal, timeoutMs: PEER_TIMEOUT_MS }),
      );
      return parseValue(setupLinkSchema, reply, 'setup link').link;
    } catch {
      signal.throwIfAborted();
      return null;
    }
  }
}
