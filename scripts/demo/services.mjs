/** The steps that show `microd --services`: an upload, a live list, and jobs that survive the death of their member. */
import { waitFor } from './wait.mjs';

const QUEUE = 'count-words';
const SCHEDULED_JOB = 'summarize';
const DOCUMENTS = '/1.0/documents';
const TEXT = 'Every member serves this text from the replicated database.\n';
const WORDS = TEXT.trim().split(' ').length;
/** Longer than the demo, so a first attempt ends only if it is interrupted. */
const STALL_MS = 600_000;
const TIMEOUT_MS = 60_000;
const COMPACT = ['--format', 'compact'];

/** Uploads a document to one member, and follows the live list of another. In a cluster of one, they are the same. */
export async function showUpload(reporter, uploader, watcher) {
  const name = 'hello.txt';
  const path = `${DOCUMENTS}/files/${name}`;
  await reporter.step('Upload a document, and follow the live list', async () => {
    reporter.command(`curl ${DOCUMENTS}/live    # on ${watcher.name}`);
    const live = await watcher.follow(`${DOCUMENTS}/live`);
    try {
      await waitFor('the live list starts', TIMEOUT_MS, async () => live.events[0]);
      reporter.command(`curl --upload-file ${name} ${path}    # on ${uploader.name}`);
      await uploader.overSocket('PUT', path, Buffer.from(TEXT));
      const list = await waitFor('the live list shows the word count', TIMEOUT_MS, async () =>
        live.events.find((documents) => documents.some(({ words }) => words !== null)),
      );
      reporter.output(`data: ${JSON.stringify(list)}`);
      reporter.verify(
        `a queued job counted its ${WORDS} words, and ${watcher.name} pushed the result`,
        list[0].words === WORDS,
        list[0].words,
      );
    } finally {
      live.close();
    }
    const served = await watcher.download(path);
    reporter.verify(`${watcher.name} serves the file`, served === TEXT, served);
  });
}

/**
 * Starts a job that runs until its member is killed.
 *
 * @param {() => Promise<import('./member.mjs').Member>} findMember returns the member that must run the job
 * @returns the job's id, its document, its member, and the last planned time that the scheduled job has completed
 */
export async function startSlowJob(reporter, title, findMember) {
  return reporter.step(title, async () => {
    let uploads = 0;
    // Any member may claim a job, so this can take several uploads.
    const { job, lock, locks, jobs } = await waitFor(
      'the job runs on that member',
      TIMEOUT_MS,
      () => trySlowJob(findMember, `slow-${(uploads += 1)}.txt`),
    );
    const { name, member } = job;
    reporter.command(`curl --upload-file ${name} '${DOCUMENTS}/files/${name}?stallMs=${STALL_MS}'`);
    reporter.command(`microctl queue list ${QUEUE} --format compact`);
    reporter.output(jobs);
    reporter.command('microctl locks list --format compact');
    reporter.output(locks);
    reporter.verify(
      `the job is running on ${member.name}, and holds the document's lock`,
      lock.member === member.name,
      JSON.stringify(lock),
    );
    return job;
  });
}

/** @returns `undefined` unless the first attempt is running on the right member */
async function trySlowJob(findMember, name) {
  const member = await findMember();
  const path = `${DOCUMENTS}/files/${name}?stallMs=${STALL_MS}`;
  const { jobId: id } = await member.overSocket('PUT', path, Buffer.from(TEXT));
  const lockName = `document:${name}`;
  const lock = await waitFor('the job holds its lock', TIMEOUT_MS, async () => {
    if ((await findJob(member, id)).attempts > 1) return null;
    return (await rowsOf(member, 'locks/list')).find((row) => row.name === lockName);
  });
  if (lock === null) return undefined;
  if (lock.member !== member.name) {
    // This ends the first attempt. The second one does not stall.
    await rowsOf(member, 'locks/break', [lockName]);
    return undefined;
  }
  const [locks, jobs] = await Promise.all([
    member.control('locks', 'list', ...COMPACT),
    member.control('queue', 'list', QUEUE, ...COMPACT),
  ]);
  const summarizedAt = await waitFor(
    'the scheduled job has run',
    TIMEOUT_MS,
    async () => (await summarizedTimes(member))[0],
  );
  // On an overloaded machine, the leader may have changed or the lease may have expired in the meantime.
  if ((await findMember()) !== member) return undefined;
  const { state, attempts } = await findJob(member, id);
  if (state !== 'active' || attempts !== 1) return undefined;
  return { job: { id, name, member, summarizedAt }, lock, locks, jobs };
}

