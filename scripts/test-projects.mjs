/** The projects of vitest.config.ts that `npm test` runs, and those that only `npm run test:all` adds. */
export const QUICK = ['unit', 'fuzz', 'tour'];
export const SLOW = ['integration', 'e2e', 'alone'];
