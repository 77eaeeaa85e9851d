/** Sets the read consistency of a handler, or of all handlers of a controller. */
import {
  UseInterceptors,
  type CallHandler,
  type ExecutionContext,
  type NestInterceptor,
} from '@nestjs/common';
import {
  withSqlOptions,
  type Consistency as Level,
  type SqlCallOptions,
} from '@microcluster/dqlite';
import { checkReadOptions } from '@microcluster/dqlite/internal';
import { Observable } from 'rxjs';

/**
 * Runs the handler's statements and transactions at this consistency level. Without it, they are linearizable.
 * Statements in guards, credentials and locks are not affected.
 *
 * @param level `leader` skips the check with a quorum, so a partitioned leader serves stale reads until it detects the
 * partition. With `local`, this member reads its own copy. With `linearizable`, a read sees every write that was
 * acknowledged before it began, and unlike the default, a transaction also confirms the leader before it begins.
 * @param options `maxStalenessMs` bounds how stale a `local` read may be. It defaults to the value of the controller,
 * then to that of the option `typeorm`, and then to 5000.
 *
 * @example
 * \@Get()
 * \@Consistency('local', { maxStalenessMs: 1000 })
 * list() {
 *   return this.devices.find();
 * }
 */
export function Consistency(
  level: Level,
  options: { readonly maxStalenessMs?: number } = {},
): ClassDecorator & MethodDecorator {
  const { maxStalenessMs } = options;
  const read = { consistency: level, ...(maxStalenessMs !== undefined && { maxStalenessMs }) };
  checkReadOptions(read);
  return UseInterceptors(new ConsistencyInterceptor(read));
}

/** Passes the level to the handler's statements through the async context. */
class ConsistencyInterceptor implements NestInterceptor {
  constructor(private readonly options: SqlCallOptions) {}

  intercept(_context: ExecutionContext, next: CallHandler): Observable<unknown> {
    // Nest calls the handler on subscription, so the subscription must happen inside the context.
    return new Observable((subscriber) => {
      void withSqlOptions(this.options, () => {
        const handling = next.handle().subscribe(subscriber);
        return new Promise<void>((over) => {
          handling.add(over);
        });
      });
    });
  }
}
