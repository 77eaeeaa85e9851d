/** Chooses the name, address and directory of a member. */
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import type { MemberPlan } from './cluster-member.js';

/** Allocates a free address and creates the state directory. The log file is written next to that directory. */
export async function planOf(number: number, directory: string): Promise<MemberPlan> {
  const name = `n${number}`;
  const stateDir = path.join(directory, name);
  await mkdir(stateDir, { recursive: true, mode: 0o711 });
  return { number, name, address: await freeAddress(), stateDir };
}
