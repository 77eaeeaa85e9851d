/** Drives the leader's decisions through random histories of requests, interruptions, copies and reaping. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { cycleOf, decideStep, type Move, type StepDecision } from './decide-step.js';

const MEMBERS = 4;
const ADDRESSES = Array.from({ length: MEMBERS + 2 }, (_, at) => `10.0.0.${at + 1}:8443`);

/** A member's state directory, or a copy of it. */
interface Disk {
  readonly name: string;
  node: bigint;
  request?: Move | undefined;
}

/** The leader's records, and the movers' part of the protocol. */
class Model {
  rows = ADDRESSES.slice(0, MEMBERS).map((address, at) => ({ name: `n${at}`, address }));
  nodes = this.rows.map(({ name, address }, at) => ({ id: BigInt(at + 2), address, name }));
  readonly disks: Disk[] = this.nodes.map(({ id, name }) => ({ name, node: id }));
  readonly waiting = new Map<string, Move>();
  private lastId = 100n;

  /** One request, which is interrupted after `steps` steps. */
  request(disk: Disk, address: string, steps: number): StepDecision['kind'] {
    const { name, node, request: earlier } = disk;
    const replaces = earlier ? [...earlier.replaces, earlier.node] : [node];
    const move =
      earlier?.address === address ? earlier : { name, address, node: ++this.lastId, replaces };
    disk.request = move;
    this.waiting.set(name, move);
    const moves = cycleOf(move, this.waiting, this);
    for (let taken = 0; ; taken += 1) {
      const step = decideStep(moves, this);
      if (taken === steps) return step.kind;
      if (step.kind === 'done') this.switchTo(disk, move);
      if (!this.take(step, moves)) {
        if (step.kind !== 'wait') this.waiting.delete(name);
        return step.kind;
      }
      this.assertUnique();
    }
  }

  /** Removes the nodes that have no row. */
  reap(): void {
    this.nodes = this.nodes.filter((node) => this.rows.some((row) => row.address === node.address));
  }

  private take(step: StepDecision, moves: readonly Move[]): boolean {
    if (step.kind === 'record') {
      this.rows = this.rows.map((row) => {
        const { address } = moves.find(({ name }) => name === row.name) ?? row;
        return { ...row, address };
      });
    } else if (step.kind === 'add') {
      const { node: id, address, name } = step.move;
      this.nodes = [...this.nodes, { id, address, name }];
    } else if (step.kind === 'vacate' || step.kind === 'retire') {
      const owner = this.nodes.find(({ id }) => id === step.node)?.name;
      assert.ok(moves.some(({ name }) => name === owner));
      this.nodes = this.nodes.filter(({ id }) => id !== step.node);
    } else {
      return false;
    }
    return true;
  }

  private switchTo(disk: Disk, { name, node, address }: Move): void {
    // One disk never backs two servers, and the new ID has no history on any other disk.
    assert.ok(this.nodes.every(({ id }) => id !== disk.node));
    assert.ok(this.disks.every((other) => other.node !== node));
    assert.deepEqual(
      this.nodes.find(({ id }) => id === node),
      { id: node, address, name },
    );
    assert.equal(this.rows.find((row) => row.name === name)?.address, address);
    Object.assign(disk, { node, request: undefined });
  }

  private assertUnique(): void {
    const { rows, nodes } = this;
    assert.equal(new Set(rows.map(({ address }) => address)).size, MEMBERS);
    assert.equal(new Set(nodes.map(({ address }) => address)).size, nodes.length);
    assert.equal(new Set(nodes.map(({ id }) => id)).size, nodes.length);
  }
}

const request = fc.record({
  kind: fc.constant('request'),
  disk: fc.nat(),
  address: fc.constantFrom(...ADDRESSES),
  steps: fc.nat(8),
});
const fault = (...kinds: ('reap' | 'new leader' | 'copy')[]) =>
  fc.record({ kind: fc.constantFrom(...kinds), disk: fc.nat() });
const historyOf = (faults: ReturnType<typeof fault>) =>
  fc.array(fc.oneof({ arbitrary: request, weight: 4 }, faults), { maxLength: 30, size: 'max' });

type Action = { readonly disk: number } & (
  | { readonly kind: 'request'; readonly address: string; readonly steps: number }
  | { readonly kind: 'reap' | 'new leader' | 'copy' }
);

/** @throws AssertionError if a step violates an invariant */
function run(history: readonly Action[]): Model {
  const model = new Model();
  for (const action of history) {
    const disk = model.disks[action.disk % model.disks.length] as Disk;
    if (action.kind === 'request') model.request(disk, action.address, action.steps);
    else if (action.kind === 'reap') model.reap();
    else if (action.kind === 'copy') model.disks.push({ name: disk.name, node: disk.node });
    else model.waiting.clear();
  }
  return model;
}

it('never gives a disk two nodes or a node two disks, even with copied disks', async () => {
  await fc.assert(
    fc.property(historyOf(fault('reap', 'new leader', 'copy')), (history) => {
      expect(() => run(history)).not.toThrow();
    }),
  );
});

it('moves all members to any distinct addresses, whatever was interrupted before', async () => {
  const targets = fc.shuffledSubarray(ADDRESSES, { minLength: MEMBERS, maxLength: MEMBERS });
  await fc.assert(
    fc.property(historyOf(fault('reap', 'new leader')), targets, (history, addresses) => {
      const model = run(history);
      let left = model.disks.map((disk, at) => ({ disk, address: addresses[at] as string }));
      for (let round = 0; round < 2 * MEMBERS; round += 1) {
        model.reap();
        left = left.filter(({ disk, address }) => model.request(disk, address, -1) !== 'done');
      }
      expect(left).toEqual([]);
      expect(model.rows.map(({ address }) => address)).toEqual(addresses);
      expect(new Set(model.nodes.map(({ id }) => id))).toEqual(
        new Set(model.disks.map(({ node }) => node)),
      );
    }),
  );
});

it('adds the new node before it removes the old one', () => {
  const model = new Model();
  const steps = [1, 1, 1, 1].map(() => {
    const next = model.request(model.disks[0] as Disk, '10.0.0.9:1', 0);
    model.request(model.disks[0] as Disk, '10.0.0.9:1', 1);
    return next;
  });
  expect(steps).toEqual(['record', 'add', 'retire', 'done']);
});

it('rejects a copy that was made before the last move, and a member without a row', () => {
  const model = new Model();
  const disk = model.disks[0] as Disk;
  const copy = { ...disk };
  expect(model.request(disk, '10.0.0.9:1', -1)).toBe('done');
  expect(model.request(copy, '10.0.0.10:1', -1)).toBe('reject');
  expect(model.request({ name: 'removed', node: 50n }, '10.0.0.10:1', -1)).toBe('removed');
});
