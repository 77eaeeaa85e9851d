import { ClusterThrottlerModule, ClusterThrottlerStorage } from '@microcluster/services/throttler';
import { Module } from '@nestjs/common';
import { ThrottlerModule } from '@nestjs/throttler';
import { LoginController } from './login.controller.js';
import { SessionController } from './session.controller.js';
import { Sessions } from './sessions.js';
import { UsersCommands } from './users.commands.js';

@Module({
  imports: [
    ClusterThrottlerModule.forRoot(),
    ThrottlerModule.forRootAsync({
      inject: [ClusterThrottlerStorage],
      useFactory: (storage: ClusterThrottlerStorage) => ({
        throttlers: [{ ttl: 60_000, limit: 20 }],
        storage,
      }),
    }),
  ],
  controllers: [LoginController, SessionController],
  providers: [Sessions, UsersCommands],
  exports: [Sessions],
})
export class UsersModule {}
