/** Keeps the fakes in the fixtures in step with the interfaces that they stand in for. */
import { expect, it } from 'vitest';
import { run } from '../../libs/engine/support/run.mjs';
import { REPOSITORY } from '../support/programs.js';

/**
 * The codes from 7000 to 7099 report an implicit `any`, and tests need no annotations. Without `noImplicitAny`, the
 * compiler would give every empty array the type `never[]`.
 */
const IMPLICIT_ANY = /error TS70\d\d:/;

it('finds no type error in the fixtures and in test/support', async () => {
  const args = ['tsc', '--project', 'tsconfig.fixtures.json', '--pretty', 'false'];
  const { code, output } = await run('npx', args, { cwd: REPOSITORY });

  // The further lines of an error are indented.
  const messages = output.split(/\n(?! )/).filter(Boolean);
  expect(messages.filter((message) => !IMPLICIT_ANY.test(message))).toEqual([]);
  expect(code === 0 || messages.length > 0, 'the compiler has finished').toBe(true);
});
