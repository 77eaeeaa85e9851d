/** Fills the tables of the services and of the management server, on a member of `microd --services`. */
import { rowsOf } from '../demo/services.mjs';
import { waitFor } from '../demo/wait.mjs';

const TIMEOUT_MS = 60_000;
const QUEUE = 'count-words';
const SCHEDULED_JOB = 'summarize';
/** Longer than one chunk of the file store. */
const LONG_TEXT = 'Grüße 世界\n'.repeat(17_500);

/** A member that opens the files waits for the stored leases to expire. */
export const SERVICE_SETTINGS = { DOCUMENTS_JOB_TTL_MS: '3000' };

/** They select nothing that the workers change when the member starts again. */
export const SERVICE_QUERIES = {
  application: [
    'SELECT * FROM documents ORDER BY name',
    'SELECT id, key, size, content_type, sha256, updated_at FROM cluster_files ORDER BY id',
    'SELECT file_id, number, length(data) FROM cluster_file_chunks ORDER BY file_id, number',
    'SELECT id, name, priority, created_at, data FROM cluster_jobs ORDER BY number',
    'SELECT id, state, attempts, error, finished_at FROM cluster_jobs WHERE finished_at IS NOT NULL ORDER BY number',
    'SELECT name FROM cluster_paused_queues',
  ],
  cluster: [
    'SELECT name, expression, mark, paused FROM cluster_schedules',
    'SELECT name, scheduled_for, outcome, member, started_at, finished_at FROM cluster_schedule_runs ORDER BY id',
    'SELECT id, name, hash, scopes, created_at, created_by, expires_at FROM core_api_tokens',
    "SELECT id, time, member, actor, action, target, outcome FROM core_audit_log WHERE action = 'api-token.create'",
  ],
};

/**
 * Leaves a paused queue with a completed, a failed, a running and a waiting job, and a paused schedule with a history.
 * The running job holds a lock.
 *
 * @param {import('../demo/member.mjs').Member} member the only running member of its cluster
 */
export async function useServices(member) {
  await upload(member, 'long.txt', LONG_TEXT, 'completed');
  await upload(member, 'binary.txt', 'a\0b', 'failed');
  await upload(member, 'running.txt?stallMs=600000', 'one two', 'active');
  await expectLock(member);
  await rowsOf(member, 'queue/pause', [QUEUE]);
  await upload(member, 'waiting.txt', 'one two three', 'waiting');

  const outcomes = async () =>
    (await rowsOf(member, 'jobs/history', [SCHEDULED_JOB])).map(({ outcome }) => outcome);
  await waitFor('a scheduled run', TIMEOUT_MS, async () =>
    (await outcomes()).includes('finished') ? true : undefined,
  );
  await rowsOf(member, 'jobs/pause', [SCHEDULED_JOB]);
  await waitFor('the last scheduled run to end', TIMEOUT_MS, async () =>
    (await outcomes()).includes('running') ? undefined : true,
  );
}

/** Fails unless the running job holds its lock. On an overloaded machine, the lease can expire. */
export async function expectLock(member) {
  await waitFor('the job to hold its lock', TIMEOUT_MS, async () =>
    (await rowsOf(member, 'locks/list')).find(({ name }) => name === 'document:running.txt'),
  );
}

/** Creates a token that never expires, and returns its secret. The audit log records the creation. */
export async function createApiToken(member) {
  const request = { name: 'golden', scopes: ['audit'] };
  return (await member.overSocket('POST', '/core/1.0/api-tokens', request)).token;
}

async function upload(member, path, text, state) {
  const { jobId } = await member.overSocket(
    'PUT',
    `/1.0/documents/files/${path}`,
    Buffer.from(text),
  );
  await waitFor(`the job of ${path} to be ${state}`, TIMEOUT_MS, async () =>
    (await rowsOf(member, 'queue/list', [QUEUE])).find(
      (job) => job.id === jobId && job.state === state,
    ),
  );
}
