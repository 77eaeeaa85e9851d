/** Serves the files of the user interface. They are public, and contain no data of the cluster. */
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import {
  ConfigurationError,
  ManagementFiles,
  ManagementServer,
  type ManagementFile,
  type ManagementFileRequest,
} from '@microcluster/nest';
import { Inject, Injectable, type OnModuleInit } from '@nestjs/common';
import { BRANDING, type Branding } from '../console-options.js';
import { PageRegistry } from '../pages/page-registry.js';
import { readLogo, type Logo } from './logo.js';

/** The session's token is in the page's storage, so no other script may ever run in this origin. */
const PAGE_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join('; ');
/** An SVG file can contain styles and embedded images. It can also contain scripts, which the sandbox disables. */
const LOGO_POLICY = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; sandbox";

interface PreparedFile {
  readonly plain: Buffer;
  readonly compressed: Buffer;
  readonly headers: Readonly<Record<string, string>> & { readonly ETag: string };
}

@Injectable()
export class ConsoleFiles implements OnModuleInit {
  private logo: Promise<Logo> | undefined;
  private files: Promise<ReadonlyMap<string, PreparedFile>> | undefined;

  constructor(
    @Inject(BRANDING) private readonly branding: Branding,
    private readonly server: ManagementServer,
    private readonly pages: PageRegistry,
  ) {}

  /** A wrong logo or start page fails the startup. The other files are loaded at the first request. */
  async onModuleInit(): Promise<void> {
    this.startRoute();
    await this.readLogo();
  }

  @ManagementFiles()
  async serve({ path, headers }: ManagementFileRequest): Promise<ManagementFile | undefined> {
    const file = (await (this.files ??= this.prepareAll())).get(path);
    if (file === undefined) return undefined;
    if (headers['if-none-match']?.includes(file.headers.ETag) === true) {
      return { status: 304, body: '', headers: file.headers };
    }
    return acceptsGzip(headers['accept-encoding'])
      ? { body: file.compressed, headers: { ...file.headers, 'Content-Encoding': 'gzip' } }
      : { body: file.plain, headers: file.headers };
  }

  /** The route of the start page, or `''` for the first page of the menu. */
  private startRoute(): string {
    const { startPage } = this.branding;
    if (startPage === undefined) return '';
    const ids = this.pages.all.map(({ declaration }) => declaration.id);
    if (ids.includes(startPage)) return `pages/${startPage}`;
    if (startPage === 'overview') return startPage;
    throw new ConfigurationError(
      `Invalid options of ConsoleModule.forRoot(): startPage must be one of ${['overview', ...ids].join(', ')}`,
    );
  }

  private readLogo(): Promise<Logo> {
    return (this.logo ??= readLogo(this.branding.logo));
  }

  private async prepareAll(): Promise<ReadonlyMap<string, PreparedFile>> {
    const { FILES } = await import('#built-files');
    const logo = await this.readLogo();
    const { hasUsers, hasSetup } = this.server;
    // Only a package with a signing key sets the variable.
    const hasUpdates = Boolean(process.env['MICROCLUSTER_UPDATE_CONFIG']);
    const values = {
      ...this.branding,
      hasUsers,
      hasSetup,
      hasUpdates,
      startRoute: this.startRoute(),
    };
    const page = FILES['index.html'].replace(/\{\{(\w+)\}\}/g, (_, name: keyof typeof values) =>
      escapeHtml(String(values[name])),
    );
    return new Map([
      ['/', await prepare(page, 'text/html; charset=utf-8')],
      ['/console.js', await prepare(FILES['console.js'], 'text/javascript; charset=utf-8')],
      ['/age.js', await prepare(FILES['age.js'], 'text/javascript; charset=utf-8')],
      ['/console.css', await prepare(FILES['console.css'], 'text/css; charset=utf-8')],
      ['/logo', await prepare(logo.bytes, logo.type, LOGO_POLICY)],
    ]);
  }
}

/** The names have no hash, so that each member of a load balancer has them during an upgrade. Browsers revalidate. */
async function prepare(
  content: string | Buffer,
  type: string,
  policy = PAGE_POLICY,
): Promise<PreparedFile> {
  const plain = Buffer.from(content);
  return {
    plain,
    compressed: await promisify(gzip)(plain, { level: 9 }),
    headers: {
      'Content-Type': type,
      'Content-Security-Policy': policy,
      'Cache-Control': 'no-cache',
      ETag: `W/"${createHash('sha256').update(plain).digest('base64url')}"`,
      Vary: 'Accept-Encoding',
    },
  };
}

function acceptsGzip(header: string | string[] | undefined): boolean {
  return /\bgzip\b(?!\s*;\s*q=0(?:\.0*)?\s*(?:,|$))/i.test(String(header));
}

function escapeHtml(text: string): string {
  return text.replace(/[&<>"']/g, (character) => `&#${character.codePointAt(0)};`);
}
