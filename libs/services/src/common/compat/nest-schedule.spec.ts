import { Cron, Interval, ScheduleModule, Timeout } from '@nestjs/schedule';
import { expect, it } from 'vitest';
import { NEST_SCHEDULE_OPTIONS, nestScheduleOf } from './nest-schedule.js';

it('reads the metadata and finds the options of @nestjs/schedule', () => {
  class Jobs {
    @Cron('0 3 * * *', { name: 'nightly', timeZone: 'Asia/Tokyo' })
    cron() {}
    @Interval('often', 5)
    interval() {}
    @Timeout(5)
    timeout() {}
  }
  const { cron, interval, timeout } = Jobs.prototype;
  expect(nestScheduleOf(cron)).toMatchObject({
    name: 'nightly',
    cron: { cronTime: '0 3 * * *', timeZone: 'Asia/Tokyo' },
  });
  expect(nestScheduleOf(interval)).toMatchObject({
    name: 'often',
    intervalMs: 5,
    hasTimeout: false,
  });
  expect(nestScheduleOf(timeout).hasTimeout).toBe(true);
  expect(ScheduleModule.forRoot({ intervals: false }).providers).toContainEqual({
    provide: NEST_SCHEDULE_OPTIONS,
    useValue: expect.objectContaining({ intervals: false, cronJobs: true }),
  });
});
