/** Members that can start with another address each time, and the conditions that the move tests wait for. */
import assert from 'node:assert/strict';
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import type { Failpoint } from '@microcluster/nest/testing-seam';
import { freeAddresses } from '../support/addresses.js';
import { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { configurationOf, leads } from '../../scripts/demo/leader.mjs';
import { testProgram } from '../support/programs.js';

export const TIMEOUT_MS = 90_000;
/** A `microd` that can kill itself at a failpoint. */
const PROGRAM = testProgram('test/failpoints/microd');

const rowsSchema = z.array(
  z.object({ name: z.string(), address: z.string(), role: z.string(), status: z.string() }),
);

/** One state directory. `daemon` is the process that last ran on it. */
export class Machine {
  daemon: Daemon;

  constructor(
    readonly name: string,
    readonly stateDir: string,
    address: string,
  ) {
    this.daemon = this.daemonAt(address, {});
  }

  get address(): string {
    return this.daemon.address;
  }

  /** Replaces the stopped daemon with one that is configured with `address`, and returns it without starting it. */
  at(address: string, env: Readonly<Record<string, string>> = {}): Daemon {
    this.daemon = this.daemonAt(address, { MICROCLUSTER_ADDRESS: address, ...env });
    return this.daemon;
  }

  /** Makes the daemon kill itself when it next reaches `point`. */
  killAt(point: Failpoint): Promise<void> {
    return writeFile(`${this.stateDir}.failpoint`, point);
  }

  /** Waits until the member's status says that it cannot move yet, and returns that status. */
  delayed(reason: string): Promise<string> {
    return eventually(`${this.name} to wait because ${reason}`, TIMEOUT_MS, async () => {
      const { error } = await this.daemon.request('GET', '/core/1.0/cluster');
      if (!error.includes(reason)) throw new Error(`${error}\n${await this.daemon.log()}`);
      return error;
    });
  }

  async ready(): Promise<void> {
    await eventually(`${this.name} to be ready`, TIMEOUT_MS, async () => {
      const { status } = await this.daemon.request('GET', '/core/1.0/ready');
      if (status !== 200) throw new Error(await this.daemon.log());
    });
  }

  /** The contents of the files that identify the member and its node. */
  records(): Promise<string[]> {
    const files = ['daemon.yaml', 'database/info.yaml', `truststore/${this.name}.yaml`];
    return Promise.all(files.map((file) => readFile(join(this.stateDir, file), 'utf8')));
  }

  private daemonAt(address: string, env: Readonly<Record<string, string>>): Daemon {
    const { name, stateDir } = this;
    const logFile = `${stateDir}.log`;
    return new Daemon({ name, address, stateDir, logFile, program: PROGRAM, env });
  }
}

/** The machines of one test file, in a temporary folder. */
export class Machines {
  /** The members of the cluster. */
  readonly members: Machine[] = [];
  private readonly all: Machine[] = [];

  private constructor(private readonly directory: string) {}

  static async create(): Promise<Machines> {
    return new Machines(await mkdtemp(join(tmpdir(), 'microcluster-test-')));
  }

  /** Adds members until there are `size`. The first one bootstraps the cluster. */
  async growTo(size: number): Promise<void> {
    const added = (await freeAddresses(size - this.members.length)).map((address, at) =>
      this.machine(`c${this.members.length + at + 1}`, address),
    );
    await Promise.all(added.map(({ daemon }) => daemon.start()));
    for (const machine of added) {
      const [first] = this.members;
      if (first === undefined) await machine.daemon.bootstrap();
      else await machine.daemon.join(await first.daemon.issueToken(machine.name));
      this.members.push(machine);
    }
  }

  /** Copies the state directory of a stopped member. */
  async copy(original: Machine): Promise<Machine> {
    const copy = this.machine(original.name, original.address);
    const filter = (file: string) => !file.endsWith('control.socket');
    await cp(original.stateDir, copy.stateDir, { recursive: true, filter });
    return copy;
  }

  /** The leader, followed by the other members. */
  byLeadership(): Promise<[Machine, ...Machine[]]> {
    return eventually('a leader', TIMEOUT_MS, async () => {
      for (const member of this.members) {
        if (!(await leads(member.daemon).catch(() => false))) continue;
        return [member, ...this.members.filter((other) => other !== member)];
      }
      throw new Error('no member leads');
    });
  }

  /**
   * Waits until every member lists all members as online at their addresses, and its Raft configuration
   * agrees with that list.
   *
   * @returns the roles by name
   */
  settled(): Promise<Record<string, string>> {
    const expected = this.members.map(({ name, address }) => ({ name, address, status: 'ONLINE' }));
    return eventually('the members to agree', TIMEOUT_MS, async () => {
      let roles: Record<string, string> = {};
      for (const { daemon } of this.members) {
        const { metadata, error } = await daemon.request('GET', '/core/1.0/cluster');
        if (error !== '') throw new Error(`${error}\n${await daemon.log()}`);
        const rows = rowsSchema.parse(metadata);
        assert.deepEqual(
          rows.map(({ name, address, status }) => ({ name, address, status })),
          expected,
        );
        roles = Object.fromEntries(rows.map(({ name, role }) => [name, role]));
        if (roles[daemon.name] === 'spare') continue;
        // A voter grants no votes until its own log has its promotion.
        assert.deepEqual(rolesByAddress(await configurationOf(daemon)), rolesByAddress(rows));
      }
      const voters = Object.values(roles).filter((role) => role === 'voter');
      assert.equal(voters.length, expected.length < 3 ? 1 : 3, JSON.stringify(roles));
      return roles;
    });
  }

  async close(): Promise<void> {
    await Promise.all(this.all.map(({ daemon }) => daemon.destroy()));
    if (process.env['KEEP_TEST_FILES']) console.log(`kept ${this.directory}`);
    else await rm(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  private machine(name: string, address: string): Machine {
    const stateDir = join(this.directory, `${name}-${this.all.length + 1}`);
    const machine = new Machine(name, stateDir, address);
    this.all.push(machine);
    return machine;
  }
}

function rolesByAddress(list: readonly { address: string; role: string }[]): Map<string, string> {
  return new Map(list.map(({ address, role }) => [address, role]));
}
