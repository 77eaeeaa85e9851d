/** Checks a JSON body before it is parsed, so that parsing is neither slow nor lossy. */
import { BadRequestException } from '@nestjs/common';
import type { FastifyBodyParser } from 'fastify';
import { errorMessage } from '../../errors/causes.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { isNestedDeeper } from '../../protocol/json.js';
import { decodeWithoutLoss } from '../../protocol/operator-input/decode-text.js';

/**
 * The maximum nesting depth of arrays and objects. Deeper JSON takes many times longer to parse than its size suggests.
 */
const MAX_DEPTH = 500;

/**
 * Decodes a JSON body to a string.
 *
 * @throws InvalidValueError if decoding would lose a character or the JSON is nested too deeply. The message starts
 * with "it".
 */
export function jsonTextOf(body: Uint8Array): string {
  const text = decodeWithoutLoss(body, 'it');
  if (!isNestedDeeper(text, MAX_DEPTH)) return text;
  throw new InvalidValueError(`it is nested more than ${MAX_DEPTH} levels deep; send flatter JSON`);
}

/** Adds the same checks to the parser of the application's JSON bodies. */
export function checkedJsonParser(parser: FastifyBodyParser<string>): FastifyBodyParser<Buffer> {
  return (request, body, done) => {
    let text: string;
    try {
      text = jsonTextOf(body);
    } catch (cause) {
      const reason = errorMessage(cause);
      done(new BadRequestException(`Failed to read the request body: ${reason}`, { cause }));
      return undefined;
    }
    return parser(request, text, done);
  };
}
