/** The ways in which a query can reach the column under test. Each returns the ids of the rows that it finds. */
import type { DataSource, ObjectLiteral, SelectQueryBuilder } from 'typeorm';

export interface Search {
  /** A value or a find operator. */
  readonly condition?: unknown;
  readonly direction?: 'ASC' | 'DESC';
  readonly take?: number;
  readonly skip?: number;
}

type Place = (db: DataSource, search: Search) => Promise<unknown[]>;

/** @param nest puts a condition or a direction at the column's position in find options */
function inOptions(entity: string, nest: (v: unknown) => ObjectLiteral, relations = {}): Place {
  return async (db, { condition, direction, ...page }) => {
    const rows = await db.getRepository(entity).find({
      ...(condition !== undefined && { where: nest(condition) }),
      ...(direction && { relations }),
      order: { ...(direction && nest(direction)), id: 'ASC' },
      ...page,
    });
    return rows.map((row) => row['id']);
  };
}

/** @param column the column in SQL */
function inBuilder(
  create: (db: DataSource) => SelectQueryBuilder<ObjectLiteral>,
  nest: (v: unknown) => ObjectLiteral,
  column: string,
): Place {
  return (db, { condition, direction, take, skip }) => {
    const builder = create(db).select('s.id', 'id').limit(take).offset(skip);
    if (condition !== undefined) builder.where(nest(condition));
    if (direction) builder.orderBy(column, direction);
    return builder.addOrderBy('s.id').getRawMany();
  };
}

const own = (v: unknown): ObjectLiteral => ({ v });
const ofParent = (v: unknown): ObjectLiteral => ({ parent: { v } });
const SUBQUERY = 'SELECT id, v FROM item';

export const PLACES = {
  column: inOptions('item', own),
  relation: inOptions('item', ofParent, { parent: true }),
  nestedRelation: inOptions('item', (v) => ({ parent: ofParent(v) }), { parent: { parent: true } }),
  inverseRelation: inOptions('item', (v) => ({ children: { v } }), { children: true }),
  embedded: inOptions('wrapper', (w) => ({ inner: { w } })),
  embeddedInRelation: inOptions('wrapper', (w) => ({ parent: { inner: { w } } }), { parent: true }),
  view: inOptions('listing', own),
  virtualColumn: inOptions('report', own),
  join: inBuilder(
    (db) => db.createQueryBuilder('item', 's').leftJoin('s.parent', 'p'),
    ofParent,
    'p.v',
  ),
  subquery: inBuilder((db) => db.createQueryBuilder().from(`(${SUBQUERY})`, 's'), own, 's.v'),
  commonTable: inBuilder(
    (db) => db.createQueryBuilder().addCommonTableExpression(SUBQUERY, 'c').from('c', 's'),
    own,
    's.v',
  ),
} satisfies Record<string, Place>;

export type PlaceName = keyof typeof PLACES;
