/** Makes the same calls on a real database and on both of our engines, and judges the results. */
import { inspect } from 'node:util';
import { DataSource, type EntitySubscriberInterface } from 'typeorm';
import { afterAll, beforeAll, vi } from 'vitest';
import { databasesOn, ENGINES } from '../../libs/dqlite/test/typeorm-contract/engines.fixture.js';
import type { Aspect } from './calls.fixture.js';
import type { Options } from './columns.fixture.js';
import type { PlaceName } from './places.fixture.js';
import { DatabaseServer, type ServerType } from './servers.fixture.js';
import { type Call, entitiesWith, Tables } from './tables.fixture.js';

export interface Step {
  readonly name: string;
  readonly call: Call;
  readonly operands: readonly unknown[];
  readonly aspect?: Aspect;
  readonly place?: PlaceName;
  /** Whether an operand is one of the column's unusual values. */
  readonly isUnusual?: boolean;
}

interface Outcome {
  readonly result?: unknown;
  readonly error?: { readonly code: string; readonly message: string };
  /** The items after a call that writes. */
  readonly items?: Outcome;
}

export interface Mismatch extends Step {
  readonly server: ServerType;
  readonly column: Options;
  readonly rows: readonly unknown[];
  readonly engine: string;
  readonly real: Outcome;
  readonly ours: Outcome;
}

const CONSTRAINT_CODE =
  /^(?:23\d{3}|ER_(?:DUP_ENTRY|BAD_NULL|NO_REFERENCED_ROW|ROW_IS_REFERENCED|CHECK_CONSTRAINT).*)$/;
/** The database lacks the operator, the cast or the syntax, so none of its applications makes the call. */
const UNSUPPORTED_CODE =
  /^(?:42883|42704|42725|42804|42846|ER_PARSE_ERROR|ER_WRONG_PARAMCOUNT_TO_NATIVE_FCT)$/;

/** Allows every fragment, so that the comparison also covers the results that an application can allow. */
const allowDifferences = Object.assign([], { includes: () => true });

/** Unlike `toEqual`, a comparison of these texts notices the order of keys, which shows in a JSON response. */
export const show = (value: unknown): string =>
  inspect(value, { depth: null, breakLength: Infinity, compact: true });

/** Runs the servers during the enclosing `describe`, and returns a function that creates the tables for a column. */
export function comparisonsWith(
  type: DatabaseServer['type'],
  zone: string,
): (column: Options, isKey: boolean) => Promise<Comparison> {
  const portedFrom = type === 'mariadb' ? 'mysql' : type;
  let server: DatabaseServer | undefined;
  let url = '';
  beforeAll(async () => {
    vi.stubEnv('TZ', zone);
    server = await DatabaseServer.start(type);
    url = await server.createDatabase();
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    await server?.[Symbol.asyncDispose]();
  });
  const engines = ENGINES.map(databasesOn);
  return async (column, isKey) => {
    const ours = await Promise.all(
      engines.map((it) =>
        it.open({ entities: entitiesWith(column, isKey), portedFrom, allowDifferences }),
      ),
    );
    const real = new DataSource({
      type,
      url,
      entities: entitiesWith(column, isKey),
      dropSchema: true,
      synchronize: true,
    });
    const sources = [await real.initialize(), ...ours];
    await Promise.all(sources.map((it) => new Tables(it).addSample()));
    return new Comparison(portedFrom, column, sources);
  };
}

export class Comparison implements AsyncDisposable {
  /** The rows that all databases hold, or undefined after a write. */
  private loaded: readonly unknown[] | undefined;

  /** @param sources the real database, and then one for each engine */
  constructor(
    private readonly server: ServerType,
    private readonly column: Options,
    private readonly sources: readonly DataSource[],
  ) {
    const subscriber: EntitySubscriberInterface = {
      beforeQuery: ({ query }) => {
        if (!query.startsWith('SELECT')) this.loaded = undefined;
      },
    };
    for (const source of sources) source.subscribers.push(subscriber);
  }

  /** Whether every database stores the value, and returns the same for it. */
  async stores(value: unknown): Promise<boolean> {
    const outcomes = await this.onAll((t) => t.load([value]).then(() => t.all()));
    return outcomes.every((it) => it.error === undefined && show(it) === show(outcomes[0]));
  }

  /** Runs a step on items with the values `rows`. Returns one entry for each engine that behaves differently. */
  async run(rows: readonly unknown[], step: Step): Promise<Mismatch[]> {
    if (this.loaded !== rows)
      await Promise.all(this.sources.map((it) => new Tables(it).load(rows)));
    if (step.aspect === 'keys')
      await Promise.all(this.sources.map((it) => new Tables(it).clearKeys()));
    this.loaded = rows;
    const operands = step.operands as [never, never];
    const outcomes = await this.onAll((t) => step.call(t, ...operands), step.place);
    const items = this.loaded ? [] : await this.onAll((t) => t.all());
    const [real = {}, ...others] = outcomes.map((it, at): Outcome => ({
      ...it,
      ...(items[at] && { items: items[at] }),
    }));
    const { server, column } = this;
    return others
      .map((ours, at) => ({
        ...step,
        server,
        column,
        rows,
        engine: ENGINES[at]?.name ?? '',
        real,
        ours,
      }))
      .filter(({ ours }) => !agree(real, ours));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.sources.map((it) => it.destroy()));
  }

  private onAll(call: (t: Tables) => Promise<unknown>, place?: PlaceName): Promise<Outcome[]> {
    return Promise.all(
      this.sources.map(async (source) => {
        try {
          return { result: await call(new Tables(source, place)) };
        } catch (error) {
          const { code, name, message } = error as NodeJS.ErrnoException;
          return { error: { code: code ?? name, message } };
        }
      }),
    );
  }
}

function agree(real: Outcome, ours: Outcome): boolean {
  if (real.error && UNSUPPORTED_CODE.test(real.error.code)) return ours.items?.error === undefined;
  if (!real.error || !ours.error) return show(real) === show(ours);
  const codesAgree = real.error.code === ours.error.code || !CONSTRAINT_CODE.test(real.error.code);
  return codesAgree && show(real.items) === show(ours.items);
}
