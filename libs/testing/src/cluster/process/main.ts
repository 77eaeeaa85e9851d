/**
 * The entry point of a member's process. It runs the application that the first message names, until the test or the
 * watchdog ends it.
 */
import { errorMessage } from '@microcluster/dqlite/internal/thrown';
import type { INestApplication } from '@nestjs/common';
import { ClusterState } from '@microcluster/nest';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { startApplication } from '../member-application.js';
import { logFileOf, MemberLog } from '../member-log.js';
import { RequestedAddresses } from './requested-addresses.js';
import { parseToMember, type FromMember, type Start } from './messages.js';
import { importModule } from './module-file.js';

/** The timeout of a leadership check, in milliseconds. */
const LEADER_CHECK_TIMEOUT_MS = 10_000;

const addresses = new RequestedAddresses((purpose) => send({ type: 'address', purpose }));
let application: INestApplication | undefined;
let isEnding = false;

function send(message: FromMember): void {
  process.send?.(message);
}

async function start({ plan, application: named, daemon, routes }: Start): Promise<void> {
  const logger = new MemberLog(logFileOf(plan));
  const end = () => void endWith(logger);
  try {
    application = await startApplication(
      {
        plan,
        ...(await importModule(named)),
        logger,
        addresses,
        daemon,
        routes,
      },
      end,
    );
    process.once('SIGTERM', end);
    send({ type: 'started' });
  } catch (error) {
    logger.error('the application could not be started', error);
    send({ type: 'failed', reason: errorMessage(error) });
  }
}

async function endWith(logger: MemberLog): Promise<void> {
  if (isEnding) return;
  isEnding = true;
  try {
    await application?.close();
    process.exit(0);
  } catch (error) {
    logger.error('the application could not be closed', error);
    process.exit(1);
  }
}

async function reportLeadership(request: number): Promise<void> {
  const cluster = application?.get(ClusterState, { strict: false });
  const leads = await cluster?.isLeader(timeLimit(LEADER_CHECK_TIMEOUT_MS)).catch(() => false);
  send({ type: 'leads', request, leads: leads ?? false });
}

process.on('message', (value: unknown) => {
  const message = parseToMember(value, 'message');
  if (message.type === 'start') void start(message);
  else if (message.type === 'address') addresses.receive(message.purpose, message.address);
  else void reportLeadership(message.request);
});
process.title = 'microcluster-member';
if (!process.connected) {
  process.stderr.write('This program must be started by a test cluster.\n');
  process.exitCode = 2;
}
