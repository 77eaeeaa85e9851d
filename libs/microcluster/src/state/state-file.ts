/** Typed access to the small files that the daemon keeps in its state directory. */
import path from 'node:path';
import { removeFileDurably, writeFileAtomic } from '@microcluster/dqlite/internal/atomic-file';
import type { z } from 'zod';
import { MicroclusterError } from '../errors/microcluster-error.js';
import { readIfPresent } from './file-presence.js';
import { upgradedText } from './upgrades/upgrade-files.js';

/** Converts between a value and the text of its file. */
export interface FileFormat<T> {
  /** @throws any error if the text is corrupt */
  parse(text: string): T;
  stringify(value: T): string;
}

/** What {@link StateFile.read} does if the file cannot be parsed. */
export type CorruptionPolicy<T> =
  /** Treats the file as missing. With `includeReadErrors`, an I/O error is treated the same way. */
  | { readonly action: 'ignore'; readonly includeReadErrors?: boolean }
  /** Deletes the file and treats it as missing. */
  | { readonly action: 'delete' }
  /** Returns `value`. Use this if the existence of the file matters more than its content. */
  | { readonly action: 'assume'; readonly value: T }
  /** Throws `STATE_FILE_UNREADABLE` and leaves the file for the operator. */
  | { readonly action: 'fail'; readonly reason: string | ((text: string) => string) };

export interface StateFileOptions<T> {
  /** The file's name and mode, from `STATE_LAYOUT`. */
  readonly entry: { readonly name: string; readonly mode: number };
  readonly format: FileFormat<T>;
  readonly onCorrupt: CorruptionPolicy<T>;
}

/** A file that holds one value and is replaced atomically. Each method takes the directory that contains the file. */
export class StateFile<T> {
  constructor(private readonly options: StateFileOptions<T>) {}

  pathIn(directory: string): string {
    return path.join(directory, this.options.entry.name);
  }

  /**
   * @param onDeleted called with the parse error after the `delete` policy has removed the file
   * @returns `undefined` if the file is missing, or if the corruption policy treats it as missing
   * @throws MicroclusterError `STATE_FILE_UNREADABLE` under the `fail` policy; a system error if reading fails
   */
  async read(directory: string, onDeleted?: (error: unknown) => void): Promise<T | undefined> {
    const { entry, format, onCorrupt: policy } = this.options;
    const file = this.pathIn(directory);
    const text = await readIfPresent(file).catch((error: unknown) => {
      if (policy.action === 'ignore' && policy.includeReadErrors === true) return undefined;
      throw error;
    });
    if (text === undefined) return undefined;
    try {
      return format.parse(upgradedText(entry.name, text));
    } catch (cause) {
      switch (policy.action) {
        case 'ignore':
          return undefined;
        case 'delete':
          await this.remove(directory);
          onDeleted?.(cause);
          return undefined;
        case 'assume':
          return policy.value;
        case 'fail': {
          const reason = typeof policy.reason === 'string' ? policy.reason : policy.reason(text);
          throw new MicroclusterError('STATE_FILE_UNREADABLE', { file, reason }, { cause });
        }
      }
    }
  }

  /**
   * Replaces the file, and resolves once the new content is durable.
   *
   * @param owner the file's owner; applied only if this process runs as root
   */
  async write(
    directory: string,
    value: T,
    owner?: { readonly uid: number; readonly gid: number },
  ): Promise<void> {
    const { entry, format } = this.options;
    await writeFileAtomic(this.pathIn(directory), format.stringify(value), entry.mode, owner);
  }

  /** Removes the file durably. A missing file is not an error. */
  async remove(directory: string): Promise<void> {
    await removeFileDurably(this.pathIn(directory));
  }
}

/** JSON that is validated against `schema` when it is read. By default it is written on one line, without a newline. */
export function jsonFormat<T>(
  schema: z.ZodType<T>,
  stringify: (value: T) => string = (value) => JSON.stringify(value),
): FileFormat<T> {
  return { parse: (text) => schema.parse(JSON.parse(text)), stringify };
}

/** Text that is validated against `schema` when it is read, and written with `suffix` appended. */
export function textFormat<T extends string>(schema: z.ZodType<T>, suffix = ''): FileFormat<T> {
  return { parse: (text) => schema.parse(text), stringify: (value) => `${value}${suffix}` };
}
