/**
 * Takes the place of the scheduler, the kubelet and the cluster's DNS, which need a container engine. It runs the pods
 * that the real StatefulSet controller creates, and reports their readiness. It skips `preStop`.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { type Host, type Hosts, ipIn } from '../support/hosts.js';
import type { ParsedResponse } from '../../scripts/demo/requests.mjs';
import { Container, type Mount } from './container.js';
import type { ControlPlane } from './control-plane.js';
import type { Image } from './image.js';
import { containerOptionsOf, NAMESPACE, type Pod, podSchema, urlOf } from './pod.js';

const POLL_MS = 100;

export interface KubeletOptions {
  readonly plane: ControlPlane;
  readonly image: Image;
  /** One for each ordinal. */
  readonly hosts: Hosts;
  /** Resolves with the files in which the image with this name differs from {@link image}. */
  readonly pull: (image: string, pod: string) => Promise<Mount>;
}

interface RunningPod {
  spec: Pod;
  readonly host: Host;
  container?: Container;
  isReady: boolean;
}

export class Kubelet {
  /** Lines such as `notes-2 ready`, in order. The events are `created`, `ready`, `unready`, `exited` and `deleted`. */
  readonly events: string[] = [];
  private readonly pods = new Map<string, RunningPod>();
  private readonly names: Record<string, string[]> = {};
  private readonly stopping = new AbortController();
  private readonly watching = this.inBackground(this.watch());
  private networkChanges: Promise<void> = Promise.resolve();
  private addresses = 0;
  private failure: unknown;

  constructor(private readonly options: KubeletOptions) {}

  /** The names of the pods that a Service would send clients to. @throws the error of a background task */
  ready(): string[] {
    if (this.failure !== undefined) throw this.failure;
    return [...this.pods].flatMap(([name, { isReady }]) => (isReady ? [name] : [])).toSorted();
  }

  /** Sends a request to a named port of a pod. */
  request(name: string, port: string, path: string, body?: object): Promise<ParsedResponse> {
    const { host, spec } = this.pod(name);
    return host.request(body === undefined ? 'GET' : 'POST', urlOf(spec, port, path), body);
  }

  /** Like `kubectl exec`. */
  exec(name: string, ...command: string[]): Promise<string> {
    const { container } = this.pod(name);
    if (container === undefined) throw new Error(`${name} has not started`);
    return container.exec(...command);
  }

  async close(): Promise<void> {
    this.stopping.abort();
    await this.watching;
  }

  private pod(name: string): RunningPod {
    const pod = this.pods.get(name);
    if (pod === undefined) throw new Error(`there is no pod ${name}`);
    return pod;
  }

  private async inBackground(work: Promise<void>): Promise<void> {
    await work.catch((error: unknown) => {
      this.failure ??= error;
    });
  }

  private async watch(): Promise<void> {
    for (;;) {
      await sleep(POLL_MS, undefined, { signal: this.stopping.signal });
      const list = await this.options.plane.call('GET', `${NAMESPACE}/pods`);
      for (const spec of z.object({ items: z.array(podSchema) }).parse(list).items) {
        const { name, uid, deletionTimestamp } = spec.metadata;
        const known = this.pods.get(name);
        if (known?.spec.metadata.uid === uid) known.spec = spec;
        else if (deletionTimestamp === undefined) void this.inBackground(this.run(spec));
      }
    }
  }

  private async run(spec: Pod): Promise<void> {
    const { plane, hosts, image, pull } = this.options;
    const { name } = spec.metadata;
    const path = `${NAMESPACE}/pods/${name}`;
    const host = hosts.host(Number(name.split('-').at(-1)) + 1);
    const pod: RunningPod = { spec, host, isReady: false };
    this.pods.set(name, pod);
    this.events.push(`${name} created`);
    // The API server deletes a pod that has no node at once, without waiting for its shutdown.
    await plane.call('POST', `${path}/binding`, { metadata: { name }, target: { name: 'node' } });
    await this.assignNewIp(pod);
    const options = await containerOptionsOf(spec, plane, hosts.directory);
    const mounts = [...options.mounts, await pull(spec.spec.containers[0].image, name)];
    const { httpGet, periodSeconds, failureThreshold } = spec.spec.containers[0].readinessProbe;

    for (let failures = 0, probeAt = 0; pod.spec.metadata.deletionTimestamp === undefined;) {
      if (pod.container?.isRunning !== true) {
        if (pod.container !== undefined) this.events.push(`${name} exited`);
        await this.report(pod, false);
        pod.container = new Container(image, host, { ...options, mounts });
      }
      if (performance.now() >= probeAt) {
        probeAt = performance.now() + periodSeconds * 1_000;
        const response = await this.request(name, httpGet.port, httpGet.path).catch(
          () => undefined,
        );
        failures = response?.status === 200 ? 0 : failures + 1;
        if (failures === 0 || failures >= failureThreshold) await this.report(pod, failures === 0);
      }
      await sleep(POLL_MS, undefined, { signal: this.stopping.signal });
    }

    pod.isReady = false;
    this.events.push(`${name} deleted`);
    await pod.container?.stop();
    await plane.call('DELETE', path, { gracePeriodSeconds: 0 });
  }

  /** Every pod gets an IP that no earlier pod had. The changes rewrite the same files, so they run one at a time. */
  private assignNewIp({ spec: { spec }, host }: RunningPod): Promise<void> {
    const { hosts } = this.options;
    const ip = ipIn(1, ++this.addresses);
    const change = async (): Promise<void> => {
      await hosts.changeIps({ [host.name]: ip }, { updateNames: false });
      this.names[`${spec.hostname}.${spec.subdomain}`] = [ip];
      await hosts.updateNames(this.names);
    };
    this.networkChanges = this.networkChanges.then(change);
    return this.networkChanges;
  }

  private async report(pod: RunningPod, isReady: boolean): Promise<void> {
    if (pod.isReady === isReady) return;
    const { name } = pod.spec.metadata;
    this.events.push(`${name} ${isReady ? 'ready' : 'unready'}`);
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False' }];
    const status = { phase: 'Running', conditions };
    await this.options.plane.call('PATCH', `${NAMESPACE}/pods/${name}/status`, { status });
    pod.isReady = isReady;
  }
}
