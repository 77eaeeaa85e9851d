/** `npm run typecheck` checks this file, and fails if a line after `@ts-expect-error` compiles. */
import { Test } from '@nestjs/testing';
import { describe, expect, expectTypeOf, it } from 'vitest';
import { FAILPOINT_ACTION, type FailpointAction } from '../../cluster/member/failpoints.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { provide } from './provide.js';
import { INTERNAL_DATA_SOURCE } from './tokens.js';

abstract class Clock {
  abstract now(): number;
}

class Store {
  private constructor(readonly path: string) {}

  static async open(path: string): Promise<Store> {
    return new Store(path);
  }
}

class Journal {
  constructor(readonly deps: { store: Store; clock: Clock; args: { version: string } }) {}
}

describe('provide', () => {
  it('injects in the order of the record', () => {
    const { inject } = provide(Journal, { clock: Clock, args: DAEMON_ARGS, store: Store });
    expect(inject).toEqual([Clock, DAEMON_ARGS, Store]);
  });

  it('passes the dependencies by name to a constructor or a factory', async () => {
    const clock = { now: () => 1 };
    const args = { stateDir: '/state', version: '1.0.0' };
    const module = await Test.createTestingModule({
      providers: [
        { provide: DAEMON_ARGS, useValue: args },
        provide(Clock, {}, () => clock),
        provide(Store, { args: DAEMON_ARGS }, ({ args }) => Store.open(args.stateDir)),
        provide(Journal, { store: Store, clock: Clock, args: DAEMON_ARGS }),
      ],
    }).compile();
    expect(module.get(Journal).deps).toEqual({ store: { path: '/state' }, clock, args });
  });

  it('passes undefined for an optional dependency without a provider', async () => {
    const provider = provide(
      'deps',
      { action: { token: FAILPOINT_ACTION, optional: true } },
      (deps) => {
        expectTypeOf(deps.action).toEqualTypeOf<FailpointAction | undefined>();
        return deps;
      },
    );
    const module = await Test.createTestingModule({ providers: [provider] }).compile();
    expect(module.get('deps')).toStrictEqual({ action: undefined });
  });

  it('does not compile if the tokens do not match the constructor', () => {
    const valid = { store: Store, clock: Clock, args: DAEMON_ARGS } as const;
    expect(provide(Journal, valid).provide).toBe(Journal);
    // @ts-expect-error `args` is missing
    provide(Journal, { store: Store, clock: Clock });
    // @ts-expect-error a `Store` is not a `Clock`
    provide(Journal, { ...valid, clock: Store });
    // @ts-expect-error the symbol injects a data source
    provide(Journal, { ...valid, args: INTERNAL_DATA_SOURCE });
    // @ts-expect-error the token has no type
    provide(Journal, { ...valid, args: 'args' });
    // @ts-expect-error the constructor does not take `other`
    provide(Journal, { ...valid, other: Clock });
  });

  it('does not compile if the tokens do not match the factory', () => {
    const open = ({ args }: { args: { stateDir: string } }) => Store.open(args.stateDir);
    expect(provide(Store, { args: DAEMON_ARGS }, open).provide).toBe(Store);
    // @ts-expect-error `args` is missing
    provide(Store, {}, open);
    // @ts-expect-error a `Clock` has no `stateDir`
    provide(Store, { args: Clock }, open);
    // @ts-expect-error the token has no type
    provide(Store, { args: Symbol('args') }, open);
    // @ts-expect-error the factory does not return a `Clock`
    provide(Clock, { args: DAEMON_ARGS }, open);
    // @ts-expect-error the factory does not return a data source
    provide(INTERNAL_DATA_SOURCE, { args: DAEMON_ARGS }, open);
  });
});
