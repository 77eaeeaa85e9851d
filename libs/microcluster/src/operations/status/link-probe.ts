/** Tests the links between voters. Raft uses a link between two followers only after the leader has failed. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { Inject, Injectable } from '@nestjs/common';
import { SingleFlight } from '../../async/single-flight.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { Peers } from '../../cluster/peers/peers.js';
import { isClientError } from '../../errors/client-error.js';
import { DAEMON_ARGS, type ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { GRACE_MS } from '../doctor/report-builder.js';

/** Makes a request as large as the smallest entry, which has one page. */
export const ENTRY_SIZED_HEADERS = { 'x-padding': '0'.repeat(4_096) };
/** A multiple of `timeouts.probe`. A request outlasts its report, because a timeout would discard the connection. */
const TIME_LIMIT = 2.5;

@Injectable()
export class LinkProbe {
  /** By address. */
  private readonly probes = new Map<string, SingleFlight<void>>();

  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly daemon: Daemon,
    private readonly peers: Peers,
  ) {}

  /** Returns those of the named members that respond neither before `signal` aborts, nor have done so recently. */
  async findBroken(names: readonly string[], signal: AbortSignal): Promise<string[]> {
    const others = this.peers.others();
    for (const known of this.probes.keys()) {
      if (!others.some(({ address }) => address === known)) this.probes.delete(known);
    }
    const broken = others
      .filter(({ name }) => names.includes(name))
      .map(async ({ name, address }) => {
        const probe = this.probes.get(address) ?? new SingleFlight(() => this.send(address));
        this.probes.set(address, probe);
        // Node warns about a signal with more than ten listeners.
        await probe.result(anySignal(signal));
        return probe.ageMs > GRACE_MS ? [name] : [];
      });
    return (await Promise.all(broken)).flat();
  }

  private async send(address: string): Promise<void> {
    const limit = timeLimit(Math.ceil(TIME_LIMIT * this.args.timeouts.probe));
    const options = { signal: anySignal(this.daemon.signal, limit), headers: ENTRY_SIZED_HEADERS };
    try {
      await this.peers.with(address, (client) => client.serverInfo(options));
    } catch (error) {
      if (!isClientError(error, 'REPLIED')) throw error;
    }
  }
}
