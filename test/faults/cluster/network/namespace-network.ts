/**
 * Runs each host in its own network namespace. A bridge in a separate namespace connects them, so the machine's network
 * is not changed. nftables drops packets in the receiver's namespace, and a proxy in the sender's namespace delays
 * them.
 */
import { createBridgedNetwork, run } from '../../../../scripts/namespaces.mjs';
import { LinkProxies } from './link-proxies.js';
import type { LinkCondition, Network, Placement } from './network.js';

const PORT = 8443;
/** Reserved for benchmarking network devices (RFC 2544), and unreachable from outside the namespaces. */
const ipOf = (host: number): string => `198.18.0.${host + 1}`;

export class NamespaceNetwork implements Network {
  readonly kind = 'namespaces';
  readonly addresses: readonly string[];
  private proxies: LinkProxies | undefined;

  private constructor(
    private readonly namespaces: Awaited<ReturnType<typeof createBridgedNetwork>>,
  ) {
    this.addresses = namespaces.hosts.map((_, host) => `${ipOf(host)}:${PORT}`);
  }

  /** @throws Error if this process lacks the privileges or a program is missing; it cleans up first */
  static async create(hosts: number): Promise<NamespaceNetwork> {
    const namespaces = await createBridgedNetwork(Array.from({ length: hosts }, () => undefined));
    const network = new NamespaceNetwork(namespaces);
    try {
      for (const [at, host] of namespaces.hosts.entries())
        await host.ip(`address add ${ipOf(at)}/24 dev eth0`);
      await network.shape([]);
      network.proxies = await LinkProxies.start(
        network.addresses,
        (host) => network.placement(host).prefix,
      );
      return network;
    } catch (error) {
      await network.close();
      throw error;
    }
  }

  placement(host: number): Placement {
    const namespace = this.namespaces.hosts[host];
    if (namespace === undefined) throw new Error(`there is no host ${host}`);
    return { prefix: namespace.prefix, env: this.proxies?.env(host) ?? {} };
  }

  async shape(conditions: readonly LinkCondition[]): Promise<void> {
    await Promise.all([
      ...this.namespaces.hosts.map(({ prefix }, host) =>
        run([...prefix, 'nft', '-f', '-'], ruleset(host, conditions)),
      ),
      this.proxies?.shape(
        conditions.map(({ from, to, delayMs, bytesPerSecond, isOutboundOnly = false }) => ({
          from,
          to,
          isOutboundOnly,
          ...(delayMs !== undefined && { delayMs }),
          ...(bytesPerSecond !== undefined && { bytesPerSecond }),
        })),
      ),
    ]);
  }

  async limitBandwidth(host: number, bitsPerSecond: number): Promise<void> {
    const bucket = `root tbf rate ${bitsPerSecond}bit burst 32kb latency 50ms`.split(' ');
    // A queue limits only what its interface sends, so each end of the link needs one.
    const limit = (prefix: readonly string[], device: string) =>
      run([...prefix, 'tc', 'qdisc', 'replace', 'dev', device, ...bucket]);
    await limit(this.namespaces.hub.prefix, `port${host}`);
    await limit(this.placement(host).prefix, 'eth0');
  }

  async close(): Promise<void> {
    await this.proxies?.close();
    await this.namespaces.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/** Replaces the host's rules in one transaction. */
function ruleset(host: number, conditions: readonly LinkCondition[]): string {
  const rules = conditions
    .filter(({ to }) => to === host)
    .flatMap(({ from, isCut, mtu, lossPercent }) => [
      ...(isCut === true ? [`ip saddr ${ipOf(from)} drop`] : []),
      ...(mtu === undefined ? [] : [`ip saddr ${ipOf(from)} meta length > ${mtu} drop`]),
      ...(lossPercent === undefined
        ? []
        : [`ip saddr ${ipOf(from)} numgen random mod 100 < ${lossPercent} drop`]),
    ]);
  return `table inet faults
delete table inet faults
table inet faults {
  chain arriving {
    type filter hook input priority 0; policy accept;
    ${rules.join('\n    ')}
  }
}
`;
}
