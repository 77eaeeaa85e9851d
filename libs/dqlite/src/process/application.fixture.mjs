/**
 * An application that starts a node with the options that the test sends, and then idles until it is killed or frozen.
 */
import { DqliteProcess } from '../../dist/process/dqlite-process.js';

process.once('message', async ({ options, process: processOptions }) => {
  try {
    const host = new DqliteProcess(processOptions);
    await host.start(options);
    process.send(host.pid);
  } catch (error) {
    process.send(String(error));
  }
});
