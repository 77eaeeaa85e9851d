/** Says how to correct a name that the daemon has rejected. Its own messages are those of the Go protocol. */
const MAX_LABEL_LENGTH = 63;

export function nameAdvice(name: string): string {
  const label = name
    .normalize('NFD')
    .replaceAll(/\p{M}/gu, '')
    .replaceAll(/[^a-z\d]+/gi, '-')
    .slice(0, MAX_LABEL_LENGTH)
    .replaceAll(/^-|-$/g, '');
  const example = /[a-z]/i.test(label) ? label : 'member-2';
  return `Enter a name such as ${example}. It can have up to ${MAX_LABEL_LENGTH} letters from a to z, digits and hyphens, needs a letter, and cannot begin or end with a hyphen`;
}
