/**
 * The framework and the application see `darwin`, and get no Linux library, C function of Linux alone, abstract socket,
 * `/proc` or `/sys`. Node and other packages still see Linux, because their binaries are for Linux.
 */
const fs = require('node:fs');
const Module = require('node:module');
const { Server } = require('node:net');
const os = require('node:os');
const koffi = require('koffi');

/** What the embedded engine may call. Any other function is missing on macOS, or needs other constants there. */
const PORTABLE_FUNCTIONS = ['flock', 'statvfs'];
const EWOULDBLOCK = { linux: 11, darwin: 35 };
const O_EXLOCK = 0x20;
const LOCK_EX_NB = 2 | 4;

/** Whether our code called the caller of this function. */
function isCalledByUs() {
  const caller = String(new Error('trace').stack).split('\n')[3] ?? 'node:';
  return !/node:|node_modules\/(?!@microcluster|\.pnpm\/@microcluster)/.test(caller);
}

Object.defineProperty(process, 'platform', { get: () => (isCalledByUs() ? 'darwin' : 'linux') });

function load(file) {
  if (file !== null) throw new Error(`Failed to load shared library: ${file}`);
  const scope = koffi.load(null);
  return {
    func(name, ...signature) {
      if (/posix_fadvise|renameat2/.test(name))
        throw new Error(`Cannot find function '${name}' in shared library`);
      if (PORTABLE_FUNCTIONS.includes(name)) return scope.func(name, ...signature);
      return () => {
        // Exit, because the caller may ignore an error.
        console.error(new Error(`${name}() was called on macOS`));
        process.exit(70);
      };
    },
  };
}
const errno = () => (koffi.errno() === EWOULDBLOCK.linux ? EWOULDBLOCK.darwin : koffi.errno());
// Replace every copy of the package, because a generated project has its own.
const { require: requireModule } = Module.prototype;
Module.prototype.require = function (name) {
  return name === 'koffi' ? { ...koffi, load, errno } : requireModule.call(this, name);
};
os.constants.errno = { ...os.constants.errno, EWOULDBLOCK: EWOULDBLOCK.darwin };

const { openSync } = fs;
fs.openSync = (path, flags, ...rest) => {
  const fd = openSync(path, flags, ...rest);
  if (typeof flags !== 'number' || (flags & O_EXLOCK) === 0) return fd;
  if (koffi.load(null).func('int flock(int, int)')(fd, LOCK_EX_NB) === 0) return fd;
  fs.closeSync(fd);
  throw Object.assign(new Error('EAGAIN: the file is locked'), { code: 'EAGAIN' });
};

for (const [functions, names] of [
  [fs, ['existsSync', 'openSync', 'readFileSync', 'readdirSync', 'readlinkSync']],
  [fs.promises, ['open', 'readFile', 'readdir', 'readlink', 'realpath', 'stat']],
]) {
  for (const name of names) {
    const original = functions[name];
    functions[name] = (path, ...rest) => {
      const isHidden = typeof path === 'string' && /^\/(proc|sys)\//.test(path) && isCalledByUs();
      return original(isHidden ? `/missing-on-macos${path}` : path, ...rest);
    };
  }
}
Module.syncBuiltinESMExports();

const { listen } = Server.prototype;
Server.prototype.listen = function (address, ...rest) {
  if (!String(address?.path ?? address).startsWith('\0'))
    return listen.call(this, address, ...rest);
  const error = new Error('listen EINVAL: an abstract socket');
  process.nextTick(() =>
    this.emit('error', Object.assign(error, { code: 'EINVAL', syscall: 'listen' })),
  );
  return this;
};
