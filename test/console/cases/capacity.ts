/** The Overview's Capacity panel. */
import { describe, expect } from 'vitest';
import { it } from '../support/harness.js';

describe('Capacity', () => {
  it('shows the database, the memory and the largest tables', async ({ cluster, page, logIn }) => {
    await logIn();
    const panel = page.getByRole('region', { name: 'Capacity' });

    await expect(panel).toShow(/Size\s*[\d.,]+ .iB of about [\d.,]+ .iB/);
    await expect(panel).toShow(/c3\s*[\d.,]+ .iB of [\d.,]+ .iB/);
    await expect(panel).toShow('Other and internal tables');

    await cluster
      .member(1)
      .control('sql', 'CREATE TABLE measured AS SELECT zeroblob(2097152) AS a');
    await panel.getByRole('button', { name: 'Measure' }).click();
    await expect(panel).toShow(/measured\s*2 MiB/);
    await cluster.member(1).control('sql', 'DROP TABLE measured');
  });

  it('shows no tables to a viewer', async ({ page, logIn }) => {
    await logIn({ scopes: 'viewer' });

    await expect(page.getByRole('meter', { name: 'c3' })).toBeVisible();
    expect(await page.getByText('Largest tables').count()).toBe(0);
  });
});
