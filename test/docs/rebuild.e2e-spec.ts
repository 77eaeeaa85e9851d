/** Follows "Rebuild a lost cluster" with three daemons. A folder stands for each machine. */
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { blocksOf } from './document.js';
import { Sandbox } from './sandbox.js';

const GUIDE = 'docs/operate/rebuild.md';

/** The package's commands, for the machine `$name`. */
const COMMANDS = `
  sudo() { "$@"; }
  notesctl() { npx microctl --state-dir $name/state "$@"; }
  eventually() { for _ in {1..300}; do eval "$1" && return; sleep 0.2; done; echo "Timed out: $1"; false; }
  systemctl() {
    if [ $1 != start -a -e $name/pid ]; then kill $(cat $name/pid); wait $(cat $name/pid); rm $name/pid; fi
    if [ $1 = stop ]; then return; fi
    env $(grep -v '^#' $name/env) node main.mjs --state-dir $name/state --name $name &
    echo $! > $name/pid
    eventually "[ -S $name/state/control.socket ]"
  }`;

const ENVIRONMENT = `MICROCLUSTER_FOUNDERS=n1=127.0.0.1:9001,n2=127.0.0.1:9002,n3=127.0.0.1:9003
MICROCLUSTER_SECRET_FILE=secret
MICROCLUSTER_BACKUP_AUTOMATIC=1`;

const onAll = (commands: string) => `for name in n3 n2 n1; do\n${commands}\ndone`;

it('the application first runs on the restored data', { timeout: 400_000 }, async () => {
  await using sandbox = await Sandbox.create();
  await copyFile(
    join(import.meta.dirname, 'rebuild.fixture.mjs'),
    join(sandbox.directory, 'main.mjs'),
  );
  const [joinOnly] = await blocksOf(GUIDE, 'ini');
  const [form, restore, reuse] = (await blocksOf(GUIDE, 'sh')).map((block) =>
    block.replaceAll('/var/lib/notes', '$name/state').replace('n1:8443', '127.0.0.1:9001'),
  );
  const script = `${COMMANDS}
    mkdir volumes; npx microctl secret generate secret
    ${onAll(`mkdir $name; echo "${ENVIRONMENT}" > $name/env; systemctl start`)}
    notesctl waitready
    notesctl sql "INSERT INTO volumes VALUES ('mail'), ('photos')"
    eventually '[ -e volumes/mail -a -e volumes/photos -a -s token ]'
    notesctl backup last.mcb

    ${onAll('systemctl stop')}
    touch volumes/orphan; rm work.log; mv token lost-token
    ${onAll(`printf '${joinOnly}' >> $name/env\n${reuse}`)}
    ${form}
    (notesctl doctor || true) | grep 'awaits a restore'
    (notesctl backups take 2>&1 || true) | grep 'awaits a restore'
    [ ! -e work.log -a ! -e token -a ! -e n1/state/automatic-backups ]
    ${restore}
    (notesctl start-empty --yes 2>&1 || true) | grep 'does not await a restore'

    eventually 'ls n1/state/automatic-backups/*.mcb'
    (! ls n1/state/automatic-backups | grep before-restore)
    eventually '[ ! -e volumes/orphan ] && [ $(grep render work.log | sort -u | wc -l) = 3 ]'
    eventually '[ $(cat token) -gt $(cat lost-token) ]'`;

  const { code, output } = await sandbox.run(await sandbox.relocate(script));

  expect(code, output).toBe(0);
  expect((await sandbox.run('sort -u work.log')).output).toBe(
    'delete orphan\nrender 2 on n1\nrender 2 on n2\nrender 2 on n3\n',
  );
});
