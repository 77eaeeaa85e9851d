/** The default logger of a daemon under test. It logs only errors, like the logger of Nest's testing module. */
import { ConsoleLogger, type LoggerService } from '@nestjs/common';

export function quietLogger(): LoggerService {
  return new ConsoleLogger({ logLevels: ['error', 'fatal'] });
}
