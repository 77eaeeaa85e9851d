import { ExternalKeys, Reconcile, type ReconcileRequest } from '@microcluster/services/changes';
import { Injectable } from '@nestjs/common';
import { DataSource } from 'typeorm';
import { z } from 'zod';
import { Settings } from '../settings.js';
import { Zone } from './entities.js';
import { zoneNameSchema } from './schemas.js';

const TIMEOUT_MS = 30_000;

/** Keeps the zones at `DNS_WEBHOOK_URL` equal to those in the database. One member sends each request. */
@Injectable()
export class Webhook {
  constructor(
    private readonly database: DataSource,
    private readonly settings: Settings,
  ) {}

  @Reconcile(Zone, { timeoutMs: TIMEOUT_MS, resyncMs: 600_000 })
  async sync({ key, signal }: ReconcileRequest<Zone>): Promise<void> {
    const zone = await this.database.manager.findOneBy(Zone, key);
    const path = `/${encodeURIComponent(key.name ?? '')}`;
    if (zone === null) await this.send(path, { method: 'DELETE', signal });
    else await this.send(path, { method: 'PUT', body: JSON.stringify(zone), signal });
  }

  /** After a restore or a recovery, only the webhook may know a zone that no longer exists. */
  @ExternalKeys(Zone, { timeoutMs: TIMEOUT_MS })
  async list({ signal }: { signal: AbortSignal }): Promise<{ name: string }[]> {
    const text = (await this.send('', { method: 'GET', signal })) ?? '[]';
    return z.array(z.object({ name: zoneNameSchema })).parse(JSON.parse(text));
  }

  /** @returns the response's body, or `undefined` if there is no webhook */
  private async send(path: string, request: RequestInit): Promise<string | undefined> {
    const { webhookUrl, webhookToken } = this.settings;
    if (webhookUrl === undefined) return undefined;
    const headers = new Headers(request.body ? { 'content-type': 'application/json' } : {});
    if (webhookToken !== undefined) headers.set('authorization', `Bearer ${webhookToken}`);
    const url = new URL(webhookUrl);
    if (path !== '') url.pathname = url.pathname.replace(/\/$/, '') + path;
    const response = await fetch(url, { ...request, headers, redirect: 'error' });
    const text = await response.text();
    // A reconciler can run twice, so the zone may have been deleted already.
    if (response.ok || (request.method === 'DELETE' && response.status === 404)) return text;
    throw new Error(`The webhook has responded to ${request.method} with ${response.status}`);
  }
}
