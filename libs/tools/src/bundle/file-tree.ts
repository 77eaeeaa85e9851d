/** Writes the files of a bundle or a package, with modes that depend on neither the umask nor the source. */
import { existsSync } from 'node:fs';
import {
  chmod,
  copyFile,
  mkdir,
  readdir,
  realpath,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { ToolError } from '../tool-error.js';

export const READABLE = 0o644;
export const EXECUTABLE = 0o755;

/** Decides whether to copy a file or folder, given its path on disk. It may throw to reject the whole copy. */
export type CopyFilter = (source: string, isDirectory: boolean) => boolean | Promise<boolean>;

/** Paths are relative to the root, which must exist. */
export class FileTree {
  private readonly createdFolders = new Set(['.']);

  constructor(readonly root: string) {}

  async write(path: string, content: string | Uint8Array, mode = READABLE): Promise<void> {
    const target = await this.prepare(path);
    await writeFile(target, content);
    await chmod(target, mode);
  }

  /** Copies a file or a folder, and follows symbolic links. */
  async copy(source: string, path: string, filter: CopyFilter = () => true): Promise<void> {
    await this.copyEntry(source, path, filter, []);
  }

  /** Creates a relative symbolic link, which stays valid when the tree is moved. Files at `path` move to `target`. */
  async link(target: string, path: string): Promise<void> {
    await this.folder(target);
    if (existsSync(join(this.root, path))) {
      for (const file of await this.files(path)) {
        await this.copy(join(this.root, file), join(target, relative(path, file)));
      }
      await rm(join(this.root, path), { recursive: true });
    }
    await symlink(relative(dirname(path), target), await this.prepare(path));
  }

  /** Creates a folder and its parents. */
  async folder(path: string): Promise<FileTree> {
    const target = await this.prepare(path);
    if ((await mkdir(target, { recursive: true })) !== undefined) await chmod(target, EXECUTABLE);
    return new FileTree(target);
  }

  /** The paths of everything except folders, sorted. */
  async files(path = ''): Promise<string[]> {
    const found: string[] = [];
    for (const entry of await readdir(join(this.root, path), { withFileTypes: true })) {
      const child = join(path, entry.name);
      found.push(...(entry.isDirectory() ? await this.files(child) : [child]));
    }
    return found.toSorted();
  }

  private async prepare(path: string): Promise<string> {
    if (!this.createdFolders.has(dirname(path))) await this.folder(dirname(path));
    this.createdFolders.add(dirname(path));
    return join(this.root, path);
  }

  private async copyEntry(
    source: string,
    path: string,
    filter: CopyFilter,
    parents: readonly string[],
  ): Promise<void> {
    const status = await stat(source).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT' && error.code !== 'ELOOP') throw error;
      throw new ToolError(`Cannot include ${source}: it is a link whose target does not exist.`);
    });
    if (!status.isDirectory() && !status.isFile()) {
      throw new ToolError(`Cannot include ${source}: it is neither a file nor a folder.`);
    }
    if (!(await filter(source, status.isDirectory()))) return;
    if (status.isFile()) {
      const target = await this.prepare(path);
      await copyFile(source, target);
      const isProgram = (status.mode & 0o100) !== 0 && !/\.(node|so(\.\d+)*)$/.test(path);
      await chmod(target, isProgram ? EXECUTABLE : READABLE);
      return;
    }
    const real = await realpath(source);
    if (parents.includes(real) || this.root.startsWith(`${real}/`)) {
      throw new ToolError(`Cannot include ${source}: it contains itself or the output folder.`);
    }
    for (const name of await readdir(source)) {
      await this.copyEntry(join(source, name), join(path, name), filter, [...parents, real]);
    }
  }
}
