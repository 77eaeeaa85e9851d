import { ConfigurationError } from '@microcluster/nest';
import { Global, Module } from '@nestjs/common';
import { z } from 'zod';

/** What differs between machines. Tests override this provider for each member. */
export class Settings {
  /** The folder that the daemon shares with dnsmasq. */
  readonly dnsmasqFolder: string = '/var/lib/dns-dnsmasq';
  /** Where this machine's dnsmasq answers. */
  readonly dnsmasqAddress: string = '127.0.0.1:53';
  readonly webhookUrl: string | undefined = process.env['DNS_WEBHOOK_URL'] || undefined;
  readonly webhookToken: string | undefined = process.env['DNS_WEBHOOK_TOKEN'] || undefined;

  constructor() {
    const url = z.url({ protocol: /^https?$/ }).optional();
    if (!url.safeParse(this.webhookUrl).success) {
      throw new ConfigurationError(
        'Set DNS_WEBHOOK_URL to a URL such as https://example.com/zones',
      );
    }
  }
}

@Global()
@Module({ providers: [Settings], exports: [Settings] })
export class SettingsModule {}
