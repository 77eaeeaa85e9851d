/** Derives keepalived's configuration from the daemon's environment and this machine. It needs no running daemon. */
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { Address } from '../../protocol/address.js';
import { parseEnvFlag, quoted } from '../../protocol/operator-input/typed-word.js';
import { readClusterAddress } from '../../settings/effective-virtual-address.js';
import { parseFounders } from '../../settings/formation-settings.js';
import { parseMemberAddresses } from '../../settings/member-addresses.js';
import { variableIn, type Environment } from '../../settings/read-settings.js';
import {
  parseVirtualAddress,
  rejectSharedAddress,
} from '../../settings/virtual-address-settings.js';
import { readOfflineMembers } from '../recovery/offline-members.js';
import { findInterface } from './find-interface.js';
import { findProgram, ipsOf } from './machine.js';
import { renderConfig } from './render-config.js';

/**
 * @param stateDir has the cluster's address, which applies unless the environment has one. If it is readable, the address
 * is also compared with those of the members that it lists.
 * @throws InvalidValueError that says what to change or install
 */
export async function keepalivedConfig(
  environment: Environment,
  stateDir?: string,
): Promise<string> {
  if (parseEnvFlag(environment['MICROCLUSTER_WITNESS'] ?? '') === true) {
    throw new InvalidValueError(
      'MICROCLUSTER_WITNESS is set, and a witness never holds the virtual address; do not run keepalived on this machine',
    );
  }
  const address =
    parseVirtualAddress(environment) ?? (stateDir ? await readClusterAddress(stateDir) : undefined);
  if (address === undefined) {
    throw new InvalidValueError(
      "The cluster has no virtual address, and MICROCLUSTER_VIRTUAL_ADDRESS is not set; run `microctl virtual-address set ADDRESS`, or run this command with the daemon's environment variables",
    );
  }
  const probes = probesIn(environment);
  const routerId = routerIdIn(environment) ?? routerIdOf(address);
  rejectSharedAddress(address, [probes, ...(await memberIps(environment, stateDir))]);
  const device = await findInterface(
    await findProgram('ip', 'iproute2', environment),
    address,
    variableIn(environment, 'MICROCLUSTER_VIRTUAL_INTERFACE'),
  );
  await findProgram('keepalived', 'keepalived', environment);
  const curl = await findProgram('curl', 'curl', environment);
  const setpriv = await findProgram('setpriv', 'util-linux', environment);
  return renderConfig({ address, device, routerId, probes, curl, setpriv });
}

function probesIn(environment: Environment): string {
  const text = variableIn(environment, 'MICROCLUSTER_METRICS');
  const address = Address.tryParse(text?.replace(/^:(?=\d+$)/, '127.0.0.1:') ?? '', {
    literal: true,
  });
  if (address === undefined || address.port === 0) {
    throw new InvalidValueError(
      `keepalived needs the daemon's probes, but MICROCLUSTER_METRICS is ${text === undefined ? 'not set' : quoted(text)}; set it to an address such as 127.0.0.1:9464`,
    );
  }
  return address.isWildcard ? `127.0.0.1:${address.port}` : address.toString();
}

function routerIdIn(environment: Environment): number | undefined {
  const text = variableIn(environment, 'MICROCLUSTER_VIRTUAL_ROUTER_ID');
  if (text === undefined) return undefined;
  if (/^\d{1,3}$/.test(text) && Number(text) >= 1 && Number(text) <= 255) return Number(text);
  throw new InvalidValueError(
    `MICROCLUSTER_VIRTUAL_ROUTER_ID is ${quoted(text)}; set it to a whole number from 1 to 255`,
  );
}

/** The last byte, or 255 for 0. Members of different releases must agree on it, so this rule never changes. */
function routerIdOf(address: string): number {
  const last = address.split(/[.:]/).at(-1) || '0';
  return Number.parseInt(last, address.includes(':') ? 16 : 10) % 256 || 255;
}

/** The IPs of the members that this machine knows. */
async function memberIps(environment: Environment, stateDir?: string): Promise<string[]> {
  const { address, listenAddress } = parseMemberAddresses({}, environment);
  const members = [
    ...parseFounders(environment['MICROCLUSTER_FOUNDERS'] ?? ''),
    ...(stateDir ? await readOfflineMembers(stateDir).catch(() => []) : []),
  ];
  return ipsOf([address, listenAddress, ...members.map((member) => member.address)]);
}
