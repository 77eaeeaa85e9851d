/** Decorators that select the listeners of a controller and the callers that may use it. */
import { UseInterceptors, applyDecorators } from '@nestjs/common';
import { addFlags, addPlacement, type AccessFlags } from './access-metadata.js';
import { ProxyTargetInterceptor } from './proxy-target.interceptor.js';

/**
 * Serves the controller on the Core API listener, at the member's address.
 *
 * @example
 * \@CoreApi()
 * \@Controller('1.0/hardware')
 * export class HardwareController {}
 */
export function CoreApi(): ClassDecorator {
  return (target) => {
    addPlacement(target, { coreApi: true });
  };
}

/**
 * Also serves the controller before this member has bootstrapped or joined a cluster. It selects no listener by itself.
 * With `@CoreApi()`, it adds the listener at `preInitListenAddress`, which trusts every client.
 *
 * @example
 * \@CoreApi()
 * \@PreInit()
 * \@ServeUnix()
 * \@Controller('1.0/hardware')
 * export class HardwareController {}
 */
export function PreInit(): ClassDecorator {
  return (target) => {
    addPlacement(target, { preInit: true });
  };
}

/**
 * Also serves the controller on the local control socket, where every caller is trusted.
 *
 * @example
 * \@CoreApi()
 * \@ServeUnix()
 * \@Controller('1.0/hardware')
 * export class HardwareController {}
 */
export function ServeUnix(): ClassDecorator {
  return (target) => {
    addPlacement(target, { serveUnix: true });
  };
}

/**
 * Serves the controller on the named additional server.
 *
 * @param name a key of `DaemonArgs.servers`
 * @example
 * \@Server('reports')
 * \@Controller('1.0/reports')
 * export class ReportsController {}
 */
export function Server(name: string): ClassDecorator {
  return (target) => {
    addPlacement(target, { servers: [name] });
  };
}

/** Allows callers without a trusted certificate to call the method, or all methods of the class. */
export function AllowUntrusted(): ClassDecorator & MethodDecorator {
  return flag({ allowUntrusted: true });
}

/**
 * Also serves the route while the database is closed: before initialization, while starting, and while waiting for an
 * upgrade.
 */
export function AllowedBeforeInit(): ClassDecorator & MethodDecorator {
  return flag({ allowedBeforeInit: true });
}

/** Also serves the route while the daemon is shutting down. */
export function AllowedDuringShutdown(): ClassDecorator & MethodDecorator {
  return flag({ allowedDuringShutdown: true });
}

/**
 * Exempts the method, or all methods of the class, from the `maxWriteWaitMs` of a public server. Use it for a route that
 * does not write, such as a search that uses POST, or for one that must not be rejected.
 *
 * @example
 * \@Post('search')
 * \@AllowedDuringOverload()
 * search() {
 *   return this.devices.find();
 * }
 */
export function AllowedDuringOverload(): ClassDecorator & MethodDecorator {
  return flag({ allowedDuringOverload: true });
}

/**
 * Forwards a trusted request with `?target=<member>` to the same path on that member's Core API listener (protocol.md,
 * "Forwarding"). The controller's guards run on this member before forwarding. Its pipes and handler run on the target.
 * On a gateway, the whole connection is forwarded. Any other caller gets 400 for a request to another member.
 */
export function ProxyTarget(): ClassDecorator & MethodDecorator {
  return applyDecorators(flag({ proxyTarget: true }), UseInterceptors(ProxyTargetInterceptor));
}

/** Sends the handler's result as plain Nest would, without the Core API's response envelope. */
export function RawResponse(): ClassDecorator & MethodDecorator {
  return flag({ rawResponse: true });
}

function flag(flags: AccessFlags): ClassDecorator & MethodDecorator {
  return (target: object, _key?: string | symbol, descriptor?: PropertyDescriptor) => {
    const value: unknown = descriptor?.value;
    addFlags(typeof value === 'function' ? value : target, flags);
  };
}
