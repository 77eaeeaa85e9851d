import { CreateNotes1700000000000 } from './1700000000000-create-notes.js';

/** Each migration runs once per cluster, in this order. Append new ones, and never edit a released one. */
export const migrations = [CreateNotes1700000000000];
