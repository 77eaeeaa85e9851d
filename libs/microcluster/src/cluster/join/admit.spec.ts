import { describe, expect, it } from 'vitest';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { checkJoinRequest, requireDistinctName, requireTokenName } from './admit.js';

const bound = { name: 'c2', anyName: false };
const free = { name: 'label', anyName: true };

describe('the name of a joiner', () => {
  it('must match its token and its certificate', () => {
    expect(() => requireTokenName(bound, 'c2', ['c2'])).not.toThrow();
  });

  it('is rejected if it differs from the token, with both names in the message', () => {
    for (const names of [['c3'], ['c2', 'c3']]) {
      expect(() => requireTokenName(bound, 'c3', names)).toThrow(
        expect.objectContaining({
          status: 400,
          message: expect.stringContaining(
            'The join token was issued for "c2" but the member asks to join as "c3"',
          ),
        }),
      );
    }
  });

  it('is rejected if the certificate has a different name', () => {
    expect(() => requireTokenName(bound, 'c2', ['host'])).toThrow(
      'Joining server certificate SAN does not contain join token name',
    );
  });

  it('must differ from existing member names in more than case', () => {
    const members = [{ name: 'Lab-Box' }];
    expect(() => requireDistinctName('lab-box', members)).toThrow(
      expect.objectContaining({ status: 409, message: expect.stringContaining('"Lab-Box"') }),
    );
    expect(() => requireDistinctName('lab-box2', members)).not.toThrow();
  });

  it('is not compared with other names if it already has a row', () => {
    const members = [{ name: 'Lab-Box' }, { name: 'lab-box' }];
    for (const { name } of members) expect(() => requireDistinctName(name, members)).not.toThrow();
  });

  it('is free with a token for any name, but must be in the certificate', () => {
    expect(() => requireTokenName(free, 'c7', ['c7'])).not.toThrow();
    expect(() => requireTokenName(free, 'c7', ['label'])).toThrow(
      'The certificate of the joining member does not name "c7"',
    );
  });
});

it("rejects a joiner at another member's address", async () => {
  const { certificate } = await generateKeyPair({ commonName: 'c2' });
  const joiner = { name: 'c2', address: '10.0.0.1:8443', certificate };
  const check = (name) => () => checkJoinRequest({ byAddress: () => ({ name }) }, joiner);
  expect(check('c1')).toThrow('Remote with address "10.0.0.1:8443" exists');
  expect(check('c2')).not.toThrow();
});
