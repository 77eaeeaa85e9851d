/** Contract: relations work between entities with 64-bit keys that a number cannot represent. */
import 'reflect-metadata';
import {
  Column,
  Entity,
  JoinTable,
  ManyToMany,
  ManyToOne,
  OneToMany,
  PrimaryColumn,
  type Relation,
  RelationId,
  VersionColumn,
} from 'typeorm';
import { beforeEach, describe, expect, it } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

@Entity()
class Channel {
  @PrimaryColumn('bigint')
  id!: bigint;

  @Column({ default: 'new' })
  name!: string;

  @OneToMany(() => Message, (message) => message.channel, { cascade: true })
  messages!: Relation<Message>[];

  @ManyToMany(() => Member, { cascade: true })
  @JoinTable()
  members!: Relation<Member>[];
}

@Entity()
class Message {
  @PrimaryColumn('bigint')
  id!: bigint;

  @ManyToOne(() => Channel, (channel) => channel.messages)
  channel!: Relation<Channel> | null;

  @RelationId((message: Message) => message.channel)
  channelId!: bigint;
}

@Entity()
class Member {
  @PrimaryColumn('bigint')
  id!: string;
}

@Entity()
class Entry {
  @PrimaryColumn('bigint')
  id!: bigint;

  @Column()
  text!: string;

  @Column({ default: () => "upper('made')" })
  origin!: string;

  @VersionColumn()
  version!: number;
}

const CHANNEL = 2n ** 62n + 1n;
const MEMBER = '9007199254740993';

describe.each(ENGINES)('large keys on $name', (engine) => {
  const databases = databasesOn(engine);
  let dataSource: DqliteDataSource;

  beforeEach(async () => {
    dataSource = await databases.open({ entities: [Channel, Message, Member, Entry], cache: true });
    await dataSource.getRepository(Channel).save({
      id: CHANNEL,
      messages: [{ id: CHANNEL + 1n }, { id: CHANNEL + 2n }],
      members: [{ id: MEMBER }, { id: '7' }],
    });
  });

  it('resolve relations with every loading strategy', async () => {
    const expected = {
      id: CHANNEL,
      messages: [{ id: CHANNEL + 1n, channelId: CHANNEL }, { id: CHANNEL + 2n }],
      members: [{ id: '7' }, { id: MEMBER }],
    };
    for (const relationLoadStrategy of ['join', 'query'] as const) {
      const [channel] = await dataSource.getRepository(Channel).find({
        relations: { messages: true, members: true },
        order: { messages: { id: 'ASC' }, members: { id: 'ASC' } },
        relationLoadStrategy,
      });
      expect(channel).toMatchObject(expected);
    }
    const [ids] = await dataSource.getRepository(Channel).find({ loadRelationIds: true });
    expect(ids).toMatchObject({ messages: [CHANNEL + 1n, CHANNEL + 2n] });
  });

  it('let save() detect added and removed relations', async () => {
    const channels = dataSource.getRepository(Channel);
    const relations = { messages: true, members: true };
    const channel = await channels.findOneOrFail({ where: { id: CHANNEL }, relations });
    const added = dataSource.getRepository(Message).create({ id: 5n });
    channel.messages = [...channel.messages.filter(({ id }) => id === CHANNEL + 2n), added];
    channel.members = channel.members.filter(({ id }) => id === MEMBER);
    await channels.save(channel);

    const stored = await channels.findOneOrFail({
      where: { id: CHANNEL },
      relations,
      order: { messages: { id: 'ASC' } },
    });
    expect(stored.messages.map(({ id }) => id)).toEqual([5n, CHANNEL + 2n]);
    expect(stored.members).toEqual([{ id: MEMBER }]);
    expect(await dataSource.getRepository(Message).count()).toBe(3);
  });

  it('allow generated values to be read back', async () => {
    const entries = dataSource.getRepository(Entry);
    const entry = await entries.save(entries.create({ id: CHANNEL, text: 'first' }));
    expect(entry).toEqual({ id: CHANNEL, text: 'first', origin: 'MADE', version: 1 });
    entry.text = 'second';
    expect(await entries.save(entry)).toMatchObject({ id: CHANNEL, version: 2 });
    expect(await entries.findOneBy({ id: CHANNEL })).toEqual(entry);
  });

  it('are returned exactly by RETURNING, once for each row', async () => {
    const insert = 'INSERT INTO entry (id, text, version) VALUES (?, ?, 1), (?, ?, 1)';
    const values = [CHANNEL, 'a', 5, 'b'];
    expect(await dataSource.query(`${insert} RETURNING "id", text;`, values)).toEqual([
      { id: CHANNEL, text: 'a' },
      { id: 5, text: 'b' },
    ]);
    expect(await dataSource.query('DELETE FROM entry WHERE id > 5 RETURNING *')).toEqual([
      { id: CHANNEL, text: 'a', origin: 'MADE', version: 1 },
    ]);
    expect(await dataSource.getRepository(Entry).count()).toBe(1);
  });

  it('come back unchanged from the query cache', async () => {
    const find = () => dataSource.getRepository(Member).find({ cache: true, order: { id: 'ASC' } });
    expect(await find()).toEqual([{ id: '7' }, { id: MEMBER }]);
    expect(await find()).toEqual([{ id: '7' }, { id: MEMBER }]);
    const channels = dataSource.getRepository(Channel);
    await channels.find({ cache: true });
    expect(await channels.find({ cache: true })).toEqual([{ id: CHANNEL, name: 'new' }]);
  });
});
