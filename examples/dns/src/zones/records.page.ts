import { ConsoleAction, ConsolePage, type ConsoleActionCall } from '@microcluster/console';
import type { RecordSet } from './entities.js';
import { fullName, RECORD_TYPES } from './schemas.js';
import { Zones } from './zones.js';

type Row = RecordSet & { id: string; value: string };
type Input = Record<'zone' | 'name' | 'type' | 'value', string>;

@ConsolePage('Records', { scope: 'records:read', columns: ['name', 'zone', 'type', 'value'] })
export class RecordsPage {
  constructor(private readonly zones: Zones) {}

  async list(): Promise<Row[]> {
    return (await this.zones.records()).map((set) => ({
      ...set,
      id: `${fullName(set)} ${set.type}`,
      value: set.values.join(', '),
    }));
  }

  @ConsoleAction('Set record', {
    on: 'page',
    confirm: 'This replaces the records that have the same name and type.',
    fields: {
      zone: 'Zone',
      name: { hint: 'Relative to the zone, or @ for the zone itself.' },
      type: { choices: RECORD_TYPES },
      value: 'Value',
    },
  })
  async set({ input: { value, ...key } }: ConsoleActionCall<undefined, Input>): Promise<void> {
    await this.zones.putRecords({ ...key, values: [value] });
  }

  @ConsoleAction('Delete', { danger: true })
  async delete({ row }: ConsoleActionCall<Row>): Promise<void> {
    await this.zones.deleteRecords(row);
  }
}
