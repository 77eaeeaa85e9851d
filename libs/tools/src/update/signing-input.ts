/** Reads the files that `--signing-key` and `--notes` name. No message repeats their content. */
import { createPrivateKey, type KeyObject } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { MAX_NOTES_LENGTH, publicKeyText } from '@microcluster/nest/internal/updates';
import { secretKind } from '../bundle/private-files.js';
import { hasPrivateKey } from '../bundle/signing-keys.js';
import { ToolError } from '../tool-error.js';

export interface SigningFlags {
  readonly signingKey?: readonly string[];
  readonly notes?: string;
}

export interface SigningInput {
  readonly keys: readonly KeyObject[];
  readonly notes: string;
}

export async function readSigningInput(flags: SigningFlags): Promise<SigningInput> {
  return {
    keys: await Promise.all((flags.signingKey ?? []).map(readKey)),
    notes: flags.notes === undefined ? '' : await readNotes(flags.notes),
  };
}

/** The command that appends a key's public half to the project's list. */
export function listKeyCommand(key: KeyObject): string {
  return `npm pkg set "microcluster.updateKeys[]=${publicKeyText(key)}"`;
}

async function readKey(file: string): Promise<KeyObject> {
  const text = await readText(file, 'the signing key');
  const reject = (problem: string): ToolError =>
    new ToolError(`Cannot sign with ${file}: ${problem}.`);
  const advice = 'Pass the file that "microcluster update generate-key" wrote';
  if (text.includes('ENCRYPTED')) {
    throw reject('it is encrypted. Decrypt it with "openssl pkey -in FILE -out NEW_FILE"');
  }
  let key: KeyObject;
  try {
    key = createPrivateKey(text.trim());
  } catch {
    const isPublic = /PUBLIC KEY|^ed25519:/.test(text);
    throw reject(`it is ${isPublic ? 'a public key' : 'not a PKCS #8 private key'}. ${advice}`);
  }
  if (key.asymmetricKeyType === 'ed25519') return key;
  throw reject(`its type is ${key.asymmetricKeyType}, not ed25519. ${advice}`);
}

async function readNotes(file: string): Promise<string> {
  const notes = (await readText(file, 'the release notes')).trimEnd();
  const reject = (problem: string): ToolError =>
    new ToolError(`Cannot use ${file} as release notes: ${problem}.`);
  if (/[\0\uFFFD]/.test(notes)) throw reject('it is not UTF-8 text. Save it as plain UTF-8');
  if (notes.length > MAX_NOTES_LENGTH) {
    throw reject(`it has more than ${MAX_NOTES_LENGTH} characters. Shorten it`);
  }
  const secret = hasPrivateKey(notes) ? 'a private key' : secretKind('', Buffer.from(notes));
  if (secret !== undefined) throw reject(`it contains ${secret}, and customers read the notes`);
  return notes;
}

async function readText(file: string, what: string): Promise<string> {
  // A CI system's secret variable often holds the key itself, which an error must not copy into the log.
  if (hasPrivateKey(file) || hasPrivateKey(Buffer.from(file, 'base64').toString())) {
    throw new ToolError(`Pass the path of a file with ${what}, not the text of a private key.`);
  }
  try {
    return legacyHookDecode(await readFile(file)).replaceAll(/\r\n?/g, '\n');
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const reason = code === 'ENOENT' ? 'the file does not exist' : message;
    throw new ToolError(`Cannot read ${what} from "${file}": ${reason}.`, { cause: error });
  }
}
