/** An application that puts its data wherever it can: into an event, a metric's label and a doctor finding. */
import { Inject, Module } from '@nestjs/common';
import {
  ClusterEvents,
  DoctorCheck,
  Metrics,
  MicroclusterModule,
  runDaemon,
} from '@microcluster/nest';
import { Gauge } from 'prom-client';

const { TEST_CUSTOMER: customer } = process.env;

class Billing {
  constructor(events, metrics) {
    this.events = events;
    const registers = [metrics.registry];
    for (const name of ['billing_debt', 'process_invoices']) {
      new Gauge({ name, help: customer, labelNames: ['customer'], registers }).set({ customer }, 1);
    }
  }

  check() {
    this.events.publish({
      feature: 'billing',
      name: 'checked',
      message: customer,
      data: { customer },
    });
    return [{ severity: 'info', problem: `${customer} has not paid`, repair: `Call ${customer}` }];
  }
}
Inject(ClusterEvents)(Billing, undefined, 0);
Inject(Metrics)(Billing, undefined, 1);
DoctorCheck('billing')(
  Billing.prototype,
  'check',
  Object.getOwnPropertyDescriptor(Billing.prototype, 'check'),
);

class AppModule {}
Module({ imports: [MicroclusterModule.forRoot({ version: '7.1.0' })], providers: [Billing] })(
  AppModule,
);

await runDaemon(AppModule, { flags: true });
