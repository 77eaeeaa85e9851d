/** A shell command that makes the pinned engine below the current folder need a future glibc. */
export const BREAK_ENGINE =
  "sed -i 's/GLIBC_2\\.34/GLIBC_2.99/g' node_modules/@microcluster/engine-*/lib/libdqlite.so.0";
