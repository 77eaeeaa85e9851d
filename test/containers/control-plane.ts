/** A Kubernetes control plane on loopback: etcd, the API server, and the controllers that the manifests use. */
import { spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { mkdir, open, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Agent, request } from 'undici';
import { freeAddresses } from '../support/addresses.js';
import { eventually } from '../support/eventually.js';
import { ProcessGroups } from '../support/process-group.js';
import { run, TIMEOUT_MS } from './run.js';

export type Programs = Readonly<
  Record<'etcd' | 'kube-apiserver' | 'kube-controller-manager' | 'kubectl', string>
>;

export class ControlPlane {
  private readonly groups = new ProcessGroups('the control plane');
  private readonly token = randomUUID();
  private server = '';
  private agent: Agent | undefined;

  /** @param directory a new folder for the data and the logs */
  constructor(
    private readonly programs: Programs,
    private readonly directory: string,
  ) {}

  async start(): Promise<void> {
    await mkdir(this.directory);
    const [client, peer, api = ''] = await freeAddresses(3);
    this.server = `https://${api}`;
    await this.writeCredentials();
    await this.spawn('etcd', {
      'data-dir': 'etcd',
      'listen-client-urls': `http://${client}`,
      'advertise-client-urls': `http://${client}`,
      'listen-peer-urls': `http://${peer}`,
    });
    await this.spawn('kube-apiserver', {
      'etcd-servers': `http://${client}`,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'secure-port': new URL(this.server).port,
      'endpoint-reconciler-type': 'none',
      'cert-dir': '.',
      'token-auth-file': 'tokens.csv',
      'authorization-mode': 'RBAC',
      'service-cluster-ip-range': '198.19.0.0/24',
      'service-account-issuer': this.server,
      'service-account-key-file': 'accounts.key',
      'service-account-signing-key-file': 'accounts.key',
    });
    await eventually('the API server', TIMEOUT_MS, async () => {
      await this.agent?.close();
      this.agent = new Agent({
        connect: { ca: await readFile(join(this.directory, 'apiserver.crt')) },
      });
      await this.call('GET', '/api/v1/namespaces/default');
    });
    await this.spawn('kube-controller-manager', {
      kubeconfig: 'kubeconfig',
      controllers: 'statefulset,disruption,serviceaccount',
      'leader-elect': 'false',
      'secure-port': '0',
    });
  }

  /** Runs kubectl. A warning of the API server is an error. */
  kubectl(args: readonly string[], input?: string): Promise<string> {
    const options = ['--kubeconfig=kubeconfig', '--cache-dir=cache', '--warnings-as-errors'];
    return run(this.programs.kubectl, [...options, ...args], { cwd: this.directory, input });
  }

  /** Sends a request to the API server. A PATCH is a merge patch. @throws Error unless it succeeds */
  async call(method: string, path: string, body?: object): Promise<unknown> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const response = await request(`${this.server}${path}`, {
      method,
      dispatcher: this.agent,
      headers: { authorization: `Bearer ${this.token}`, 'content-type': type },
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    const text = await response.body.text();
    if (response.statusCode >= 300) throw new Error(`${method} ${path}: ${text}`);
    return JSON.parse(text);
  }

  async close(): Promise<void> {
    await this.agent?.destroy();
    await this.groups.destroy();
  }

  private async writeCredentials(): Promise<void> {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const cluster = { server: this.server, 'certificate-authority': 'apiserver.crt' };
    const files = {
      'accounts.key': privateKey.export({ type: 'sec1', format: 'pem' }),
      'tokens.csv': `${this.token},admin,admin,system:masters\n`,
      kubeconfig: JSON.stringify({
        apiVersion: 'v1',
        kind: 'Config',
        clusters: [{ name: 'test', cluster }],
        users: [{ name: 'test', user: { token: this.token } }],
        contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
        'current-context': 'test',
      }),
    };
    for (const [name, content] of Object.entries(files)) {
      await writeFile(join(this.directory, name), content);
    }
  }

  private async spawn(name: keyof Programs, flags: Record<string, string>): Promise<void> {
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    await using log = await open(join(this.directory, `${name}.log`), 'w');
    const options = { cwd: this.directory, detached: true };
    this.groups.add(
      spawn(this.programs[name], args, { ...options, stdio: ['ignore', log.fd, log.fd] }),
    );
  }
}
