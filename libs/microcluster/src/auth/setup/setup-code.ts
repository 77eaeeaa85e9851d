/** The code that opens the setup page: the vendor's, or else a generated one. No error contains it. */
import { randomInt } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { performance } from '@microcluster/dqlite/internal/timers';
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import { z } from 'zod';
import { SerialQueue } from '../../async/serial-queue.js';
import { errorMessage } from '../../errors/causes.js';
import { withFileHint } from '../../errors/file-hint.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { decodeText } from '../../protocol/operator-input/decode-text.js';
import { quoted } from '../../protocol/operator-input/typed-word.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { StateFile, textFormat } from '../../state/state-file.js';
import { hashOf } from '../credentials/formats.js';
import type { LoginAudit } from '../credentials/login-audit.js';
import { LoginLimits } from '../users/login-limits.js';

/** Crockford's base 32, which has no characters that look alike. Twenty of them have 100 bits. */
const ALPHABET = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
const CODE = /^(?:[a-z\d][ -]?){12,64}$/i;
const MAX_FILE_BYTES = 1_024;
const LINK_PREFIX = '#setup=';

const GENERATED = new StateFile({
  entry: STATE_LAYOUT.setupCode,
  format: textFormat(z.string().trim().regex(CODE), '\n'),
  onCorrupt: { action: 'ignore' },
});

/** For a copy of a disk image, before the daemon serves. The vendor's file stays. */
export function removeGeneratedCode(stateDir: string): Promise<void> {
  return GENERATED.remove(stateDir);
}

export interface SetupCodeDeps {
  /** The state directory. */
  readonly directory: string;
  /** The vendor's file, which need not exist. */
  readonly vendorFile: string | undefined;
  readonly audit: Pick<LoginAudit, 'recordFailure'>;
}

export class SetupCode {
  private readonly writes = new SerialQueue();
  private readonly limits = new LoginLimits();
  /** The client that last presented the code. Other clients' guesses cannot exclude it. */
  private holder: string | undefined;

  constructor(private readonly deps: SetupCodeDeps) {}

  /** Returns a link with the code, which it generates if the machine has none. */
  link(managementUrl: string): Promise<string> {
    return this.writes.run(async () => {
      const code = (await this.read()) ?? (await this.generate());
      return `${managementUrl}${LINK_PREFIX}${code.replaceAll(' ', '-')}`;
    });
  }

  /** Whether the vendor has supplied the code. Unlike a generated one, it never changes. */
  async isPermanent(): Promise<boolean> {
    const { vendorFile } = this.deps;
    return (
      vendorFile !== undefined &&
      vendorFile !== '' &&
      (await readVendorCode(vendorFile)) !== undefined
    );
  }

  /**
   * @param typed the code, or a link that contains it
   * @throws MicroclusterError `UNAUTHENTICATED`, or `TOO_MANY_LOGINS` even for the right code
   */
  async verify(typed: string, source: string): Promise<void> {
    const code = await this.read();
    // Nothing waits between the test of the limit and the count, so concurrent guesses cannot exceed it.
    const guesser = { name: '', source, isKnown: source === this.holder };
    this.limits.requireAttempt(guesser, performance.now());
    if (code !== undefined && digestOf(code) === digestOf(typed)) {
      this.holder = source;
      return;
    }
    this.limits.countFailure(guesser, performance.now());
    await this.deps.audit.recordFailure({ method: 'setup code', source });
    throw new MicroclusterError('UNAUTHENTICATED', {
      reason: "This is not this machine's setup code",
    });
  }

  /** Deletes the generated code, so that a removed machine gets a new one. */
  discard(): Promise<void> {
    return this.writes.run(() => GENERATED.remove(this.deps.directory));
  }

  private async read(): Promise<string | undefined> {
    const { vendorFile, directory } = this.deps;
    const supplied = vendorFile ? await readVendorCode(vendorFile) : undefined;
    return supplied ?? GENERATED.read(directory);
  }

  private async generate(): Promise<string> {
    const group = (): string => Array.from({ length: 4 }, () => ALPHABET[randomInt(32)]).join('');
    const code = Array.from({ length: 5 }, group).join('-');
    await GENERATED.write(this.deps.directory, code);
    return code;
  }
}

/** Ignores case, separators and the characters that a person confuses. Comparing digests reveals nothing by its time. */
function digestOf(typed: string): string {
  const text =
    typed
      .replaceAll(/[\s\p{Cf}\p{Pd}]/gu, '')
      .split(LINK_PREFIX)
      .at(-1) ?? '';
  return hashOf(text.toUpperCase().replaceAll('O', '0').replaceAll(/[IL]/g, '1'));
}

/** @throws MicroclusterError `UNAVAILABLE` if the file exists, but has no usable code */
async function readVendorCode(file: string): Promise<string | undefined> {
  const unusable = (problem: string): Error =>
    new MicroclusterError('UNAVAILABLE', {
      reason: `The file with the setup code, ${quoted(file)}, ${problem}`,
    });
  let text = '';
  try {
    const status = await stat(file);
    if (status.isFile() && status.size <= MAX_FILE_BYTES) text = decodeText(await readFile(file));
  } catch (error) {
    if (isSystemError(error, 'ENOENT')) return undefined;
    throw unusable(`cannot be read: ${errorMessage(withFileHint(error))}`);
  }
  if (CODE.test(text.trim())) return text.trim();
  throw unusable('must have one line of 12 to 64 letters or digits, which hyphens may separate');
}
