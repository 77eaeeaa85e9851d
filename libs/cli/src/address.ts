/** Validates an address before it is sent, so that a typo fails immediately. */
import { isIPv4, isIPv6 } from 'node:net';
import { isHostName, quoted, wordFault } from '@microcluster/nest/operator-input';

/**
 * Accepts `host:port` or `ip:port`, with IPv6 in brackets (`[fe80::1%eth0]:9000`).
 *
 * @throws Error that explains what is wrong with the address
 */
export function assertAddress(text: string): void {
  const fault = wordFault(text);
  if (fault !== undefined) throw invalid(text, `it ${fault}`);
  if (/^[a-z]+:\/\//i.test(text)) {
    throw invalid(text, 'it is a URL; use only its host and port');
  }
  const match = /^(?:\[([^\]]+)\]|([^:[\]]+)):(\d{1,5})$/.exec(text);
  if (!match)
    throw invalid(text, 'it must be a host and a port, like 10.0.0.1:9000 or n1.example.com:9000');
  const [, six, host, port] = match;
  if (host !== undefined && !isIPv4(host) && !isHostName(host)) {
    throw invalid(text, `"${host}" is neither an IP address nor a host name`);
  }
  if (six !== undefined && !isIPv6(six)) throw invalid(text, `"${six}" is not an IPv6 address`);
  const number = Number(port);
  if (number < 1 || number > 65_535) throw invalid(text, 'the port must be between 1 and 65535');
}

function invalid(text: string, reason: string): Error {
  return new Error(`Received invalid address ${quoted(text)}: ${reason}`);
}
