/**
 * The Dockerfile, the Compose file and the Kubernetes manifests of a generated project, with real daemons. The two
 * suites run concurrently. Within each, a test continues where the previous one ended.
 */
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { BREAK_ENGINE } from '../package/broken-engine.js';
import { GeneratedProject } from '../package/generated-project.js';
import { ciTool } from '../support/ci-tool.js';
import { eventually } from '../support/eventually.js';
import { canCreateHosts, Hosts } from '../support/hosts.js';
import { Compose } from './compose.js';
import type { Container } from './container.js';
import { ControlPlane } from './control-plane.js';
import { buildImage, type Image } from './image.js';
import { Kubelet } from './kubelet.js';
import { NAMESPACE } from './pod.js';
import { run, TIMEOUT_MS } from './run.js';

const tools = {
  buildah: (await ciTool('buildah')) ?? '',
  compose: (await ciTool('docker-compose')) ?? '',
  etcd: (await ciTool('etcd')) ?? '',
  kubectl: (await ciTool('kubectl')) ?? '',
  'kube-apiserver': (await ciTool('kube-apiserver')) ?? '',
  'kube-controller-manager': (await ciTool('kube-controller-manager')) ?? '',
};
const canRun = canCreateHosts && Object.values(tools).every(Boolean);
const NOTE = { id: 1, text: 'hello' };

/** The source of a migration that adds a column. */
const addColumn = (table: string, column: string) =>
  `async function ${column}(db: nest.SqlExecutor) {
    await db.execute('ALTER TABLE ${table} ADD COLUMN ${column} text');
  }`;

/** A test would otherwise inherit the concurrency of its suite. */
const IN_ORDER = { concurrent: false };

