/** Compares the checks of an uploaded certificate with what Chromium accepts. */
import { once } from 'node:events';
import { createServer } from 'node:https';
import { expect, it, onTestFinished } from 'vitest';
import { browserProblems } from '../../libs/microcluster/dist/state/certificates/browser-support.js';
import { findChromium, launchChromium } from '../../scripts/browser.mjs';
import { TOOLS_ARE_REQUIRED } from '../support/ci-tool.js';
import { curve, issueCertificate } from '../support/issued-certificates.js';

const RSA = 'rsa:2048';
const pss = (salt: string) => `-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:${salt}`;
const VARIANTS = [
  ...[RSA, 'rsa-pss', 'ed25519', 'ed448'].map((key) => ({ key })),
  ...['P-256', 'P-384', 'P-521', 'secp256k1'].map((name) => ({ key: curve(name) })),
  ...['keyAgreement', 'critical,digitalSignature'].map((it) => ({ extension: `keyUsage=${it}` })),
  { key: RSA, extension: 'keyUsage=keyEncipherment' },
  ...['ed25519', curve('P-521')].map((caKey) => ({ caKey })),
  ...['-sha224', '-sha512', '-sha3-256', pss('digest'), pss('max')].map((sign) => ({
    caKey: RSA,
    sign,
  })),
];

it.runIf(TOOLS_ARE_REQUIRED || (await findChromium()))(
  'finds a problem in exactly the certificates with which Chromium offers no way to continue',
  async () => {
    await using browser = await launchChromium();
    const [found, blocked] = [[], []];
    for (const variant of VARIANTS) {
      const pair = issueCertificate(variant);
      const server = createServer({ cert: pair.certificate, key: pair.privateKey });
      onTestFinished(() => void server.close().closeAllConnections());
      await once(server.listen(0, '127.0.0.1'), 'listening');
      await using page = await browser.newPage();
      const error = await page.goto(`https://127.0.0.1:${server.address().port}`).catch(String);

      if (!error.includes('ERR_CERT_AUTHORITY_INVALID')) blocked.push(variant);
      if (browserProblems(pair, () => []).length > 0) found.push(variant);
    }

    expect(found).toEqual(blocked);
    expect(blocked).toHaveLength(11);
  },
  120_000,
);
