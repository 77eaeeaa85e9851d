/** The reverse proxies whose header `X-Forwarded-For` the management server believes. */
import { BlockList, isIP } from 'node:net';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { quoted } from './operator-input/typed-word.js';

const NETWORK = /^\[?([\da-f:.]+)\]?(?:\/(\d{1,3}))?$/i;
/** Some load balancers add the client's port. */
const WITH_PORT = /^(?:\[(.+)\]|([\d.]+))(?::\d+)?$/;

export class TrustedProxies {
  private readonly networks = new BlockList();

  /** @throws InvalidValueError unless each entry is an IP address or a network in CIDR notation */
  constructor(readonly entries: readonly string[]) {
    for (const entry of entries) {
      const [, ip = '', prefix] = NETWORK.exec(entry) ?? [];
      const bits = isIP(ip) === 4 ? 32 : 128;
      if (isIP(ip) === 0 || Number(prefix ?? 0) > bits) {
        throw new InvalidValueError(
          `${quoted(entry)} cannot be a trusted proxy; use an IP address or a network, such as 10.0.0.5 or 10.0.0.0/24`,
        );
      }
      this.networks.addSubnet(ip, Number(prefix ?? bits), familyOf(ip));
    }
  }

  /**
   * The first address that is not a trusted proxy, from the end of the header. The client can forge the entries before it.
   *
   * @param peer the address of the connection
   */
  clientOf(peer: string, forwardedFor: string | readonly string[] | undefined): string {
    if (forwardedFor === undefined || this.entries.length === 0) return peer;
    let client = peer;
    for (const hop of String(forwardedFor).split(',').toReversed()) {
      const ip = clientIpIn(hop);
      if (ip === undefined || !this.networks.check(client, familyOf(client))) break;
      client = ip;
    }
    return client;
  }
}

/** The IP in an entry of `X-Forwarded-For` or in Fastify's `request.ip`, which can be any text that a client has sent. */
export function clientIpIn(text: string | undefined): string | undefined {
  const ip = withoutMapping(String(text).trim().replace(WITH_PORT, '$1$2').replace(/%.*/, ''));
  return isIP(ip) === 0 ? undefined : ip;
}

/** A dual-stack socket reports an IPv4 address as an IPv6 one. */
export function withoutMapping(ip: string): string {
  return ip.replace(/^::ffff:(?=\d+\.)/i, '');
}

function familyOf(ip: string): 'ipv4' | 'ipv6' {
  return ip.includes(':') ? 'ipv6' : 'ipv4';
}