describe.skipIf(!canRun)('a generated project', () => {
  let directory: string;
  let project: string;
  let image: Image;
  let plane: ControlPlane;
  /** The project of each release, by the image's tag. */
  let releases: Record<string, string>;
  const projects: GeneratedProject[] = [];

  /** Bundles a new project with further migrations, and returns the project's folder. */
  async function buildRelease(...migrations: string[]): Promise<string> {
    const release = await GeneratedProject.installed();
    projects.push(release);
    await release.edit(
      'src/migrations/index.ts',
      'import',
      "import * as nest from '@microcluster/nest';\nimport",
    );
    await release.edit('src/migrations/index.ts', '];', `, ${migrations.join()}];`);
    // The check would reject the further migrations: no entity has their columns, and one of them fails.
    const flags = migrations.length > 0 ? ' -- --no-check' : '';
    const { code, output } = await release.run(`npm run bundle${flags}`);
    expect(code, output).toBe(0);
    return release.path;
  }

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'microcluster-containers-'));
    plane = new ControlPlane(tools, join(directory, 'control-plane'));
    project = await buildRelease();
    const [built, second, online, broken] = await Promise.all([
      buildImage(tools.buildah, project, join(directory, 'image')),
      buildRelease(addColumn('notes', 'author')),
      buildRelease(addColumn('notes', 'author'), `nest.expand(${addColumn('notes', 'due')})`),
      buildRelease(addColumn('missing', 'author')),
      plane.start(),
    ]);
    image = built;
    releases = { '0.1.0': project, second, online, broken };
  });

  afterAll(async () => {
    await plane.close();
    for (const release of projects) await release[Symbol.asyncDispose]();
    if (process.env['KEEP_TEST_FILES']) console.log(`kept ${directory}`);
    else await rm(directory, { recursive: true, force: true });
  });

  it('has an image whose build fails if the engine cannot be loaded', async () => {
    const copy = join(directory, 'broken-engine');
    await run('sh', [
      '-ec',
      `mkdir "$1"; cp -a "$0/Dockerfile" "$0/bundle" "$1"; cd "$1/bundle"; ${BREAK_ENGINE}`,
      project,
      copy,
    ]);

    await expect(buildImage(tools.buildah, copy, join(directory, 'broken-image'))).rejects.toThrow(
      'GLIBC_2.99',
    );
  });

  describe.concurrent('with Compose', () => {
    let hosts: Hosts;
    let compose: Compose;
    const members = new Map<string, Container>();

    const start = async (number: number): Promise<Container> => {
      const host = hosts.host(number);
      expect(compose.service(host.name).hostname).toBe(host.name);
      const container = await compose.start(host.name, host);
      members.set(host.name, container);
      return container;
    };
    const checkHealth = (container: Container, [form, ...command]: readonly string[] = []) => {
      expect(form).toBe('CMD');
      return container.exec(...command);
    };
    const allHealthy = async (): Promise<void> => {
      for (const [name, container] of members) {
        const { test } = compose.service(name).healthcheck;
        await eventually(`${name} to be healthy`, TIMEOUT_MS, () => checkHealth(container, test));
      }
    };
    const notesOn = (number: number, method = 'GET', body?: object) =>
      hosts.host(number).request(method, 'http://127.0.0.1:3000/notes', body);

    beforeAll(async () => {
      hosts = await Hosts.create(3);
      compose = await Compose.load(tools.compose, project, image, hosts.directory);
    });
    afterAll(() => hosts.close());

    it('generates the secret once', IN_ORDER, async () => {
      const generate = async (): Promise<string> => {
        const container = await compose.start('secret', hosts.host(1));
        expect(await container.exited).toMatchObject({ code: 0 });
        return readFile(join(hosts.directory, 'volume-secret/secret'), 'utf8');
      };
      const secret = await generate();
      expect(secret).toMatch(/^[\da-f]{64}$/m);
      expect(await generate()).toBe(secret);
    });

    it(
      "a member that waits for the others passes the image's health check, but not Compose's",
      IN_ORDER,
      async () => {
        const first = await start(1);
        const { Test } = image.config.Healthcheck;
        await eventually('the health check', TIMEOUT_MS, () => checkHealth(first, Test));
        const { test } = compose.service('n1').healthcheck;
        await expect(checkHealth(first, test)).rejects.toMatchObject({ code: 1, stderr: '' });
        expect(await first.exec('stat', '--format=%U', '/proc/1')).toBe('notes\n');
      },
    );

    it('process 1 reaps orphans', IN_ORDER, async () => {
      const first = members.get('n1');
      const orphan = await first?.exec('sh', '-c', 'sleep 0.1 & echo $!');
      expect(orphan).toMatch(/^\d+\n$/);
      await eventually('the orphan to disappear', TIMEOUT_MS, () =>
        first?.exec('test', '!', '-e', `/proc/${orphan?.trim()}`),
      );
    });

    it('three members form a cluster with no further command', IN_ORDER, async () => {
      await Promise.all([start(2), start(3)]);
      await allHealthy();
      expect(await notesOn(1, 'POST', { text: NOTE.text })).toMatchObject({ status: 201 });
      const list = await members.get('n2')?.exec('notesctl', 'cluster', 'list');
      expect(list?.match(/ONLINE/g), list).toHaveLength(3);
      // A member learns the roles in its next round, which can come after it is healthy.
      const scrape = () => hosts.host(2).request('GET', 'http://127.0.0.1:9464/metrics');
      await expect
        .poll(async () => (await scrape()).text)
        .toContain('microcluster_members{role="voter"} 3');
    });

    it.for(['127.0.0.1', '[::1]'])('the API and the probes respond at %s', IN_ORDER, async (ip) => {
      for (const url of [`http://${ip}:3000/notes`, `http://${ip}:9464/livez`]) {
        expect(await hosts.host(1).request('GET', url)).toMatchObject({ status: 200 });
      }
    });

    it(
      'the members shut down cleanly on SIGTERM, and come back with other IPs',
      IN_ORDER,
      async () => {
        for (const { code, log } of await Promise.all(
          [...members.values()].map((one) => one.stop()),
        )) {
          expect(code, log).toBe(0);
        }
        await hosts.renumber(1);
        await Promise.all([start(1), start(2), start(3)]);
        await allHealthy();
        expect((await notesOn(3)).json).toEqual([NOTE]);
        await Promise.all([...members.values()].map((member) => member.stop()));
      },
    );
  });

  describe.concurrent('on Kubernetes', () => {
    const PODS = ['notes-0', 'notes-1', 'notes-2'];
    const DRY_RUN = ['apply', '--dry-run=server', '--validate=strict', '--filename'];
    let hosts: Hosts;
    let kubelet: Kubelet;
    /** Holds back the second release on `notes-1` until it is aborted. */
    const slowPull = new AbortController();

    const untilReady = (pods: readonly string[]) =>
      eventually(`${pods.join(', ')} to be ready`, TIMEOUT_MS, () => {
        expect(kubelet.ready(), kubelet.events.join(', ')).toEqual(pods);
      });
    const untilEvent = (event: string) =>
      eventually(event, TIMEOUT_MS, () =>
        expect(kubelet.events, kubelet.ready().join()).toContain(event),
      );
    const deploy = (tag: string) => {
      kubelet.events.length = 0;
      return plane.kubectl([
        'set',
        'image',
        'statefulset/notes',
        `notes=registry.example.com/notes:${tag}`,
      ]);
    };
    const notesOn = (pod: string, body?: object) => kubelet.request(pod, 'http', '/notes', body);
    const deletions = () => kubelet.events.filter((event) => event.endsWith('deleted'));

    beforeAll(async () => {
      hosts = await Hosts.create(4);
      const pull = async (name: string, pod: string) => {
        const tag = name.split(':').at(-1) ?? '';
        const { signal } = slowPull;
        if (tag === 'second' && pod === 'notes-1' && !signal.aborted) await once(signal, 'abort');
        return {
          source: join(releases[tag] ?? '', 'bundle'),
          target: '/opt/notes',
          readOnly: true,
        };
      };
      kubelet = new Kubelet({ plane, image, hosts, pull });
      const labels = {
        'pod-security.kubernetes.io/enforce': 'restricted',
        'pod-security.kubernetes.io/warn': 'restricted',
      };
      await plane.call('PATCH', NAMESPACE, { metadata: { labels } });
    });
    afterAll(async () => {
      await kubelet.close();
      await hosts.close();
    });

    it(
      'the manifests pass a strict dry run at the restricted Pod Security level',
      IN_ORDER,
      async () => {
        const output = await plane.kubectl([...DRY_RUN, join(project, 'kubernetes')]);
        expect(output.match(/^\S+/gm)).toEqual([
          'poddisruptionbudget.policy/notes',
          'service/notes-members',
          'service/notes',
          'statefulset.apps/notes',
        ]);
      },
    );

    it.for([
      ['readinessProbe:', 'readynessProbe:', /unknown field .*readynessProbe/],
      ['runAsNonRoot: true', 'runAsNonRoot: false', /would violate PodSecurity "restricted/],
    ] as const)(
      'the dry run rejects a manifest in which %s is replaced with %s',
      IN_ORDER,
      async ([from, to, error]) => {
        const manifest = await readFile(join(project, 'kubernetes/statefulset.yaml'), 'utf8');
        await expect(plane.kubectl([...DRY_RUN, '-'], manifest.replace(from, to))).rejects.toThrow(
          error,
        );
      },
    );

    it('three pods form a cluster with no further command', IN_ORDER, async () => {
      const secret = `--from-literal=secret=${'5e'.repeat(16)}${'0123456789abcdef'.repeat(2)}`;
      await plane.kubectl(['create', 'secret', 'generic', 'notes', secret]);
      await plane.kubectl(['apply', '--filename', join(project, 'kubernetes')]);
      await untilReady(PODS);
      expect(await notesOn('notes-0', { text: NOTE.text })).toMatchObject({ status: 201 });
    });

    it(
      'a failed migration halts the rollout at the first pod, and blocks evictions',
      IN_ORDER,
      async () => {
        await deploy('broken');
        await eventually('the migration to fail again after a restart', TIMEOUT_MS, async () => {
          expect(kubelet.events).toContain('notes-2 exited');
          const list = await kubelet.exec('notes-2', 'notesctl', 'cluster', 'list');
          expect(list).toContain('UPGRADE FAILED');
        });
        expect((await kubelet.request('notes-2', 'metrics', '/rolloutz')).status).toBe(503);
        expect((await kubelet.request('notes-2', 'metrics', '/livez')).status).toBe(200);
        expect(kubelet.events).toEqual(['notes-2 deleted', 'notes-2 created', 'notes-2 exited']);
        expect((await notesOn('notes-1')).json).toEqual([NOTE]);
        const eviction = {
          apiVersion: 'policy/v1',
          kind: 'Eviction',
          metadata: { name: 'notes-1' },
        };
        await expect(
          plane.call('POST', `${NAMESPACE}/pods/notes-1/eviction`, eviction),
        ).rejects.toThrow('disruption budget');
      },
    );

    it('a rollback replaces only that pod', IN_ORDER, async () => {
      kubelet.events.length = 0;
      await plane.kubectl(['rollout', 'undo', 'statefulset/notes']);
      await untilReady(PODS);
      expect(deletions()).toEqual(['notes-2 deleted']);
      expect((await notesOn('notes-2')).json).toEqual([NOTE]);
    });

    it(
      'a pod with an unmarked migration gets no clients while the next pod is down',
      IN_ORDER,
      async () => {
        await deploy('second');
        await untilEvent('notes-1 created');
        await untilReady(['notes-0']);
        expect(await notesOn('notes-2')).toMatchObject({ status: 503 });
        expect(await notesOn('notes-0', { text: 'during the rollout' })).toMatchObject({
          status: 201,
        });
      },
    );

    it(
      'the rollout completes, and deletes a pod only after the previous one is ready',
      IN_ORDER,
      async () => {
        slowPull.abort();
        await untilEvent('notes-0 created');
        await eventually('all pods to serve', TIMEOUT_MS, async () => {
          for (const pod of PODS) expect((await notesOn(pod)).json).toHaveLength(2);
        });
        await untilReady(PODS);
        const isFirst = (event: string, at: number) => kubelet.events.indexOf(event) === at;
        expect(
          kubelet.events.filter(isFirst).filter((event) => / (deleted|ready)$/.test(event)),
        ).toEqual(PODS.toReversed().flatMap((pod) => [`${pod} deleted`, `${pod} ready`]));
        expect(await kubelet.exec('notes-0', 'notesctl', 'sql', 'SELECT * FROM notes')).toMatch(
          /author/i,
        );
      },
    );

    it.for([
      ['an online upgrade', () => deploy('online')],
      ['its rollback', () => plane.kubectl(['rollout', 'undo', 'statefulset/notes'])],
    ] as const)('each pod serves as soon as it is ready during %s', IN_ORDER, async ([, begin]) => {
      kubelet.events.length = 0;
      await begin();
      for (const pod of PODS.toReversed()) {
        await untilEvent(`${pod} created`);
        await untilEvent(`${pod} ready`);
        expect((await notesOn(pod)).json).toHaveLength(2);
      }
      await untilReady(PODS);
      expect(await kubelet.exec('notes-0', 'notesctl', 'sql', 'SELECT * FROM notes')).toMatch(
        /due/i,
      );
    });

    it('a fourth pod joins with the secret alone', IN_ORDER, async () => {
      await plane.kubectl(['scale', 'statefulset/notes', '--replicas=4']);
      await untilReady([...PODS, 'notes-3']);
      expect((await notesOn('notes-3')).json).toHaveLength(2);
    });

    it('the fourth member can be removed before its pod', IN_ORDER, async () => {
      await kubelet.exec('notes-0', 'notesctl', 'cluster', 'remove', 'notes-3', '--yes');
      await plane.kubectl(['scale', 'statefulset/notes', '--replicas=3']);
      await untilEvent('notes-3 deleted');
      await untilReady(PODS);
      const list = await kubelet.exec('notes-0', 'notesctl', 'cluster', 'list');
      expect(list.match(/^\| notes-\d/gm), list).toHaveLength(3);
    });
  });
});
