/** Caches the member list that a leader last reported, in memory and in `cluster.yaml`. */
import { isDeepStrictEqual } from 'node:util';
import type { NodeInfo } from '../values.js';
import type { NodeDirectory } from './files/index.js';

export class MemberStore {
  readonly #directory: NodeDirectory;
  #members: readonly NodeInfo[];

  /** @param members - the current contents of `cluster.yaml` */
  constructor(directory: NodeDirectory, members: readonly NodeInfo[]) {
    this.#directory = directory;
    this.#members = members;
  }

  get members(): readonly NodeInfo[] {
    return this.#members;
  }

  /** Stores a newer list. The file is written only if the list has changed. */
  async update(members: readonly NodeInfo[]): Promise<void> {
    if (isDeepStrictEqual(members, this.#members)) return;
    await this.#directory.writeServers(members);
    this.#members = members;
  }
}
