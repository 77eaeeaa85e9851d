/** Compares the running Node with a minimum. Any Node must be able to parse this module. */
const [major, minor] = process.versions.node.split('.').map(Number);

export const isNodeAtLeast = (wantedMajor, wantedMinor) =>
  major > wantedMajor || (major === wantedMajor && minor >= wantedMinor);

/** Whether the packages run on this Node. Keep it in sync with `engines`. */
export const isNodeSupported = isNodeAtLeast(26, 8);
