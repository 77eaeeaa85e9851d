/**
 * A cluster with rows, and the developer of its application, who does what the generator says and accepts every drop.
 */
import { isDeepStrictEqual } from 'node:util';
import { errorMessage } from '../../errors/causes.js';
import { kindOf } from '../../settings/migration-marks.js';
import {
  hasSameMeaning,
  SAMPLE_COLUMNS,
} from '../../database/migrations/data-checks/sample-columns.fixture.js';
import type { PlanRequest } from './plan-migrations.js';
import { Project, sql, table, type Entity } from './project.fixture.js';

export type Format = keyof typeof SAMPLE_COLUMNS;
type Row = Record<string, unknown>;

interface Model {
  readonly table: string;
  readonly a?: Format | undefined;
  readonly b?: Format | undefined;
  readonly c?: Format | undefined;
  /** Changing it rebuilds the table. */
  readonly limit: number;
}
export type Edit = Partial<Model>;

export interface Step {
  readonly kind: 'edit' | 'rename' | 'merge' | 'withdraw';
  readonly ours: Edit;
  /** In a merge, what the other branch releases first. */
  readonly theirs: Edit | 'trigger';
  /** Whether the migration of `ours` lacks `expectSchema()`. */
  readonly isFromEarlierGenerator: boolean;
  /** Chooses the values of a new row. */
  readonly sample: number;
}

export const COLUMNS = ['a', 'b', 'c'] as const;

function entitiesOf(model: Model): Entity[] {
  const columns = COLUMNS.flatMap((name) => {
    const type = model[name];
    return type === undefined ? [] : [[name, { ...SAMPLE_COLUMNS[type].column, nullable: true }]];
  });
  return [
    table('tag'),
    table(model.table, Object.fromEntries(columns), {
      checks: [{ name: 'limit', expression: `id < ${model.limit}` }],
      relations: { tags: { type: 'many-to-many', target: 'tag', joinTable: true, cascade: true } },
    }),
  ];
}

export class ReleaseHistory implements Disposable {
  /** What has changed without a message, and what a check has found after the generator ran. */
  readonly faults: string[] = [];
  private readonly project = new Project();
  /** The entities of the release that the cluster runs. */
  private model: Model = { table: 'post', a: 'text', b: 'integer', limit: 100 };
  /** What the generator has said about the next release. */
  private messages: string[] = [];

  async start(): Promise<void> {
    await this.project.generate(entitiesOf(this.model));
  }

  async run({ kind, ours, theirs, isFromEarlierGenerator, sample }: Step): Promise<void> {
    const base = this.model;
    await this.addRow(sample);
    if (kind === 'edit') return this.release({ ...base, ...ours });
    if (kind === 'rename') {
      const name = base.table === 'post' ? 'article' : 'post';
      return this.release({ ...base, table: name }, { rename: [`${base.table}=${name}`] });
    }
    const { migrations } = this.project;
    const shared = migrations.length;
    await this.generate({ ...base, ...ours }, {}, isFromEarlierGenerator);
    if (kind === 'withdraw') {
      // These were about the withdrawn release.
      this.messages = [];
      const applied = migrations.findIndex((it, at) => at >= shared && kindOf(it) !== 'expand');
      return this.release(base, {}, applied === -1 ? migrations.length : applied);
    }
    const branch = migrations.splice(shared);
    const messages = this.messages.splice(0);
    if (theirs === 'trigger') {
      migrations.push(
        sql(`CREATE TRIGGER t${shared} AFTER INSERT ON ${base.table} BEGIN SELECT 1; END`),
      );
    } else {
      await this.release({ ...base, ...theirs });
      await this.addRow(sample + 1);
    }
    const released = migrations.length;
    migrations.push(...branch);
    this.messages = messages;
    await this.release({ ...this.model, ...ours }, {}, released);
  }

  [Symbol.dispose](): void {
    this.project[Symbol.dispose]();
  }

  private async generate(
    model: Model,
    flags: PlanRequest,
    isFromEarlierGenerator = false,
  ): Promise<void> {
    const [request, questions] = await this.project.acceptingDrops(entitiesOf(model), flags);
    const omitted = isFromEarlierGenerator ? 'expectSchema' : undefined;
    const { warnings } = await this.project.generate(entitiesOf(model), request, omitted);
    this.messages.push(...questions, ...warnings);
  }

  /** @param applied how many migrations the cluster has */
  private async release(
    next: Model,
    flags: PlanRequest = {},
    applied = this.project.migrations.length,
  ): Promise<void> {
    const { project } = this;
    const failure = await this.generate(next, flags).catch(errorMessage);
    if (failure !== undefined) {
      if (!failure.includes('generate it again')) throw new Error(failure);
      project.migrations.length = applied;
      await this.generate(next, flags);
    }
    const { differences, problems, falseClaims } = await project.plan(entitiesOf(next));
    this.faults.push(...differences, ...problems, ...falseClaims);
    await this.upgrade(next, applied);
    [this.model, this.messages] = [next, []];
  }

  private async upgrade(next: Model, applied: number): Promise<void> {
    const before = await this.read(this.model, applied);
    const after = await this.read(next).catch(errorMessage);
    if (typeof after === 'string') {
      // The migration has rejected a value, and the operator removes it.
      const [, column, id] = /"\."(\w)" changes .* in the row with id = (\d+)/.exec(after) ?? [];
      if (column === undefined) throw new Error(after);
      const clear = `UPDATE ${this.model.table} SET ${column} = NULL WHERE id = ${id} AND ${column} NOT NULL RETURNING id`;
      const cleared = await this.project.run(
        [],
        (source) => source.query<unknown[]>(clear),
        applied,
      );
      if (cleared.length === 0) throw new Error(`The named row has no value: ${after}`);
      return this.upgrade(next, applied);
    }
    const isAnnounced = (name: string): boolean =>
      this.messages.some((it) =>
        new RegExp(`^(Dropping|Migration \\d+ drops) the [^,]*?"${name}"`).test(it),
      );
    const changed = COLUMNS.filter((name) =>
      before.rows.some(
        (row, at) =>
          (row[name] ?? null) !== null && !hasSameMeaning(row[name], after.rows[at]?.[name]),
      ),
    );
    const lost = before.triggers.filter((name) => !after.triggers.includes(name));
    this.faults.push(...[...changed, ...lost].filter((name) => !isAnnounced(name)));
    const [links, remaining] = [before, after].map(({ rows }) =>
      rows.map(({ id, tags }) => [id, tags]),
    );
    if (!isDeepStrictEqual(links, remaining)) this.faults.push('rows or links');
  }

  private read(model: Model, count?: number): Promise<{ rows: Row[]; triggers: string[] }> {
    const triggers = "SELECT name FROM sqlite_master WHERE type = 'trigger'";
    return this.project.run(
      entitiesOf(model),
      async ({ manager }) => ({
        rows: await manager.find<Row>(model.table, {
          relations: { tags: true },
          order: { id: 'ASC' },
        }),
        triggers: (await manager.query<{ name: string }[]>(triggers)).map(({ name }) => name),
      }),
      count,
    );
  }

  private async addRow(sample: number): Promise<void> {
    const row: Row = { tags: [{}] };
    for (const name of COLUMNS) {
      const type = this.model[name];
      const values = type === undefined ? [] : SAMPLE_COLUMNS[type].values;
      if (values.length > 0) row[name] = values[sample % values.length];
    }
    await this.project.run(entitiesOf(this.model), ({ manager }) =>
      manager.save(this.model.table, row),
    );
  }
}
