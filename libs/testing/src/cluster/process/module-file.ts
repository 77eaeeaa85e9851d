/** Identifies a root module by the file that exports it, because a class cannot be sent to another process. */
import type { RunDaemonOptions } from '@microcluster/nest';
import type { TestingModuleBuilder } from '@nestjs/testing';
import type { MemberPlan } from '../cluster-member.js';
import type { MemberModule } from '../member-modules.js';

/** The location of a module that a member's process imports. */
export interface ModuleFile {
  /** A file that Node can import: compiled JavaScript, or TypeScript if `execArgv` sets up a loader. */
  readonly file: URL;
  /** The name of the export, which is a module or a function that creates one for each member. Default `AppModule`. */
  readonly export?: string;
  /** The name of an exported {@link MemberOverride}. Default: no overrides. */
  readonly override?: string;
  /** The name of an exported {@link ConfigureApplication} function. Default: none. */
  readonly configure?: string;
}

/** Called with the application before it is initialized, like the `configure` option of `runDaemon`. */
export type ConfigureApplication = NonNullable<RunDaemonOptions['configure']>;

/** Called with the builder of a member's application, to override guards and providers. */
export type MemberOverride = (builder: TestingModuleBuilder, member: MemberPlan) => unknown;

/** The serializable form of a {@link ModuleFile}. */
export interface ModuleExports {
  readonly url: string;
  readonly module: string;
  readonly override?: string;
  readonly configure?: string;
}

/** Whether the application is given as a file. */
export function isModuleFile(application: MemberModule | ModuleFile): application is ModuleFile {
  return typeof application === 'object' && 'file' in application;
}

/** Converts a {@link ModuleFile} to its serializable form, filling in the default export name. */
export function exportsOf({
  file,
  export: module = 'AppModule',
  override,
  configure,
}: ModuleFile): ModuleExports {
  return {
    url: file.href,
    module,
    ...(override !== undefined && { override }),
    ...(configure !== undefined && { configure }),
  };
}

/**
 * Imports the named exports.
 *
 * @throws TypeError if the file lacks one of them, or any error that the import throws
 */
export async function importModule({ url, module, override, configure }: ModuleExports): Promise<{
  readonly module: MemberModule;
  readonly override?: MemberOverride;
  readonly configure?: ConfigureApplication;
}> {
  const exported: Readonly<Record<string, unknown>> = await import(url);
  const missing = (what: string, name: string) => {
    const names = Object.keys(exported).join(', ') || 'nothing';
    return new TypeError(`${url} exports no ${what} "${name}". Use one of its exports: ${names}`);
  };
  const found = exported[module];
  if (!isMemberModule(found)) throw missing('module', module);
  // The signature cannot be checked at run time, so the test is trusted to name the right function.
  const functionNamed = <F>(name: string): F => {
    if (typeof exported[name] !== 'function') throw missing('function', name);
    return exported[name] as F;
  };
  return {
    module: found,
    ...(override !== undefined && { override: functionNamed<MemberOverride>(override) }),
    ...(configure !== undefined && { configure: functionNamed<ConfigureApplication>(configure) }),
  };
}

/** A class, a function, or a dynamic module. */
function isMemberModule(value: unknown): value is MemberModule {
  const isDynamic = typeof value === 'object' && value !== null && 'module' in value;
  return typeof value === 'function' || isDynamic;
}
