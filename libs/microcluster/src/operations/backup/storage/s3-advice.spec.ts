import { expect, it } from 'vitest';
import { parseS3Location } from '../../../settings/s3-settings.js';
import { connectionAdvice, withEndpointAdvice } from './s3-advice.js';

const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
const at = (endpoint?: string) => parseS3Location('s3://notes', { endpoint, credentials }, {});

it.each([
  ['ENOTFOUND', 'https://s3.example.com', "the endpoint's host name and the DNS settings"],
  ['EAI_AGAIN', undefined, 'the region and the DNS settings'],
  ['ECONNREFUSED', 'https://s3.example.com', 'host and port'],
  ['UND_ERR_SOCKET', 'http://s3.example.com:443', 'https://'],
  ['CERT_HAS_EXPIRED', undefined, 'renew'],
  ['DEPTH_ZERO_SELF_SIGNED_CERT', undefined, 'NODE_EXTRA_CA_CERTS'],
  ['ERR_TLS_CERT_ALTNAME_INVALID', undefined, 'addressing style'],
])('explains %s at %s', (code, endpoint, advice) => {
  const message = code.includes('CERT') ? 'invalid certificate' : 'failed';
  expect(connectionAdvice(at(endpoint), { code, message })).toContain(advice);
});

it.each([
  ['https://notes.s3.example.com', 'list', true],
  ['https://s3.example.com/other', 'download', true],
  ['https://notes.example.com', 'delete', false],
  ['https://s3.notes.example.com', 'list', false],
] as const)('suspects a bucket in %s if it cannot %s: %s', (endpoint, action, isSuspected) => {
  expect(withEndpointAdvice(at(endpoint), action, '').includes('bucket')).toBe(isSuspected);
});
