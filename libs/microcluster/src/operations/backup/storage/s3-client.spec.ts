import { expect, it } from 'vitest';
import { bucketUrl } from './s3-client.js';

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
