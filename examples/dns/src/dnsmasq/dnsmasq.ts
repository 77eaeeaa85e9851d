import { execFile } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { renameSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { ClusterState, OnDatabaseClose, OnStart, ReadinessCheck } from '@microcluster/nest';
import { OnChange, type ChangeContext } from '@microcluster/services/changes';
import { Injectable } from '@nestjs/common';
import { Settings } from '../settings.js';
import { RecordSet, Zone } from '../zones/entities.js';
import { Zones } from '../zones/zones.js';
import { CHECKSUM_NAME, render } from './render.js';

const RELOAD_TIMEOUT_MS = 5_000;
/** Longer than a reload, and shorter than the timeout of keepalived's check. */
const PROBE_TIMEOUT_MS = 500;
const POLL_MS = 20;
const SEE_LOG = 'On that member, run: systemctl status dns-dnsmasq';

/** Controls this machine's dnsmasq through a shared folder. systemd runs it. */
@Injectable()
export class Dnsmasq {
  constructor(
    private readonly zones: Zones,
    private readonly settings: Settings,
    private readonly cluster: ClusterState,
  ) {}

  /** Returns only when dnsmasq serves the records, because requests wait for this method. */
  @OnChange([Zone, RecordSet], { minIntervalMs: 1_000, timeoutMs: 30_000, readiness: true })
  async apply({ signal }: ChangeContext): Promise<void> {
    const { text, checksum } = render(await this.zones.list(), await this.zones.records());
    const file = join(this.settings.dnsmasqFolder, 'records.conf');

    await writeFile(`${file}.new`, text, { flush: true, signal });
    await promisify(execFile)('dnsmasq', ['--test', `--conf-file=${file}.new`], { signal });
    // Check and rename in one step, so that a run during the removal cannot undo the cleanup.
    if (this.cluster.wasRemoved) return;
    renameSync(`${file}.new`, file);

    if ((await this.loadedChecksum()) === checksum) return;
    await writeFile(join(this.settings.dnsmasqFolder, 'reload'), '');
    if (await this.waitUntil((loaded) => loaded === checksum, RELOAD_TIMEOUT_MS)) return;
    throw new Error(`dnsmasq has not loaded the records. ${SEE_LOG}`);
  }

  /** dnsmasq does not start without the file, so clients ask their next server. */
  @OnDatabaseClose()
  async stopIfRemoved(): Promise<void> {
    if (!this.cluster.wasRemoved) return;
    await rm(join(this.settings.dnsmasqFolder, 'records.conf'), { force: true });
    await writeFile(join(this.settings.dnsmasqFolder, 'reload'), '');
  }

  /** The machine may have been off during its removal, or have crashed during the cleanup. */
  @OnStart()
  finishRemoval(): Promise<void> {
    return this.stopIfRemoved();
  }

  /** A member that fails this check gives the virtual address to one that passes it. */
  @ReadinessCheck('dnsmasq')
  async requireAnswer(): Promise<void> {
    if (await this.waitUntil((loaded) => loaded !== undefined, PROBE_TIMEOUT_MS)) return;
    throw new Error(`dnsmasq does not answer. ${SEE_LOG}`);
  }

  /** @returns `false` after the timeout */
  private async waitUntil(
    isDone: (checksum: string | undefined) => boolean,
    timeoutMs: number,
  ): Promise<boolean> {
    for (const deadline = AbortSignal.timeout(timeoutMs); !deadline.aborted;) {
      if (isDone(await this.loadedChecksum())) return true;
      await setTimeout(POLL_MS);
    }
    return false;
  }

  /** @returns `undefined` if dnsmasq does not answer */
  private async loadedChecksum(): Promise<string | undefined> {
    const resolver = new Resolver({ timeout: PROBE_TIMEOUT_MS / 2, tries: 1 });
    resolver.setServers([this.settings.dnsmasqAddress]);
    const records = await resolver.resolveTxt(CHECKSUM_NAME).catch(() => []);
    return records[0]?.[0];
  }
}
