import { CreateNotes1700000000000 } from './1700000000000-create-notes.js';

/**
 * Each migration runs once per cluster, in this order. Append new ones, and never edit or move a released one. When you
 * merge a hotfix, put its migration before the unreleased ones.
 *
 * Give a handwritten function a stable name: `namedMigration('trim-text', async (sql) => { ... })`.
 */
export const migrations = [CreateNotes1700000000000];
