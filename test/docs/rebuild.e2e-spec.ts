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
    if [ $1 != start ]; then kill $(cat $name/pid); wait $(cat $name/pid); fi
    if [ $1 = stop ]; then return; fi
    env $(grep -v '^#' $name/env) node main.mjs --state-dir $name/state --name $name &
    echo $! > $name/pid
    eventually "[ -S $name/state/control.socket ]"
  }`;

const ENVIRONMENT = `MICROCLUSTER_FOUNDERS=n1=127.0.0.1:9001,n2=127.0.0.1:9002,n3=127.0.0.1:9003
MICROCLUSTER_SECRET_FILE=secret
MICROCLUSTER_BACKUP_DIRECTORY=$name/backups
MICROCLUSTER_BACKUP_KEEP=1`;

const onAll = (commands: string) => `for name in n3 n2 n1; do\n${commands}\ndone`;

it('the application first runs on the restored data', { timeout: 400_000 }, async () => {
  await using sandbox = await Sandbox.create();
  await copyFile(
    join(import.meta.dirname, 'rebuild.fixture.mjs'),
    join(sandbox.directory, 'main.mjs'),
  );
  const [witness] = await blocksOf(GUIDE, 'ini');
  const [stop, form, restore, start] = (await blocksOf(GUIDE, 'sh')).map((block) =>
    block
      .replaceAll('/var/lib/notes', '$name/state')
      .replaceAll('/etc/notes/notes.env', '$name/env')
      .replace('n1:8443', '127.0.0.1:9001'),
  );
  const script = `${COMMANDS}
    mkdir volumes; npx microctl secret generate secret
    ${onAll(`mkdir $name; echo "${ENVIRONMENT}" > $name/env; systemctl start`)}
    notesctl waitready
    notesctl sql "INSERT INTO volumes VALUES ('mail'), ('photos')"
    eventually '[ -e volumes/mail -a -e volumes/photos -a -s token -a -e n1/backups/*.mcb ]'
    notesctl backup last.mcb

    ${onAll(stop)}
    touch volumes/orphan; rm work.log; mv token lost-token
    ${onAll(`sed -i '/_BACKUP_/s/^/#/' $name/env
      printf 'MICROCLUSTER_JOIN_ONLY=1\\n${witness}' >> $name/env
      systemctl start`)}
    ${form}
    ${restore}
    [ ! -e work.log -a ! -e token ]
    ${onAll(`sed -i 's/^#//' $name/env; ${start}`)}

    eventually '[ ! -e volumes/orphan ] && grep -q n1 work.log'
    eventually '[ $(cat token) -gt $(cat lost-token) ]'
    eventually '[ $(ls n1/backups/*.mcb | wc -l) = 2 ]'
    grep -q photos $(ls n1/backups/*.mcb | tail -1)`;

  const { code, output } = await sandbox.run(await sandbox.relocate(script));

  expect(code, output).toBe(0);
  expect((await sandbox.run('sort -u work.log')).output).toBe(
    'delete orphan\nrender 2 on n1\nrender 2 on n2\nrender 2 on n3\n',
  );
});
