/** Controls and observes the daemons of `application.mjs`. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { Microcluster } from '@microcluster/nest/client';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { testProgram } from '../support/programs.js';

const TIMEOUT_MS = 60_000;

export const program = testProgram('test/hooks/application');

/** Shortens `timeouts.request`. A step that waits notes that it "is slow" after one and a half times this. */
export const SHORT_TIMEOUT = { MICROCLUSTER_REQUEST_TIMEOUT: '5s' };

/**
 * - `wait`: until the order changes or the step's signal aborts
 * - `hang`: forever, ignoring the signal
 * - a signal's name: the daemon sends it to itself, and the step hangs
 */
export type Order = 'error' | 'wait' | 'hang' | 'SIGTERM' | 'SIGKILL';

const fileOf = (member: Daemon, name = '') => join(`${member.stateDir}.test`, name);

/** Sets what a hook, a failpoint or the route `format` does from now on. Without an order, it proceeds. */
export function order(member: Daemon, step: string, what?: Order): void {
  const file = fileOf(member, `order.${step}`);
  if (what === undefined) return rmSync(file, { force: true });
  mkdirSync(fileOf(member), { recursive: true });
  writeFileSync(fileOf(member, 'next'), what);
  renameSync(fileOf(member, 'next'), file);
}

/** Removes all orders and notes. */
export function clear(member: Daemon): void {
  for (const name of readdirSync(fileOf(member))) {
    if (name !== 'service-data') rmSync(fileOf(member, name));
  }
}

export function notesOf(member: Daemon): string[] {
  const file = fileOf(member, 'notes');
  return existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
}

/** How often `preRemove` has done its work. */
export function cleanupsOf(member: Daemon): string[] {
  return notesOf(member).filter((note) => note.startsWith('preRemove of'));
}

export async function untilNoted(member: Daemon, note: string): Promise<void> {
  await eventually(`${member.name} to note "${note}"`, TIMEOUT_MS, async () => {
    expect(notesOf(member)).toContain(note);
  });
}

/** The file that `preInit` creates and `preRemove` deletes. `preInit` vetoes while it exists. */
export function serviceDataOf(member: Daemon): string {
  return fileOf(member, 'service-data');
}

/** The members that have a row. `postBootstrap` and `preJoin` insert it, and fail if it exists. */
export async function disksAt(member: Daemon): Promise<string[]> {
  const { metadata, error } = await member.request('GET', '/1.0/disks');
  if (!Array.isArray(metadata)) throw new Error(error);
  return metadata.map((row) => row.member);
}

/** Deletes the file and the row of a member that was removed without its hook. */
export async function forgetData(via: Daemon, member: Daemon): Promise<void> {
  rmSync(serviceDataOf(member), { force: true });
  await clientOf(via).sql(`DELETE FROM disks WHERE member = '${member.name}'`);
}

export function clientOf(member: Daemon): Microcluster {
  return new Microcluster(member.stateDir);
}

export async function isMember(member: Daemon): Promise<boolean> {
  return (await clientOf(member).status()).ready;
}

export async function untilUninitialized(member: Daemon): Promise<void> {
  await eventually(`${member.name} to be uninitialized`, TIMEOUT_MS, async () => {
    const { error } = await member.request('GET', '/core/1.0/cluster');
    expect(error).toBe('Database is not yet initialized');
  });
}
