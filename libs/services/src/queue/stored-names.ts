/**
 * The column `name` of a job that is bound to a member holds its name, a tab and the member's identity. A job name has no
 * control characters, so no handler has such a stored name. See "Bound jobs" in DESIGN.md.
 */

export interface StoredName {
  /** The name that the application has given the job. */
  readonly name: string;
  /** Both are `undefined` if any member may run the job. */
  readonly identity?: string;
  readonly member?: string;
}

/** @param identity the member's name, a slash and a random part */
export function storedNameOf(name: string, identity: string | undefined): string {
  return identity === undefined ? name : `${name}\t${identity}`;
}

export function parseStoredName(stored: string): StoredName {
  const at = stored.indexOf('\t');
  if (at < 0) return { name: stored };
  const identity = stored.slice(at + 1);
  return { name: stored.slice(0, at), identity, member: identity.replace(/\/\w+$/, '') };
}

// The remaining functions take and return SQL.

export function boundName(name: string, identity: string): string {
  return `(${name} || char(9) || ${identity})`;
}

export function isBound(stored: string): string {
  return `instr(${stored}, char(9)) > 0`;
}

export function jobNameIn(stored: string): string {
  return `substr(${stored}, 1, instr(${stored} || char(9), char(9)) - 1)`;
}

export function identityIn(stored: string): string {
  return `substr(${stored}, instr(${stored}, char(9)) + 1)`;
}

/** Whether a row is a bound job of this name. In an index, those directly follow the jobs that are not bound. */
export function isBoundJobOf(name: string): string {
  return `name > ${name} AND name < ${name} || char(10)`;
}

/** Whether a row is any job of this name. */
export function isJobOf(name: string): string {
  return `name >= ${name} AND name < ${name} || char(10)`;
}

/**
 * Selects the `state` and `name` of each group of jobs. It skips from name to name in the index.
 *
 * @param states a JSON array
 * @param name selects only this name, even if it has no jobs, and the stored names of its bound jobs
 */
export function storedNames(states: string, name?: string): string {
  const limit = name === undefined ? '' : `AND name < ${name} || char(10)`;
  return `WITH RECURSIVE found (state, name) AS (
      SELECT value, ${name ?? `''`} FROM json_each(${states}) UNION ALL
      SELECT state, (SELECT min(name) FROM cluster_jobs INDEXED BY cluster_jobs_state WHERE state = found.state AND name > found.name ${limit})
        FROM found WHERE name IS NOT NULL)
    SELECT state, name FROM found WHERE name > ''`;
}
