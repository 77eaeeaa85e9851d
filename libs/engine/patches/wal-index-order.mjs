/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Map the WAL index in any order',
  reason:
    'SQLite maps the regions of the WAL index from the last one down. libdqlite aborted when one was ' +
    'skipped, which needs more than 32 MiB in the WAL.',
  tests: ['libs/dqlite/src/process/pinned-engine.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/vfs.c',
      before: '\tif (region_index < f->mappedShmRegions.len) {',
      insert:
        '\twhile (region_index > f->mappedShmRegions.len) {\n\t\tint status = vfsMainFileShmMap(file, f->mappedShmRegions.len, region_size, extend, out);\n\t\tif (status != SQLITE_OK || *out == NULL) {\n\t\t\treturn status;\n\t\t}\n\t}\n',
    },
  ],
};
