import type { MigrationInterface, QueryRunner } from 'typeorm';

export class CreateTables1798701823835 implements MigrationInterface {
  static readonly columnFormats = {
    zones: { name: 'text', description: 'text' },
    record_sets: { zone: 'text', name: 'text', type: 'text', values: 'simple-json' },
    users: { name: 'text', role: 'text', passwordHash: 'text' },
    sessions: { tokenHash: 'text', user: 'text' },
  };

  async up(db: QueryRunner): Promise<void> {
    await db.query(`CREATE TABLE "zones" (
      "name" text PRIMARY KEY NOT NULL,
      "description" text NOT NULL)`);
    await db.query(`CREATE TABLE "record_sets" (
      "zone" text NOT NULL,
      "name" text NOT NULL,
      "type" text NOT NULL,
      "values" text NOT NULL,
      CONSTRAINT "FK_864b457fc3632b81c6bace4da74" FOREIGN KEY ("zone") REFERENCES "zones" ("name") ON DELETE CASCADE ON UPDATE NO ACTION,
      PRIMARY KEY ("zone", "name", "type"))`);
    await db.query(`CREATE TABLE "users" (
      "name" text PRIMARY KEY NOT NULL,
      "role" text NOT NULL,
      "passwordHash" text NOT NULL)`);
    await db.query(`CREATE TABLE "sessions" (
      "tokenHash" text PRIMARY KEY NOT NULL,
      "expiresAt" integer NOT NULL,
      "user" text NOT NULL,
      CONSTRAINT "FK_2d3ba52666c5d9e422a5c4591c6" FOREIGN KEY ("user") REFERENCES "users" ("name") ON DELETE CASCADE ON UPDATE NO ACTION)`);
  }

  async down(): Promise<void> {
    throw new Error('To revert this migration, append another one');
  }
}
