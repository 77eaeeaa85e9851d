import { resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseOptions, USAGE } from './arguments.js';
import { LAYOUTS } from './layouts.js';

describe('the command line', () => {
  it('parses all options', () => {
    const args = ['--seed', '7', '--minutes', '0.5', '--members', '5', '--workload', 'set,bank'];
    const others = ['--clients', '8', '--faults', 'kill,delay', '--kills', '0', '--cuts', '3'];
    expect(parseOptions([...args, ...others])).toMatchObject({
      seed: 7,
      durationMs: 30_000,
      members: 5,
      workloads: ['set', 'bank'],
      clients: 8,
      faults: ['kill', 'delay'],
      leaderKills: 0,
      leaderCuts: 3,
    });
  });

  it('keeps one fault in effect for the whole run', () => {
    expect(parseOptions(['--throughout', 'distance', '--minutes', '2'])).toMatchObject({
      steps: [{ faults: ['distance'], durationMs: 120_000 }],
    });
    expect(parseOptions(['--throughout', 'flood'])).toMatch(/--throughout: there is no fault/);
  });

  it.each([
    ['five-voters', { members: 5, voters: 5 }],
    ['witness', { members: 3, witness: 2 }],
    ['two-sites', { members: 5, voters: 5, witness: 4, domains: [1, 1, 2, 2, 3] }],
    ['slow-witness', { witness: 2, witnessLink: { bitsPerSecond: 4_000_000, roundTripMs: 50 } }],
  ])('accepts the layout %s with its faults', (name, layout) => {
    const faults = LAYOUTS[name]?.survives ?? [];
    expect(faults).toContain('crash-minority');
    const options = parseOptions(['--layout', name, '--faults', faults.join()]);
    expect(options).toMatchObject({ ...layout, faults });
  });

  it.each([
    [
      '--layout witness --minutes 5',
      expect.arrayContaining(['partition-leader-witness', 'hang-disk']),
      true,
    ],
    ['--minutes 4', [], false],
    ['--throughout distance', [], false],
    ['--faults kill,hang-disk', ['hang-disk'], false],
    ['--minutes 0 --faults= --lasting freeze', ['freeze'], false],
  ])('chooses the lasting faults for %s', (args, lasting, requiresEveryCheck) => {
    expect(parseOptions(args.split(' '))).toMatchObject({
      doctor: { lasting, requiresEveryCheck },
    });
  });

  it('picks a random seed that --seed accepts', () => {
    const options = parseOptions([]);
    if (typeof options === 'string') throw new Error(options);
    expect(parseOptions(['--seed', String(options.seed)])).toMatchObject({ seed: options.seed });
  });

  it.each([
    [['--members', '4'], /odd/],
    [['--members', 'many'], /number from 3 to 7/],
    [['--layout', 'ring'], /--layout must be one of five-voters, witness, two-sites/],
    [['--layout', 'witness', '--members', '5'], /leave out --members/],
    [['--layout', 'five-voters', '--faults', 'elect-witness'], /no fault 'elect-witness' in this/],
    [['--workload', 'stack'], /register, lists, bank, set, schedule, locks, queue/],
    [['--faults', 'flood'], /no fault 'flood'/],
    [['--lasting', 'flood'], /--lasting: there is no fault/],
    [['--network', 'tokenring'], /namespaces/],
    [['--clients', '0'], /number from 1 to 100/],
    [['--colour'], /colour/],
  ])('rejects %j', (args, reason) => {
    expect(parseOptions(args)).toMatch(reason);
  });

  it('accepts the upgrade as a fault, and resolves the path of its program', () => {
    const args = ['--faults', 'rolling-upgrade', '--upgrade-to', 'next.mjs'];
    expect(parseOptions(args)).toMatchObject({
      faults: ['rolling-upgrade'],
      upgradeTo: resolve('next.mjs'),
    });
  });

  it('prints its usage', () => {
    expect(parseOptions(['--help'])).toBe(USAGE);
  });
});
