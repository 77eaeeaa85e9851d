import { describe, expect, it } from 'vitest';
import { ClusterEvents } from './cluster-events.js';
import { EventLog } from './event-log.js';

function create() {
  const errors: object[] = [];
  const log = new EventLog();
  const events = new ClusterEvents(log, { error: (entry: object) => void errors.push(entry) });
  const leads = (to: string | null) =>
    log.append({ type: 'leader-changed', time: new Date(0), member: 'm1', from: 'm1', to });
  const leaves = (member: string) =>
    log.append({ type: 'member-left', time: new Date(0), member, address: '', role: 'spare' });
  return { events, errors, leads, leaves };
}

describe('ClusterEvents', () => {
  it('streams every event after the subscription', () => {
    const { events, leads, leaves } = create();
    leads('m0');
    const received: string[] = [];
    const subscription = events.stream.subscribe(({ type }) => received.push(type));
    leads('m2');
    leaves('m1');
    subscription.unsubscribe();
    leads('m3');
    expect(received).toEqual(['leader-changed', 'member-left']);
  });

  it('calls a listener for one event type until it unsubscribes', () => {
    const { events, leads, leaves } = create();
    const received: unknown[] = [];
    const off = events.on('leader-changed', ({ to }) => received.push(to));
    leads('m2');
    leaves('m3');
    leads(null);
    off();
    leads('m4');
    expect(received).toEqual(['m2', null]);
  });

  it('logs a listener that throws or rejects, and still calls the others', async () => {
    const { events, errors, leaves } = create();
    const received: string[] = [];
    events.on('member-left', () => Promise.reject(new Error('later')));
    events.on('member-left', () => {
      throw new Error('at once');
    });
    events.on('member-left', ({ member }) => received.push(member));
    leaves('m2');
    await Promise.resolve();
    expect(received).toEqual(['m2']);
    expect(errors).toMatchObject([
      { event: 'cluster-event-listener-failed', error: { message: 'at once' } },
      { event: 'cluster-event-listener-failed', error: { message: 'later' } },
    ]);
  });

  it("gives the framework's published events their own types, and sends them like a library's", () => {
    const log = new EventLog();
    const sent: unknown[] = [];
    let deliver = (_payload: unknown, _origin: { from: string }): void => undefined;
    const bus = {
      on: (_topic: string, listener: typeof deliver) => void (deliver = listener),
      emit: (_topic: string, payload: unknown) => void sent.push(payload),
    };
    const events = new ClusterEvents(log, console, bus as never);
    const repair = { damage: 'a checksum', new_copy: true };
    const published = [
      { feature: 'database', name: 'repaired', message: 'a', data: repair },
      { feature: 'backups', name: 'backup-failed', message: 'b', data: { destination: 's3' } },
      { feature: 'backups', name: 'backup-recovered', message: 'c', data: { destination: 's3' } },
      { feature: 'database', name: 'repaired', message: 'Of a library', data: {} },
    ];

    for (const event of published) events.publish(event);
    for (const payload of sent) deliver(payload, { from: 'm2' });

    expect(sent).toEqual(published);
    const common = { id: expect.stringMatching(/-\d$/), time: expect.any(Date), member: 'm2' };
    expect(log.retained).toEqual([
      { ...common, type: 'database-repaired', message: 'a', ...repair },
      { ...common, type: 'backup-failed', message: 'b', destination: 's3' },
      { ...common, type: 'backup-recovered', message: 'c', destination: 's3' },
      { ...common, type: 'feature', ...published[3] },
    ]);
  });

  it('completes its streams at shutdown', () => {
    const { events } = create();
    let isComplete = false;
    events.of('member-left').subscribe({ complete: () => (isComplete = true) });
    events.complete();
    expect(isComplete).toBe(true);
  });
});
