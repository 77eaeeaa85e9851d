/** Follows the tutorial in a generated project, with the page's own commands. Each test continues the previous one. */
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { databaseProcess, isAlive } from '../cluster/processes.js';
import { blocksBelow, commandsOf } from '../docs/document.js';
import { freeAddresses } from '../support/addresses.js';
import { eventually } from '../support/eventually.js';
import { Dev, groups, READY } from './dev-run.js';
import type { GeneratedProject } from './generated-project.js';

const TIMEOUT_MS = 400_000;

const [corePort, httpPort] = (await freeAddresses(2)).map((address) => address.replace(/^.*:/, ''));
let project: GeneratedProject;
let dev: Dev;

async function commandsBelow(heading: string): Promise<string[]> {
  const blocks = await blocksBelow('docs/tutorial.md', `## ${heading}`);
  return blocks.filter(({ language }) => language !== 'text').map(commandsOf);
}

/** Runs commands in the second terminal, with private folders and free ports. */
async function run(...commands: string[]): Promise<string> {
  const script = commands
    .join('')
    .replaceAll('/var/tmp/notes', `${project.path}/../run`)
    .replaceAll(':8443', `:${corePort}`)
    .replaceAll(':8080', `:${httpPort}`)
    .replaceAll(/http:\S+:300(\d)\/notes/g, (_, at) => dev.member(`n${Number(at) + 1}`).url)
    .replaceAll('curl ', 'curl --silent --show-error --fail-with-body ');
  const { code, output } = await project.run(script);
  expect(code, output).toBe(0);
  return output;
}

/** Declares the tests. @param generate replaces the tutorial's first step */
export function followTutorial(generate: () => Promise<GeneratedProject>): void {
  beforeAll(async () => {
    project = await generate();
    await run((await commandsBelow('Generate the project')).at(-1));
  }, TIMEOUT_MS);

  afterEach(({ task }) => {
    if (task.result?.state === 'fail') console.log(dev.output);
  });

  afterAll(async () => {
    await groups.destroy();
    await project[Symbol.asyncDispose]();
  });

  it('replicates a note in the development cluster', { timeout: TIMEOUT_MS }, async () => {
    const [, requests] = await commandsBelow('Run a development cluster');
    dev = new Dev(project.path, [], project.env);
    await dev.until(READY);

    expect(await run(requests)).toContain('[{"id":1,"text":"hello"}]');
  });

  it(
    'generates and applies the migration of the changed entity',
    { timeout: TIMEOUT_MS },
    async () => {
      const [entity, generate, read] = await commandsBelow('Change an entity');
      await run(entity);
      await dev.until(/A migration has to/);

      await run(generate);
      await dev.until(READY);

      expect(await run(read)).toBe('[{"id":1,"text":"hello","pinned":false}]');
      expect(await run('cat src/migrations/*')).toContain('expand(');
    },
  );

  it(
    'keeps writing and running the job after the leader is killed',
    { timeout: TIMEOUT_MS },
    async () => {
      await run(...(await commandsBelow('Run a job once per cluster')));
      await dev.until(READY);
      await dev.until(/Unpinned notes: 1/);
      const [findLeader, kill, write] = await commandsBelow('Kill a member');
      const [, leader] = /^Leader: (n\d)$/m.exec(await run(findLeader));
      const { pid } = dev.member(leader);
      const database = databaseProcess(pid);
      await run(kill.replace('PID', String(pid)));
      // The database process ends just after its daemon. A write that it still receives has an unknown outcome.
      await eventually('the database process to end', TIMEOUT_MS, () => {
        expect(isAlive(database)).toBe(false);
      });
      const written = await run(leader === 'n2' ? write.replace('3001', '3000') : write);

      expect(written).toContain('"id":2');
      await dev.until(/Unpinned notes: 2/);
      await run('touch src/main.ts');
      await dev.until(READY);
      expect(await dev.notesOn(leader)).toHaveLength(2);
      await dev.signal('SIGINT');
    },
  );

  it(
    'upgrades a cluster of the first release one member at a time, and protects its API',
    { timeout: TIMEOUT_MS },
    async () => {
      const protect = await commandsBelow('Protect the API');
      const output = await run(
        ...(await commandsBelow('Start the first release')),
        ...(await commandsBelow('Call the Core API')),
        ...(await commandsBelow('Upgrade online')),
        // The request without a credential must fail.
        ...protect.map((commands) => commands.replace(/^curl \S+$/m, '! $&')),
      );

      expect(output).toMatch(/"databaseOpen":false.*"databaseOpen":true/s);
      expect(output).toContain(
        '[{"id":1,"text":"in production","pinned":false}][{"id":1,"text":"in production"}]',
      );
      expect(output).toContain('Releases: n1, n2 and n3 (0.2.0, 2 migrations)');
      expect(output).toMatch(
        /"statusCode":401.*"text":"protected".*importer.*POST \/notes.*succeeded/s,
      );
    },
  );
}
