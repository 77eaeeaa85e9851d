/** Unpacks the headless build of Debian's Chromium, which needs no GTK and has no background services. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { unpackDebian } from './sources.mjs';

/** Chromium's resources are in `chromium-common`. It must be unpacked even if the machine has it. */
const PACKAGES = ['chromium-headless-shell', 'chromium-common', 'fonts-inter', 'fonts-dejavu-core'];

const LAUNCHER = `#!/bin/sh
entry="$(dirname "$(readlink -f "$0")")/.."
libraries="$(uname -m)-linux-gnu"
export LD_LIBRARY_PATH="$entry/root/lib/$libraries:$entry/root/usr/lib/$libraries:$entry/root/usr/lib/$libraries/pulseaudio"
export FONTCONFIG_FILE="$entry/fonts.conf"
exec "$entry/root/usr/lib/chromium/chromium-headless-shell" "$@"
`;

/** Only the unpacked fonts, so that a page has the same layout on every machine. */
const FONTS = `<?xml version="1.0"?>
<fontconfig>
  <dir prefix="relative">root/usr/share/fonts</dir>
  <cachedir prefix="xdg">fontconfig</cachedir>
  <alias binding="same"><family>monospace</family><prefer><family>DejaVu Sans Mono</family></prefer></alias>
  <match><edit name="family" mode="append_last"><string>Inter</string></edit></match>
</fontconfig>
`;

/**
 * The version is not pinned, because each security update of Debian replaces it.
 *
 * @type {import('./sources.mjs').Tool}
 */
export const chromium = {
  version: 'latest',
  programs: ['chromium'],
  async install(name, { target, shared }) {
    await unpackDebian(PACKAGES, { target, shared });
    await writeFile(join(target, 'fonts.conf'), FONTS);
    await mkdir(join(target, 'bin'));
    await writeFile(join(target, 'bin', name), LAUNCHER, { mode: 0o755 });
  },
};
