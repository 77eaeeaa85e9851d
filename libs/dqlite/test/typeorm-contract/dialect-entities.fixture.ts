/** Entities as applications write them for PostgreSQL and MySQL. */
import 'reflect-metadata';
import {
  Column,
  CreateDateColumn,
  DeleteDateColumn,
  Entity,
  Index,
  ManyToOne,
  PrimaryColumn,
  PrimaryGeneratedColumn,
  UpdateDateColumn,
} from 'typeorm';

export enum Role {
  Admin = 'admin',
  Guest = "owner's guest",
}

export enum Level {
  Low,
  High,
}

@Entity({ schema: 'public' })
export class Account {
  @PrimaryColumn('uuid', { default: () => 'gen_random_uuid()' })
  id!: string;

  @Column('citext', { unique: true, nullable: true })
  email!: string | null;

  @Column({ type: 'enum', enum: Role, enumName: 'role', default: Role.Guest })
  role!: Role;

  @Column({ type: 'enum', enum: Level, default: Level.Low })
  level!: Level;

  @Column({ type: 'enum', enum: Level, array: true, default: [Level.High] })
  levels!: Level[];

  @Column('character varying', { length: 20, array: true, default: '{}' })
  tags!: string[];

  /** Named like a column of `json_each`. */
  @Column('int', { array: true, nullable: true })
  value!: number[] | null;

  @Column('timestamptz', { array: true, default: () => 'ARRAY[]::timestamptz[]' })
  visits!: Date[];

  @Column('jsonb', { default: () => "'[]'::jsonb" })
  history!: unknown[];

  @Column('bytea', { nullable: true })
  avatar!: Buffer | null;

  @Column('bool', { default: false })
  isActive!: boolean;

  @Index()
  @Column('timestamp with time zone', { precision: 3, nullable: true })
  seenAt!: Date | null;

  @CreateDateColumn({ type: 'timestamp without time zone', default: () => 'now()' })
  createdAt!: Date;

  @UpdateDateColumn({ type: 'timestamptz' })
  updatedAt!: Date;

  @DeleteDateColumn({ type: 'timestamptz' })
  deletedAt!: Date | null;
}

@Entity({ schema: 'public' })
export class Login {
  @PrimaryGeneratedColumn('identity', { generatedIdentity: 'ALWAYS' })
  id!: number;

  @ManyToOne(() => Account, { onDelete: 'CASCADE' })
  account!: Account;
}

@Entity({ engine: 'InnoDB', comment: 'For MySQL' })
export class Article {
  @PrimaryGeneratedColumn({ type: 'mediumint', unsigned: true })
  id!: number;

  @Column({ length: 80, charset: 'utf8mb4', collation: 'utf8mb4_unicode_ci', default: '' })
  title!: string;

  @Index({ fulltext: true })
  @Column({ type: 'longtext', collation: 'utf8mb4_bin', nullable: true })
  body!: string | null;

  @Column({ type: 'set', enum: ['news', 'sport', 'arts'], default: ['news'] })
  sections!: string[];

  @Column('timestamp', {
    precision: 6,
    default: () => 'CURRENT_TIMESTAMP(6)',
    onUpdate: 'CURRENT_TIMESTAMP(6)',
  })
  changedAt!: Date;
}
