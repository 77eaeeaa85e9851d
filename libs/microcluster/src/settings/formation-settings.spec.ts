/** The option `formation` and its environment variables. */
import { hostname } from 'node:os';
import { describe, expect, it } from 'vitest';
import { nameFault } from '../protocol/member-name.js';
import type { FormationSettings } from './daemon-settings.js';
import { parseDaemonArgs } from './parse-daemon-args.js';

const parse = (formation: FormationSettings, environment: NodeJS.ProcessEnv = {}) =>
  parseDaemonArgs({ stateDir: '/var/lib/notes', version: '1', formation }, environment).formation;

const good = { name: 'n1', founders: 'n1=10.0.0.1:8443', secretFile: '/etc/notes/secret' };
const founders = [
  { name: 'n1', address: '10.0.0.1:8443' },
  { name: 'n2', address: '[fd00::2]:8443' },
];

describe('the formation settings', () => {
  it('are off without founders', () => {
    expect(parse({})).toBeUndefined();
    expect(parse({ name: 'n1', secretFile: '/s' }, { MICROCLUSTER_FOUNDERS: ' ' })).toBeUndefined();
  });

  it('come from the environment for each field that the option does not set', () => {
    const environment = {
      MICROCLUSTER_NAME: 'n2',
      MICROCLUSTER_FOUNDERS: 'n1=10.0.0.1:8443,n2=[fd00::2]:8443\r',
      MICROCLUSTER_SECRET_FILE: '/etc/notes/secret\r',
      MICROCLUSTER_JOIN_ONLY: 'Yes',
    };
    const expected = {
      name: 'n2',
      address: '[fd00::2]:8443',
      founders,
      secretFile: '/etc/notes/secret',
      joinOnly: true,
    };
    expect(parse({}, environment)).toEqual(expected);
    expect(parse({ name: 'n1', joinOnly: false }, environment)).toEqual({
      ...expected,
      name: 'n1',
      address: '10.0.0.1:8443',
      joinOnly: false,
    });
  });

  // A container's host name can be a number, which is not a valid member name.
  it.skipIf(nameFault(hostname()) !== undefined)('use the short host name by default', () => {
    expect(parse({ ...good, name: '' }, { MICROCLUSTER_ADDRESS: '10.0.0.4' })?.name).toBe(
      hostname().split('.')[0],
    );
  });

  it.each([
    'n2=[FD00:0::2]:8443,n1=10.0.0.1:8443',
    ' n1 = 10.0.0.1:8443 , n2=[fd00::2]:8443,',
    'n1=10.0.0.1,n2=[fd00::2]',
    'n1=10.0.0.1:8443\nn2=[fd00::2]:8443\n',
    { n2: '[fd00::2]:8443', n1: '10.0.0.1:8443' },
  ])('read %j as the same list', (list) => {
    expect(parse({ ...good, founders: list })?.founders).toEqual(founders);
  });

  it.each<[FormationSettings, string]>([
    [{ founders: '10.0.0.1:8443' }, '"10.0.0.1:8443" is not NAME=ADDRESS'],
    [{ founders: '"n1=10.0.0.1:8443"' }, 'has quotes'],
    [{ founders: 'n1=10.0.0.1:0' }, 'n1: Invalid address "10.0.0.1:0"'],
    [{ name: 'n4' }, 'This machine is named n4, and the founders are n1'],
    [{ founders: 'n1=0.0.0.0:8443' }, 'wildcard'],
    [{ founders: 'n_1=10.0.0.1:8443' }, '"n_1" is not a valid name'],
    [{ founders: 'n1=10.0.0.1:8443,n1=10.0.0.2:8443' }, 'the name n1 appears twice'],
    [{ founders: 'n1=10.0.0.1:8443,n2=10.0.0.1:8443' }, 'the address 10.0.0.1:8443 appears twice'],
    [{ founders: 'n=10.0.0.1:8443,'.repeat(16) }, 'list at most 15'],
    [{ founders: '', joinOnly: true }, 'Join-only mode needs the founders'],
    [{ name: 'n 1' }, 'The name "n 1" is not a valid member name'],
    [{ secretFile: '' }, 'microctl secret generate'],
  ])('reject %j', (wrong, message) => {
    expect(() => parse({ ...good, ...wrong })).toThrow(message);
  });

  it('give a founder the address of its entry, unless it has its own', () => {
    const args = { stateDir: '/s', version: '1', formation: { ...good, founders: 'n1=N1.lan' } };
    expect(parseDaemonArgs(args, {}).address).toBe('n1.lan:8443');
    expect(parseDaemonArgs({ ...args, address: '10.0.0.9' }, {}).address).toBe('10.0.0.9:8443');
  });

  it("match a founder's name in any letter case", () => {
    expect(parse({ ...good, name: 'N1' })).toMatchObject({ name: 'n1', address: '10.0.0.1:8443' });
  });

  it("keep a member's recorded name, and its address unless the list has one", () => {
    const args = { stateDir: '/s', version: '1', formation: good };
    const recorded = { name: 'n4', address: '10.0.0.4:8443' };
    expect(parseDaemonArgs(args, {}, recorded)).toMatchObject({
      formation: recorded,
      ignoredSettings: [{ problem: expect.stringContaining('has joined as n4') }],
    });
    expect(parseDaemonArgs(args, {}, { ...recorded, name: 'n1' }).address).toBe('10.0.0.1:8443');
  });

  it('reject several members on the embedded engine', () => {
    const two = { ...good, founders: 'n1=10.0.0.1,n2=10.0.0.2' };
    expect(() => parse(two, { MICROCLUSTER_ENGINE: 'sqlite' })).toThrow('only one member');
  });

  it('do not repeat a secret that was given in place of its file', () => {
    const secret = 'ab'.repeat(32);
    const attempt = () => parse({ ...good, secretFile: secret });
    expect(attempt).toThrow('looks like a secret');
    expect(attempt).not.toThrow(secret);
  });
});
