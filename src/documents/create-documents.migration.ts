/** The first migration of the documents feature. Its version is independent of the application's migrations. */
import type { SchemaUpdate } from '@microcluster/nest';

export const createDocuments: SchemaUpdate = async (sql) => {
  await sql.execute(`CREATE TABLE documents (
  name       TEXT    PRIMARY KEY NOT NULL,
  bytes      INTEGER NOT NULL,
  words      INTEGER,
  counted_by TEXT
)`);
  await sql.execute(`CREATE TABLE document_summaries (
  id            INTEGER  PRIMARY KEY AUTOINCREMENT NOT NULL,
  scheduled_for DATETIME NOT NULL,
  documents     INTEGER  NOT NULL,
  words         INTEGER  NOT NULL
)`);
};
