/** Calls the application on other members, without waiting for a witness that is offline. See DESIGN.md. */
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { mapWithLimit } from '../../async/concurrency-limiter.js';
import { SingleFlight } from '../../async/single-flight.js';
import type { BeginningRequest, MicroclusterClient } from '../../client/microcluster-client.js';
import type { DatabaseRuntime } from '../../database/engine/database-runtime.js';
import { isWitnessAt } from '../../database/engine/shared-layout.js';
import { isClientError } from '../../errors/client-error.js';
import { isWitnessRejection, witnessResponse } from '../../errors/witness-rejection.js';
import { CorePath } from '../../http/core-router/core-path.js';
import { isCorePath } from '../../http/listeners/request-target.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { PeerAnswer, Peers } from '../peers/peers.js';

/** A call that succeeds within this many milliseconds causes no query. */
const CHECK_AFTER_MS = 100;
const HOOKS_PATH = '/core/internal/hooks/';

type Call<T> = (client: MicroclusterClient, member: TrustedMember) => Promise<T>;

export interface ApplicationPeersDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts'>;
  readonly peers: Pick<Peers, 'with'>;
  readonly runtime: { readonly opened: Pick<DatabaseRuntime, 'layout'> };
}

export class ApplicationPeers {
  private readonly memberRoutes: { method: string; path: CorePath; runsOnWitness: boolean }[] = [];
  private readonly layout = new SingleFlight(async () =>
    this.deps.runtime.opened.layout(this.probeSignal()),
  );

  constructor(private readonly deps: ApplicationPeersDeps) {}

  /** Declares a `@MemberRoute()`, which belongs to the application although its path is under `/core`. */
  addMemberRoute({ method, path }: { method: string; path: string }, runsOnWitness: boolean): void {
    this.memberRoutes.push({ method, path: new CorePath(path), runsOnWitness });
    // As in the router, a literal segment takes precedence over a parameter.
    this.memberRoutes.sort((a, b) => a.path.variables - b.path.variables);
  }

  /** Like {@link Peers.callEach}, but omits a witness if it does not serve the request, or is offline for a hook. */
  async callEach<T>(
    members: readonly TrustedMember[],
    call: Call<T>,
    { atOnce = false } = {},
  ): Promise<PeerAnswer<T>[]> {
    const ask = (member: TrustedMember): Promise<PeerAnswer<T>[]> => this.ask(member, call);
    return (await (atOnce ? Promise.all(members.map(ask)) : mapWithLimit(members, ask))).flat();
  }

  /** Those of `members` that were witnesses at their last start. Concurrent callers share one read. */
  async witnessesAmong(members: readonly TrustedMember[]): Promise<TrustedMember[]> {
    const layout = await this.layout.result(timeLimit(this.deps.args.timeouts.request));
    return members.filter(({ address }) => isWitnessAt(layout, address));
  }

  private async ask<T>(member: TrustedMember, call: Call<T>): Promise<PeerAnswer<T>[]> {
    const timers: NodeJS.Timeout[] = [];
    let omitsLastRequest: (() => Promise<boolean>) | undefined;
    const signalFor = ({ method, path }: BeginningRequest): AbortSignal => {
      const request = new AbortController();
      let verdict: Promise<boolean> | undefined;
      const omits = (): Promise<boolean> =>
        // A malformed path is left to the recipient.
        (verdict ??= this.omits(member, method, path).catch(() => false));
      const check = async (): Promise<void> => {
        if (await omits()) request.abort(witnessResponse());
      };
      timers.push(setTimeout(() => void check(), CHECK_AFTER_MS));
      omitsLastRequest = omits;
      return request.signal;
    };
    try {
      const answer = await this.deps.peers
        .with(member.address, (client) => call(client, member), { signalFor })
        .finally(() => timers.forEach((timer) => clearTimeout(timer)));
      return [{ member, answer }];
    } catch (error) {
      return isWitnessRejection(error) || (await omitsLastRequest?.()) ? [] : [{ member, error }];
    }
  }

  private async omits(member: TrustedMember, method: string, url: string): Promise<boolean> {
    const [path = ''] = url.split('?');
    const isHook = path.startsWith(HOOKS_PATH);
    if (!isHook && this.isServedByWitness(method, path)) return false;
    if ((await this.witnessesAmong([member])).length === 0) return false;
    // A witness that is online runs the hooks of the framework, and of providers with `@RunsOnWitness()`.
    return !isHook || this.isOffline(member.address);
  }

  private isServedByWitness(method: string, path: string): boolean {
    if (!isCorePath(path)) return path === '/';
    const route = this.memberRoutes.find((it) => it.method === method && it.path.match(path));
    return route?.runsOnWitness ?? true;
  }

  private isOffline(address: string): Promise<boolean> {
    return this.deps.peers
      .with(address, (client) => client.ready({ signal: this.probeSignal() }))
      .then(
        () => false,
        (error: unknown) => !isClientError(error, 'REPLIED'),
      );
  }

  private probeSignal(): AbortSignal {
    return timeLimit(this.deps.args.timeouts.probe);
  }
}
