/** Lets a daemon reject a restore or an import that is too large before it receives the file. */
import { open, stat } from 'node:fs/promises';
import { integerParameter } from '../../http/core-router/query-parameters.js';

/** The query parameter with the size of the file's data, in bytes. */
const DATA_SIZE = 'data_size';
export const DATA_SIZE_DOC = {
  [DATA_SIZE]:
    'The size of the data in bytes. If it is too large, the request fails before the upload.',
};

const HEADER = { bytes: 100, pageSize: 16, pages: 28, freePages: 36 };

/** @throws MicroclusterError 400 if the request states an invalid size */
export function statedDataSize(query: URLSearchParams): number | undefined {
  return integerParameter(query, DATA_SIZE, Number.MAX_SAFE_INTEGER);
}

/** The query for a SQLite database, from the used pages in its header. It is empty for any other file. */
export async function dataSizeQuery(file: string): Promise<Record<string, string>> {
  const handle = await open(file);
  const { buffer } = await handle
    .read(Buffer.alloc(HEADER.bytes), 0, HEADER.bytes, 0)
    .finally(() => handle.close());
  if (!buffer.toString('latin1').startsWith('SQLite format 3\0')) return {};
  const pages = buffer.readUInt32BE(HEADER.pages) - buffer.readUInt32BE(HEADER.freePages);
  // The value 1 stands for 65,536.
  const pageSize = buffer.readUInt16BE(HEADER.pageSize);
  const bytes = pages * (pageSize === 1 ? 65_536 : pageSize);
  // Old versions of SQLite do not maintain the number of pages.
  return bytes > 0 && bytes <= (await stat(file)).size ? { [DATA_SIZE]: String(bytes) } : {};
}
