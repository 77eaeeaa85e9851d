/** Declares a factory provider whose dependencies have names, and whose tokens the compiler checks. */
import type {
  Abstract,
  FactoryProvider,
  InjectionToken,
  OptionalFactoryDependency,
} from '@nestjs/common';
import type { TokenTypes } from './tokens.js';

type Dependencies = Record<string, InjectionToken | OptionalFactoryDependency>;

/** What Nest injects for a token. `Abstract` also matches a class whose constructor is private. */
type Injected<Token> = Token extends keyof TokenTypes
  ? TokenTypes[Token]
  : Token extends Abstract<infer Instance>
    ? Instance
    : Token extends { token: infer Optional }
      ? Injected<Optional> | undefined
      : unknown;

/** The tokens that inject a `T`. */
type TokenFor<T> =
  | Abstract<T>
  | keyof { [Token in keyof TokenTypes as TokenTypes[Token] extends T ? Token : never]: T };

/**
 * Provides a class whose constructor takes exactly these dependencies, as one object.
 *
 * @example
 * provide(KeyProofs, { state: StateDirectory, identity: MemberIdentity, trust: TrustStore })
 */
export function provide<Deps>(
  type: new (deps: Deps) => unknown,
  inject: NoInfer<{ [Name in keyof Deps]: TokenFor<Deps[Name]> }>,
): FactoryProvider<unknown>;
/**
 * Provides the result of a factory, which receives the dependencies as one object.
 *
 * @example
 * provide(DaemonState, { args: DAEMON_ARGS }, ({ args }) => new DaemonState(args.logger))
 */
export function provide<const Token extends InjectionToken, const Inject extends Dependencies>(
  token: Token,
  inject: Inject,
  factory: (deps: { [Name in keyof Inject]: Injected<Inject[Name]> }) =>
    | Injected<Token>
    | Promise<Injected<Token>>,
): FactoryProvider<unknown>;
export function provide(
  token: InjectionToken,
  inject: Dependencies,
  factory = (deps: never): unknown => new (token as new (deps: never) => unknown)(deps),
): FactoryProvider<unknown> {
  const names = Object.keys(inject);
  return {
    provide: token,
    inject: Object.values(inject),
    useFactory: (...values: unknown[]) =>
      factory(Object.fromEntries(names.map((name, index) => [name, values[index]])) as never),
  };
}