/**
 * Shows that both kinds of job have survived the death of the slow job's member.
 *
 * @param running the members that are running now
 */
export async function showRecovery(reporter, { id, name, member, summarizedAt }, running) {
  const [via] = running;
  await reporter.step(`Wait for the job that was running on ${member.name}`, async () => {
    const document = await waitFor('the words are counted', TIMEOUT_MS, async () =>
      (await via.overSocket('GET', DOCUMENTS)).find((it) => it.name === name && it.words !== null),
    );
    const job = await waitFor('the job is completed', TIMEOUT_MS, async () => {
      const found = await findJob(via, id);
      return found.state === 'completed' ? found : undefined;
    });
    reporter.command(`microctl queue list ${QUEUE} --format compact`);
    reporter.output(await via.control('queue', 'list', QUEUE, ...COMPACT));
    reporter.verify(
      `${job.member} completed it in attempt ${job.attempts}`,
      job.attempts > 1 && running.some((it) => it.name === job.member),
      JSON.stringify(job),
    );
    reporter.verify(
      `${name} has its word count`,
      document.words === WORDS && running.some((it) => it.name === document.countedBy),
      JSON.stringify(document),
    );
  });
  await reporter.step('Check the job that is scheduled for every second', () =>
    checkSchedule(reporter, via, summarizedAt, running.includes(member)),
  );
}

/**
 * @param since a planned time that was completed before the kill
 * @param hadOutage whether no member was running for a while. The times that passed then are recorded as missed.
 */
async function checkSchedule(reporter, via, since, hadOutage) {
  const now = Date.now();
  await waitFor('the scheduled job runs again', TIMEOUT_MS, async () =>
    (await summarizedTimes(via)).find((time) => time >= now - 1_000),
  );
  const runs = (await rowsOf(via, 'jobs/history', [SCHEDULED_JOB], { limit: '100' }))
    .map(({ scheduledFor, outcome }) => ({ time: Date.parse(scheduledFor), outcome }))
    .filter(({ time }) => time >= since)
    .toSorted((a, b) => a.time - b.time);
  const written = await summarizedTimes(via);
  const history = ['jobs', 'history', SCHEDULED_JOB, '--limit', String(runs.length), ...COMPACT];
  reporter.command(`microctl ${history.join(' ')}`);
  reporter.output(await via.control(...history));
  const seen = JSON.stringify({ runs, written });
  if (!hadOutage) {
    reporter.verify(
      `it started once for each of the ${runs.length} planned times since before the kill`,
      runs.length > 1 &&
        runs.every(({ time, outcome }, at) => time === since + at * 1_000 && outcome !== 'missed'),
      seen,
    );
  }
  reporter.verify(
    'it is still running, and each finished run wrote exactly one summary',
    new Set(written).size === written.length &&
      runs.every(({ time, outcome }) => outcome !== 'finished' || written.includes(time)),
    seen,
  );
}

/** The last member to shut down has no quorum, and would wait for seconds to record a run that it has just claimed. */
export async function pauseSchedule(reporter, member) {
  reporter.command(`microctl jobs pause ${SCHEDULED_JOB}`);
  reporter.output(await member.control('jobs', 'pause', SCHEDULED_JOB));
}

/** The planned times of the stored summaries, newest first. */
async function summarizedTimes(member) {
  const summaries = await member.overSocket('GET', `${DOCUMENTS}/summaries`);
  return summaries.map(({ scheduledFor }) => Date.parse(scheduledFor));
}

async function findJob(member, id) {
  return (await rowsOf(member, 'queue/list', [QUEUE])).find((job) => job.id === id);
}

/** Sends the request of a `microctl` command. For polling, this is much cheaper than starting the program. */
export async function rowsOf(member, command, args = [], options = {}) {
  const path = `/core/control/commands/${command}`;
  return (await member.overSocket('POST', path, { args, options })).rows;
}
