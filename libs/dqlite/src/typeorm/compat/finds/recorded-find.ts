/** The SQL and the hydrator that TypeORM has built for a find, which later finds use with other parameters. */
import type {
  DataSource,
  EntityMetadata,
  ObjectLiteral,
  QueryRunner,
  SelectQueryBuilder,
} from 'typeorm';
import type { QueryExpressionMap } from 'typeorm/query-builder/QueryExpressionMap.js';
import { RelationIdLoader } from 'typeorm/query-builder/relation-id/RelationIdLoader.js';
import { RelationIdMetadataToAttributeTransformer } from 'typeorm/query-builder/relation-id/RelationIdMetadataToAttributeTransformer.js';
import { RawSqlResultsToEntityTransformer } from 'typeorm/query-builder/transformer/RawSqlResultsToEntityTransformer.js';
import { mainAliasOf, singleRowOrder, singleRowQuery, withChanges } from './single-row-find.js';

export class RecordedFind {
  /** What TypeORM's hydrator derives from the selections. It fills these maps on first use. */
  private readonly hydratorCaches = { aliasCache: new Map(), columnsCache: new Map() };
  private readonly checks: readonly (() => boolean)[];

  /** @param sql has named parameters */
  private constructor(
    readonly sql: string,
    private readonly map: QueryExpressionMap,
    private readonly dataSource: DataSource,
  ) {
    this.checks = map.aliases.map(({ metadata }) => unchanged(metadata));
    // The hydrator reads these for every row, and their getters parse a string each time.
    for (const join of map.joinAttributes) {
      for (const name of ['parentAlias', 'relationPropertyPath'] as const)
        Object.defineProperty(join, name, { value: join[name] });
    }
  }

  /**
   * @param builder has its find options, and must not be used afterward
   * @returns undefined if the find needs several queries, or if its SQL can differ between calls
   * @throws the error of building the SQL
   */
  static of(builder: SelectQueryBuilder<ObjectLiteral>): RecordedFind | undefined {
    const { expressionMap: map } = builder;
    if (map.relationLoadStrategy !== 'join' && builder['relationMetadatas'].length > 0)
      return undefined;
    // The application's function writes the SQL of a virtual column.
    if (map.aliases.some((it) => it.metadata.columns.some(({ query }) => query))) return undefined;
    const order = singleRowOrder(builder);
    if (!order && (map.skip || map.take) && map.joinAttributes.length > 0) return undefined;
    new RelationIdMetadataToAttributeTransformer(map).transform();
    const changes = order ? singleRowQuery(builder, order) : { queryEntity: true };
    return new RecordedFind(
      withChanges(map, changes, () => builder.getQuery()),
      map,
      builder.dataSource,
    );
  }

  get isCurrent(): boolean {
    return this.checks.every((isUnchanged) => isUnchanged());
  }

  /**
   * Does what TypeORM's `executeEntitiesAndRawResults()` does with the rows.
   *
   * @param givenRunner the runner that the caller has chosen, which lazy relations use later
   */
  async hydrate<Entity>(
    rows: unknown[],
    runner: QueryRunner,
    givenRunner: QueryRunner | undefined,
  ): Promise<Entity[]> {
    if (rows.length === 0) return [];
    const { map, dataSource } = this;
    const { relationIdAttributes: attributes, withDeleted } = map;
    const ids =
      attributes.length === 0
        ? []
        : await new RelationIdLoader(dataSource, runner, attributes, withDeleted).load(rows);
    const hydrator = new RawSqlResultsToEntityTransformer(map, dataSource.driver, ids, givenRunner);
    Object.assign(hydrator, this.hydratorCaches);
    const alias = mainAliasOf(map);
    const entities = hydrator.transform(rows, alias);
    await runner.broadcaster.broadcast('Load', alias.metadata, entities);
    return entities;
  }
}

/** Some applications change an entity's metadata at run time, for example to choose a table or to show a hidden column. */
function unchanged(metadata: EntityMetadata): () => boolean {
  const { tablePath, deleteDateColumn } = metadata;
  const order = (): string | undefined => metadata.orderBy && JSON.stringify(metadata.orderBy);
  const [orderBy, names] = [order(), metadata.columns.map((it) => it.isSelect && it.databaseName)];
  return () =>
    metadata.tablePath === tablePath &&
    metadata.deleteDateColumn === deleteDateColumn &&
    order() === orderBy &&
    metadata.columns.every((it, at) => (it.isSelect && it.databaseName) === names[at]);
}
