/** The console's Nest module. */
import { Module, type DynamicModule } from '@nestjs/common';

@Module({})
export class ConsoleModule {
  static forRoot(): DynamicModule {
    return {
      module: ConsoleModule,
      providers: [],
    };
  }
}
