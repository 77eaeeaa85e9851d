/** Logging in with a link from `microctl console`. */
import { describe, expect } from 'vitest';
import { it } from '../support/harness.js';

describe('Login', () => {
  it('a link opens the overview, and its code leaves the address bar', async ({ page, logIn }) => {
    await logIn();

    await expect(page.getByRole('main')).toShow('3 of 3 members online');
    expect(page.url()).not.toContain('code=');
  });
});
