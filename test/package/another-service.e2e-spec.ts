/** Follows "Control another service" with HAProxy, on two machines with systemd. Each test continues the previous one. */
import { spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { blocksOf, codeBlocks, type CodeBlock } from '../docs/document.js';
import { ciTool } from '../support/ci-tool.js';
import { canCreateHosts, Hosts } from '../support/hosts.js';
import { GeneratedProject } from './generated-project.js';
import { canBootRoot, OFFLINE_APT, ThrowawayRoot } from './throwaway-root.js';

const GUIDE = 'docs/develop/control-another-service.md';
const FOLDER = '/var/lib/gateway-haproxy';
const hasDpkg = spawnSync('dpkg-shlibdeps', ['--version']).status === 0;
const [systemctl, haproxy] = [await ciTool('systemctl'), await ciTool('haproxy')];
const unpacked = (program: string) => join(program, '../../root');
const [commands] = await blocksOf(GUIDE, 'console');
const [addSite, setIp] = commands.replaceAll('$ sudo ', 'cd /mnt; ').split('\n');

/** Writes a block to the file that its first line names, or else runs it. */
function follow({ language, text }: CodeBlock): string {
  const [, file] = /^(?:#|\/\/) (\S+)\n/.exec(text) ?? [];
  if (file === undefined) return language === 'sh' ? text : '';
  return `mkdir -p ${dirname(file)}; cat > ${file} <<'END'\n${text}END\n`;
}

/** The site's backend is the daemon's own probe. The status is 000 without a connection. */
const statusAt = (machine: ThrowawayRoot, ip = '127.0.0.1') =>
  machine.run(`curl --silent --max-time 30 --output /dev/null --write-out '%{http_code}' \\
    --cacert /mnt/a.crt --resolve site.test:443:${ip} https://site.test/livez || true`);

describe.runIf(hasDpkg && canCreateHosts && canBootRoot && systemctl && haproxy)(
  'the appliance of the guide',
  () => {
    let project: GeneratedProject;
    let hosts: Hosts;
    const machines: ThrowawayRoot[] = [];

    async function submit(key: string, backend = '127.0.0.1:9464') {
      const pem = (await project.read('a.crt')) + (await project.read(key));
      await project.write('site.json', JSON.stringify({ port: 443, backend, pem }));
      return JSON.parse(await machines[0].run(`${addSite} --silent --max-time 60`));
    }

    beforeAll(async () => {
      project = await GeneratedProject.installed();
      const { code, output } = await project.run(`${(await codeBlocks(GUIDE)).map(follow).join('')}
      npm pkg set name=gateway author="Ops <ops@example.com>"
      npm run deb -- --compression none --out .
      npm run migration:check
      tar -cf haproxy.tar -C '${unpacked(haproxy)}' .
      for name in a b; do
        openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=site.test -keyout $name.key -out $name.crt
      done`);
      if (code !== 0) throw new Error(output);
      hosts = await Hosts.create(2);
      for (const host of hosts.all) {
        const machine = await ThrowawayRoot.boot(project.path, host, unpacked(systemctl));
        machines.push(machine);
        await machine.run(`${OFFLINE_APT}
        tar -xf /mnt/haproxy.tar -C / --keep-directory-symlink
        dpkg --install --ignore-depends=haproxy /mnt/gateway_*.deb
        systemctl is-active gateway || { journalctl --lines 30; false; }`);
      }
      await machines[0].run('gatewayctl init n1 n1:8443 --bootstrap');
      const token = await machines[0].run('gatewayctl tokens add n2 2> /dev/null');
      await machines[1].run(`gatewayctl init n2 n2:8443 --token ${token}`);
    }, 600_000);

    afterAll(async () => {
      for (const resource of [...machines, hosts, project]) await resource?.[Symbol.asyncDispose]();
    });

    it('serves a site on every member', async () => {
      await expect
        .poll(() => submit('a.key'))
        .toMatchObject({ metadata: { applied: ['n1', 'n2'] } });

      for (const machine of machines) expect(await statusAt(machine)).toBe('200');
    });

    it('hides the key from other users, and the state directory from HAProxy', async () => {
      const as = (user: string, command: string) =>
        machines[0].run(`runuser -u ${user} ${command}`);

      await expect(as('nobody', `cat ${FOLDER}/443.pem`)).rejects.toThrow('Permission denied');
      await expect(as('_gateway-haproxy', 'ls /var/lib/gateway')).rejects.toThrow(
        'Permission denied',
      );
    });

    it('rejects a wrong key and a directive, and stores neither', async () => {
      const rows = () => machines[0].run('gatewayctl sql "SELECT * FROM sites"');
      const before = await rows();

      expect(await submit('b.key')).toMatchObject({
        error_code: 400,
        error: expect.stringContaining('private key'),
      });
      expect(await submit('a.key', '127.0.0.1:9464\nstats enable')).toMatchObject({
        error_code: 400,
      });
      expect(await rows()).toBe(before);
    });

    it('applies a setting only on its member', async () => {
      await machines[1].run(setIp);

      await expect.poll(() => statusAt(machines[0])).toBe('000');
      await expect.poll(() => statusAt(machines[0], '127.0.0.2')).toBe('200');
      await expect.poll(() => statusAt(machines[1])).toBe('200');
    });

    it("stops HAProxy on a removed member, and deletes the member's keys and settings", async () => {
      const [n1, n2] = machines;
      await n2.run('gatewayctl cluster remove n1 --yes');

      await expect.poll(() => statusAt(n1, '127.0.0.2')).toBe('000');
      await expect.poll(() => n1.run(`ls ${FOLDER}`)).toBe('');
      expect(await n2.run('gatewayctl sql "SELECT * FROM member_settings"')).not.toContain('n1');
    });

    it('deletes the keys in a purge', async () => {
      await machines[1].run('dpkg --purge gateway');

      await expect(machines[1].run(`ls ${FOLDER}`)).rejects.toThrow('No such file');
    });
  },
);
