/** Machines that were set up on the page, and have no configured address, get new IPs. */
import { cp, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { TIMEOUT_MS } from '../addresses/members.js';
import { eventually } from '../support/eventually.js';
import { canCreateHosts, ipIn } from '../support/hosts.js';
import { createMachines } from './appliances.js';

describe.skipIf(!canCreateHosts)('a machine with the setup page', () => {
  it('follows the IP of the chosen interface, and waits for a lease at boot', async () => {
    await using network = await createMachines(1);
    const { hosts, machines } = network;
    const [machine] = machines;
    const { host, daemon } = machine;
    await host.run('ip', 'link', 'add', 'eth1', 'up', 'type', 'veth', 'peer', 'name', 'peer1');
    await host.run('ip', 'link', 'set', 'peer1', 'up');
    await host.run('ip', 'address', 'add', '198.19.0.1/24', 'dev', 'eth1');
    await host.run('ip', 'route', 'add', 'default', 'dev', 'eth1');
    await machine.setUp();

    await hosts.changeIps({ n1: ipIn(7, 1) });
    await machine.restartAfterExit();
    await machine.expectServing();

    await daemon.stop();
    await hosts.changeIps({ n1: '' });
    daemon.spawn();
    await machine.expectNotice('eth0 has no IP');
    await hosts.changeIps({ n1: ipIn(8, 1) });
    await machine.expectServing();
    expect(await daemon.control('cluster', 'list')).not.toContain('198.19.0.1');
  });

  it('keeps its certificate if it boots before it gets the same lease', async () => {
    await using network = await createMachines(1);
    const [machine] = network.machines;
    await machine.setUp();
    await machine.daemon.stop();
    const certificate = await machine.certificate();

    await network.hosts.changeIps({ n1: '' });
    machine.daemon.spawn();
    await machine.expectNotice('eth0 has no IP');
    await network.hosts.renumber(0);

    await machine.expectServing();
    expect(await machine.certificate()).toBe(certificate);
  });

  it('does not move to a fallback address of its interface while the lease is late', async () => {
    await using network = await createMachines(1);
    const [machine] = network.machines;
    const addFallback = () =>
      machine.host.run('ip', 'address', 'add', '198.19.0.1/24', 'dev', 'eth0');
    await addFallback();
    await machine.setUp();
    await machine.daemon.stop();

    await network.hosts.changeIps({ n1: '' });
    await addFallback();
    machine.daemon.spawn();

    await machine.expectNotice('eth0 has no IP');
    await network.hosts.renumber(0);
    await machine.expectServing();
    expect(await machine.daemon.control('cluster', 'list')).toContain(`${ipIn(0, 1)}:8443`);
  });

  it('moves as the first or the second of two members', async () => {
    await using network = await createMachines(2);
    const [first, second] = network.machines;
    await first.setUp();
    await second.setUp(first);

    for (const [at, machine] of network.machines.entries()) {
      await network.hosts.changeIps({ [machine.host.name]: ipIn(7, at + 1) });
      await machine.restartAfterExit();
      await Promise.all([first.expectServing(), second.expectServing()]);
    }
    await eventually('the links to the consoles', TIMEOUT_MS, async () => {
      const { metadata } = await first.daemon.request('GET', '/core/1.0/overview');
      expect(metadata.members).toMatchObject(
        [1, 2].map((number) => ({ management_url: `https://${ipIn(7, number)}:8444/` })),
      );
    });
  });

  it('continues once both of two members have their previous IPs again', async () => {
    await using network = await createMachines(2);
    const [first, second] = network.machines;
    await first.setUp();
    await second.setUp(first);

    await network.hosts.renumber(7);
    await Promise.all([first.restartAfterExit(), second.restartAfterExit()]);
    await Promise.all([
      first.expectServing(),
      second.expectNotice('give each machine its previous IP'),
    ]);

    await network.hosts.renumber(0);
    await first.restartAfterExit();
    await Promise.all([first.expectServing(), second.expectServing()]);
    expect(await second.daemon.control('cluster', 'list')).toContain(`${ipIn(0, 1)}:8443`);
  });

  it('says what to do if all three IPs change, and continues once two have returned', async () => {
    await using network = await createMachines(3);
    const { hosts, machines } = network;
    const [first, second, third] = machines;
    await first.setUp();
    await second.setUp(first);
    await third.setUp(first);

    await hosts.renumber(7);
    await Promise.all(machines.map((machine) => machine.restartAfterExit()));
    for (const [at, machine] of machines.entries())
      await machine.expectNotice(`from ${ipIn(0, at + 1)} to ${ipIn(7, at + 1)}`);

    // The first machine waits for a quorum when its IP changes once more.
    await hosts.changeIps({ n1: ipIn(0, 1) });
    await eventually('its listener to open', TIMEOUT_MS, async () => {
      expect((await first.request('GET', 'setup')).metadata).toEqual({ open: false });
      expect(await first.host.run('ss', '-Hltn')).toContain(`${ipIn(0, 1)}:8443`);
    });
    await hosts.changeIps({ n1: ipIn(8, 1) });
    await first.restartAfterExit();

    await hosts.changeIps({ n2: ipIn(0, 2), n3: ipIn(0, 3) });
    await Promise.all(machines.map((machine) => machine.expectServing()));
  });

  it('does not move as a copy, even while the original is off', async () => {
    await using network = await createMachines(2);
    const [original, copy] = network.machines;
    await original.setUp();
    await original.daemon.stop();
    await cp(original.daemon.stateDir, copy.daemon.stateDir, { recursive: true });

    copy.daemon.spawn();

    await copy.expectNotice('may be a copy');
    expect(await copy.daemon.control('console')).toContain(`https://${copy.host.ip}:8444/`);
  });

  it('keeps its console if it finds the original running, and never takes its place', async () => {
    await using network = await createMachines(2);
    const [original, copy] = network.machines;
    await original.setUp();
    await original.daemon.stop();
    const { stateDir } = copy.daemon;
    await cp(original.daemon.stateDir, stateDir, { recursive: true });
    // As after a copy of the blocks, on hardware without serial numbers.
    const machine = { cards: [], disks: [], inode: String((await stat(stateDir)).ino) };
    const record = { name: 'eth0', machine, isChosen: true };
    await writeFile(join(stateDir, 'interface.json'), JSON.stringify(record));
    await original.daemon.start();

    copy.daemon.spawn();

    await copy.expectNotice('it is a copy of a member');
    await original.daemon.stop();
    await original.daemon.start();
    await original.expectServing();
    expect(await copy.daemon.log()).toContain('still running at');
    await copy.expectNotice('it is a copy of a member');
  });

  it('follows its IP after an upgrade from 0.5, once it has started with the old one', async () => {
    await using network = await createMachines(1);
    const { hosts, machines } = network;
    const [machine] = machines;
    await machine.setUp();
    await machine.daemon.stop();
    await rm(join(machine.daemon.stateDir, 'interface.json'), { force: true });

    await hosts.renumber(7);
    machine.daemon.spawn();
    await machine.expectNotice(`give it the IP ${ipIn(0, 1)} again`);
    expect(await machine.daemon.log()).toContain('no longer has the address');
    await hosts.renumber(0);
    await machine.expectServing();

    await hosts.renumber(7);
    await machine.restartAfterExit();
    await machine.expectServing();
  });
});
