/**
 * Runs a bootstrap node on any libdqlite until its standard input ends, because our own nodes run only the pinned engine:
 * `node unpatched-node.mjs LIBRARY ID ADDRESS DIRECTORY NETWORK_LATENCY_MS`.
 */
import koffi from 'koffi';

const [file, id, address, directory, latencyMs] = process.argv.slice(2);
const library = koffi.load(file, { deep: true });

function call(declaration, ...args) {
  const code = library.func(`int dqlite_node_${declaration}`)(...args);
  if (code !== 0) throw new Error(`dqlite_node_${declaration} returned ${code}`);
}

const created = [null];
call('create(uint64_t, str, str, _Out_ void **)', BigInt(id), address, directory, created);
const [node] = created;
call('set_bind_address(void *, str)', node, address);
call('set_network_latency_ms(void *, unsigned int)', node, Number(latencyMs));
call('start(void *)', node);
// A regular exit would unload the library while its threads run.
process.stdin.on('end', () => process.kill(process.pid, 'SIGKILL')).resume();
