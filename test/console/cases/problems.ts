/** The links from the findings of the services to their pages. */
import { describe, expect } from 'vitest';
import { it, visit } from '../support/harness.js';

describe('Problems', () => {
  it('links a failed job to its queue, and a paused schedule to its job', async ({
    cluster,
    page,
    logIn,
  }) => {
    const member = cluster.member(1);
    const { metadata } = await member.request('PUT', '/1.0/documents/files/linked.txt', 'binary\0');
    await member.control('jobs', 'pause', 'summarize');
    await logIn({ scopes: 'operator' });
    const problems = page.getByRole('region', { name: 'Problems' });

    await problems.getByRole('link', { name: 'Open the job' }).click();
    await page.getByRole('button', { name: 'Resume summarize' }).waitFor();
    await visit(page, 'Overview');
    await expect(problems).toShow('has failed jobs');
    await expect(problems).not.toShow(/microctl (?:queue|jobs)/);
    await problems.getByRole('link', { name: 'Open the queue' }).click();
    await page.getByRole('button', { name: /^Retry all failed/ }).waitFor();

    await member.control('jobs', 'resume', 'summarize');
    await member.control('queue', 'remove', (metadata as { jobId: string }).jobId);
  });
});
