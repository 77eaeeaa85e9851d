/**
 * Contract: a value that the application sets to null or undefined is stored as NULL, as on TypeORM's own SQLite
 * driver.
 */
import 'reflect-metadata';
import { beforeEach, describe, expect, it } from 'vitest';
import {
  Column,
  Entity,
  ManyToOne,
  OneToMany,
  PrimaryGeneratedColumn,
  type Relation,
  type Repository,
} from 'typeorm';
import { databasesOn, ENGINES } from './engines.fixture.js';

@Entity()
class Writer {
  @PrimaryGeneratedColumn()
  id!: number;

  @OneToMany(() => Post, (post) => post.writer, { cascade: true })
  posts!: Relation<Post>[];
}

/** Converts an empty string to undefined. */
const withoutEmptyText = {
  to: (text: string | null) => text || undefined,
  from: (text: string | null) => text,
};

@Entity()
class Post {
  @PrimaryGeneratedColumn()
  id!: number;

  @ManyToOne(() => Writer, (writer) => writer.posts, { nullable: true })
  writer!: Relation<Writer> | null;

  @Column({ type: 'text', nullable: true, transformer: withoutEmptyText })
  subtitle!: string | null;
}

describe.each(ENGINES)('NULL on $name', (engine) => {
  const databases = databasesOn(engine);
  let writers: Repository<Writer>;
  let posts: Repository<Post>;

  beforeEach(async () => {
    const dataSource = await databases.open({ entities: [Writer, Post] });
    writers = dataSource.getRepository(Writer);
    posts = dataSource.getRepository(Post);
    await writers.save({ posts: [{ subtitle: 'one' }, { subtitle: 'two' }] });
  });

  const stored = () => posts.query('SELECT "writerId", subtitle FROM post ORDER BY id');

  it('is stored for a relation that is set to null', async () => {
    const post = await posts.findOneByOrFail({ id: 1 });
    post.writer = null;
    await posts.save(post);
    await posts.update(2, { writer: null });
    expect(await stored()).toEqual([
      { writerId: null, subtitle: 'one' },
      { writerId: null, subtitle: 'two' },
    ]);
  });

  it('is stored for a child that was removed from its parent', async () => {
    const writer = await writers.findOneOrFail({ where: { id: 1 }, relations: { posts: true } });
    writer.posts = writer.posts.filter(({ id }) => id !== 1);
    await writers.save(writer);
    expect(await stored()).toEqual([
      { writerId: null, subtitle: 'one' },
      { writerId: 1, subtitle: 'two' },
    ]);
  });

  it('is stored if a transformer returns undefined', async () => {
    await posts.update(1, { subtitle: '' });
    await posts.save({ id: 2, subtitle: '' });
    expect(await stored()).toEqual([
      { writerId: 1, subtitle: null },
      { writerId: 1, subtitle: null },
    ]);
  });

  it('is bound for an undefined query parameter', async () => {
    expect(await posts.query('SELECT ? IS NULL AS missing', [undefined])).toEqual([{ missing: 1 }]);
  });
});
