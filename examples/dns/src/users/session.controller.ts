import { Body, Controller, Delete, Headers, HttpCode, Post, UseGuards } from '@nestjs/common';
import { ApiBearerAuth } from '@nestjs/swagger';
import { ThrottlerGuard } from '@nestjs/throttler';
import { z } from 'zod';
import { bearerToken, Sessions } from './sessions.js';

export const loginSchema = z.strictObject({
  name: z.string().max(100),
  password: z.string().max(1_000),
});
export type Login = z.infer<typeof loginSchema>;

/** The login for scripts. */
@Controller('session')
export class SessionController {
  constructor(private readonly sessions: Sessions) {}

  @Post()
  @UseGuards(ThrottlerGuard)
  async logIn(
    @Body({ schema: loginSchema }) { name, password }: Login,
  ): Promise<{ token: string }> {
    return { token: await this.sessions.logIn(name, password) };
  }

  @Delete()
  @HttpCode(204)
  @ApiBearerAuth()
  logOut(@Headers() headers: Record<string, string>): Promise<void> {
    return this.sessions.logOut(bearerToken(headers['authorization']));
  }
}
