import { describe, expect, it } from 'vitest';
import {
  parseManagement,
  parseManagementDefaults,
  resolveManagement,
} from './management-settings.js';
import { allInterfaces } from './member-addresses.js';

describe('the address', () => {
  it.each([
    [':8444', `${allInterfaces()}:8444`, true],
    [' 10.0.0.1:8444\r\n', '10.0.0.1:8444', true],
    ['https://[FD00:0::1]:8444/', '[fd00::1]:8444', true],
    ['http://127.0.0.1:0', '127.0.0.1:0', false],
    ['HTTP://localhost:8444/', '127.0.0.1:8444', false],
    ['http://:8444', '127.0.0.1:8444', false],
    ['http://[::1]:8444', '[::1]:8444', false],
  ])('reads %j', (address, bind, tls) => {
    expect(parseManagement({ address }).address).toEqual({ bind, tls });
  });

  it.each([
    '8444',
    '10.0.0.1',
    'n1.example.com:8444',
    ':65536',
    'ftp://127.0.0.1:1',
    'https://127.0.0.1:1/x',
  ])('rejects %j', (address) => expect(() => parseManagement({ address })).toThrow('use ip:port'));

  it.each(['http://0.0.0.0:8444', 'http://10.0.0.1:8444', 'http://[::]:8444'])(
    'rejects plain HTTP at %s',
    (address) => expect(() => parseManagement({ address })).toThrow('without TLS'),
  );
});

describe('the URL and the host names', () => {
  it('are normalized', () => {
    const environment = {
      MICROCLUSTER_MANAGEMENT_URL: 'https://Example.com:443/cluster',
      MICROCLUSTER_MANAGEMENT_HOST_NAMES: 'A.example.com., 10.0.0.9,fd00::9,',
    };
    expect(parseManagement({}, environment)).toMatchObject({
      url: 'https://example.com/cluster/',
      hostNames: ['a.example.com', '10.0.0.9', 'fd00::9'],
    });
  });

  it.each([
    'example.com',
    'example.com:8444',
    'https://u:secret@example.com',
    'https://example.com/?a',
    'https://example.com/#a',
  ])('rejects the URL %j without quoting it', (url) =>
    expect(() => parseManagement({ url })).toThrow(/^The management URL is invalid(?!.*secret)/),
  );

  it.each(['https://example.com', 'example.com:8444', '*.example.com', 'a b', 'fe80::1%eth0'])(
    'rejects the name %j',
    (name) => {
      expect(() => parseManagement({ hostNames: [name] })).toThrow('is not a host name');
    },
  );
});

describe('precedence', () => {
  const library = parseManagementDefaults({ address: '127.0.0.1:1', hostNames: ['library'] });
  const environment = { MICROCLUSTER_MANAGEMENT_ADDRESS: '127.0.0.1:2' };
  const bindOf = (...own: Parameters<typeof parseManagement>) =>
    resolveManagement(parseManagement(...own), [library]).address?.bind;

  it('is the option, then the environment, then a library', () => {
    expect(bindOf({ address: '127.0.0.1:3' }, environment)).toBe('127.0.0.1:3');
    expect(bindOf({}, environment)).toBe('127.0.0.1:2');
    expect(bindOf({}, { MICROCLUSTER_MANAGEMENT_ADDRESS: '' })).toBe('127.0.0.1:1');
    expect(bindOf({}, { MICROCLUSTER_MANAGEMENT_ADDRESS: 'off' })).toBeUndefined();
  });

  it('has a setup page only with the built-in users, and none if the operator turns those off', () => {
    const setupOf = (options, own = {}) =>
      resolveManagement(parseManagement({}, own), [parseManagementDefaults(options)]).setup;
    expect(() => setupOf({ setup: true })).toThrow('The setup page needs the built-in users');
    expect(setupOf({ setup: true, users: true })).toBe(true);
    expect(
      setupOf({ setup: true, users: true }, { MICROCLUSTER_MANAGEMENT_USERS: 'false' }),
    ).toBeUndefined();
  });

  it('combines the host names', () => {
    const own = parseManagement({ hostNames: ['own'] });
    expect(resolveManagement(own, [library]).hostNames).toEqual(['own', 'library']);
  });

  it('requires a decision if two libraries disagree', () => {
    const both = [library, parseManagementDefaults({ address: '127.0.0.1:4' })];
    expect(() => resolveManagement(parseManagement(), both)).toThrow('set management.address');
    expect(resolveManagement(parseManagement({}, environment), both).address?.bind).toBe(
      '127.0.0.1:2',
    );
  });
});
