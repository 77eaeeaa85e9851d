/** @type {import('../series.mjs').Patch} */
export default {
  title: "Compute the log's checksums eight bytes at a time",
  reason:
    'Every member computed them one byte at a time before it wrote an entry. The original loop handles ' +
    'the remaining bytes.',
  tests: ['libs/dqlite/src/native/raft-crc.spec.ts'],
  suitsUpstream: true,
  files: ['crc32.c'],
  edits: [
    {
      file: 'src/raft/byte.c',
      before: '\twhile (count--) {\n\t\tcrc =',
      insert:
        '\tcrc = microcluster_crc32_words(crc, cursor, count / 8);\n\tcursor += count - count % 8;\n\tcount %= 8;\n',
    },
  ],
};
