import { ManagementServer } from '@microcluster/nest';
import { Body, Controller, Get, Header, Post, Req, Res, UseGuards } from '@nestjs/common';
import { ApiExcludeController } from '@nestjs/swagger';
import { ThrottlerGuard } from '@nestjs/throttler';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { loginSchema, type Login } from './session.controller.js';
import { COOKIE, Sessions, tokenInCookie } from './sessions.js';

const page = (form: string): string => `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width">
<title>DNS</title>
<h1>DNS</h1>
${form}`;

const LOG_IN = page(`<form method="post" action="/login">
<p><label>Name <input name="name" autocomplete="username" required></label>
<p><label>Password <input name="password" type="password" required></label>
<p><button>Log in</button>
</form>`);

const LOG_OUT = page(`<p><a href="/console">Open the console</a>
<form method="post" action="/logout"><button>Log out</button></form>`);

/** The login for browsers, which leads to the console. */
@Controller()
@ApiExcludeController()
export class LoginController {
  constructor(
    private readonly sessions: Sessions,
    private readonly management: ManagementServer,
  ) {}

  @Get()
  @Header('content-type', 'text/html; charset=utf-8')
  async form(@Req() { headers }: FastifyRequest): Promise<string> {
    return (await this.sessions.userOf(tokenInCookie(headers.cookie))) ? LOG_OUT : LOG_IN;
  }

  @Post('login')
  @UseGuards(ThrottlerGuard)
  async logIn(
    @Body({ schema: loginSchema }) login: Login,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    const token = await this.sessions.logIn(login.name, login.password);
    reply.header('set-cookie', `${COOKIE}=${token}; Path=/; Secure; HttpOnly; SameSite=Strict`);
    reply.redirect('/console', 303);
  }

  @Post('logout')
  async logOut(@Req() { headers }: FastifyRequest, @Res() reply: FastifyReply): Promise<void> {
    await this.sessions.logOut(tokenInCookie(headers.cookie));
    reply.redirect('/', 303);
  }

  /** Keeps the request's host, such as the virtual address, because the cookie belongs to it. */
  @Get('console')
  openConsole(@Req() { hostname }: FastifyRequest, @Res() reply: FastifyReply): void {
    if (this.management.url === undefined) return reply.callNotFound();
    reply.redirect(Object.assign(new URL(this.management.url), { hostname }).href, 303);
  }
}
