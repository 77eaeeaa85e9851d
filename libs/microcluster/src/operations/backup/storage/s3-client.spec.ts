import { expect, it } from 'vitest';
import { bucketUrl, parseXml } from './s3-client.js';

it.each([
  ['notes', 'http://127.0.0.1:8333', 'eu-west-1', 'http://127.0.0.1:8333/notes'],
  ['notes', undefined, 'eu-west-1', 'https://notes.s3.eu-west-1.amazonaws.com'],
  ['my.notes', undefined, 'eu-west-1', 'https://s3.eu-west-1.amazonaws.com/my.notes'],
  ['notes', undefined, 'cn-north-1', 'https://notes.s3.cn-north-1.amazonaws.com.cn'],
])('computes the URL of the bucket %s at %s in %s', (bucket, endpoint, region, url) => {
  expect(bucketUrl({ bucket, endpoint, region })).toBe(url);
});

it.each([
  ['virtual', 'https://s3.example.com:9000', 'https://notes.s3.example.com:9000'],
  ['path', undefined, 'https://s3.eu-west-1.amazonaws.com/notes'],
] as const)('uses the %s addressing style at %s', (addressingStyle, endpoint, url) => {
  expect(bucketUrl({ bucket: 'notes', endpoint, region: 'eu-west-1', addressingStyle })).toBe(url);
});

it.each([
  ['007', '007'],
  ['1e3', '1e3'],
  ['true', 'true'],
  [' a  b ', ' a  b '],
  ['&amp;lt;&lt;&gt;&quot;&apos;', `&lt;<>"'`],
  ['&#34;&#x1F600;&#13;&amp;#34;', '"😀\r&#34;'],
])('reads the key %j exactly', (xml, key) => {
  const body = `<?xml version="1.0"?>\n<R xmlns="s3">\n<Contents><Key>${xml}</Key></Contents></R>`;
  expect(parseXml(Buffer.from(body))).toMatchObject({ root: 'R', Contents: [{ Key: key }] });
});

it('reads an error that follows the white space with which a server keeps a request alive', () => {
  const body = ' \n<?xml version="1.0"?>\n \n<Error><Code>InternalError</Code></Error>';
  expect(parseXml(Buffer.from(body))).toMatchObject({ root: 'Error', Code: 'InternalError' });
});

it.each(['', 'Bad Gateway', '<ListBucketResult><Contents><Key>a</Key></Contents>'])(
  'rejects %j, which is not a complete document',
  (body) => expect(parseXml(Buffer.from(body))).toBeUndefined(),
);
