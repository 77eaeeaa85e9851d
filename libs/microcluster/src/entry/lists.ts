/** `@microcluster/nest/lists`: the search, filters, order, paging and export of a list that a management route serves. */
export { matchingRows, pageOfRows, type ArrayListColumn } from '../lists/array-list.js';
export { exportList, type ExportValue, type ListExport } from '../lists/export-list.js';
export {
  LIST_PAGE_SIZE,
  listColumn,
  numberIn,
  parseListQuery,
  type ListFilter,
  type ListPage,
  type ListQuery,
  type ListSort,
} from '../lists/list-query.js';
export {
  SqlList,
  streamRows,
  type SqlListColumn,
  type SqlListSource,
  type SqlStatement,
} from '../lists/sql-list.js';
