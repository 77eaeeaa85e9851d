/** Checks that the quick and the slow projects together cover the whole suite. */
import { expect, it } from 'vitest';
import config from '../vitest.config.js';
import { QUICK, SLOW } from './test-projects.mjs';

it('every Vitest project is either quick or slow', () => {
  const names = config.test?.projects?.map((project) =>
    typeof project === 'object' && 'test' in project ? project.test?.name : undefined,
  );
  expect([...QUICK, ...SLOW].toSorted()).toEqual(names?.toSorted());
});
