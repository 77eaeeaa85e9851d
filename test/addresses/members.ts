/** Daemons on simulated hosts, and the conditions that the address tests wait for. */
import { join } from 'node:path';
import { Daemon, type DaemonOptions } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import type { Host } from '../support/hosts.js';

/** Far below the 15 minutes for which the kernel keeps a connection that has no route. */
export const TIMEOUT_MS = 90_000;

/** A daemon with the host's name. By default, its address is that name too. */
export function daemonOn(host: Host, options: Partial<DaemonOptions> = {}): Daemon {
  return new Daemon({
    name: host.name,
    address: `${host.name}:8443`,
    stateDir: join(host.directory, 'state'),
    logFile: join(host.directory, 'daemon.log'),
    prefix: host.prefix,
    controlPrefix: host.prefix,
    ...options,
  });
}

/** Waits until the member has committed an item. */
export async function write(member: Daemon, prefix: string): Promise<void> {
  let attempt = 0;
  await eventually(`a write on ${member.name}`, TIMEOUT_MS, async () => {
    const name = `${prefix}-${member.name}-${attempt++}`;
    const { status, error } = await member.request('POST', '/1.0/items', { name });
    if (status !== 200) throw new Error(`${error}\n${await member.log()}`);
  });
}

/** The text of the member's readiness report, once it has the given status. */
export function readiness(member: Daemon, expected: 200 | 503, reason = ''): Promise<string> {
  return eventually(`readyz of ${member.name} to be ${expected}`, TIMEOUT_MS, async () => {
    const { status, text } = await member.request('GET', '/core/1.0/readyz');
    if (status !== expected || !text.includes(reason)) throw new Error(text);
    return text;
  });
}

/** The output of `microctl doctor` on the member's host, once it contains `expected`. */
export function diagnosis(member: Daemon, expected: string): Promise<string> {
  return eventually(`the doctor of ${member.name}`, TIMEOUT_MS, async () => {
    const { out, err } = await member.tryControl('doctor', '--format', 'json');
    if (!out.includes(expected)) throw new Error(`${out}${err}`);
    return out;
  });
}
