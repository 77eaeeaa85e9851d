/** The lint rules of this repository; .oxlintrc.json says where they apply. */
import { layers } from './layers.mjs';

const GLOBALS = new Set([
  'setTimeout',
  'clearTimeout',
  'setInterval',
  'clearInterval',
  'setImmediate',
  'clearImmediate',
  'performance',
]);
const MODULES = /^(node:)?timers(\/promises)?$/;

/** Rejects the timers and clocks that an application's test can replace with fakes. */
const realTimers = {
  create(context) {
    const report = (node, name) =>
      context.report({
        node,
        message: `Fake timers would stop this code. Import ${name} from libs/dqlite/src/timers.ts (@microcluster/dqlite/internal/timers, or @microcluster/nest/timers).`,
      });
    return {
      Program(program) {
        const scope = context.sourceCode.scopeManager.globalScope;
        const references = [
          ...scope.through,
          ...scope.variables.flatMap((variable) => variable.references),
        ];
        for (const { identifier } of references) {
          if (GLOBALS.has(identifier.name)) report(identifier, identifier.name);
        }
        for (const node of program.body) {
          if (node.type === 'ImportDeclaration' && MODULES.test(node.source.value)) {
            report(node, 'the timer, or sleep,');
          }
        }
      },
      'NewExpression[callee.name="Date"][arguments.length=0]': (node) =>
        report(node, 'currentDate'),
      'MemberExpression[object.name="Date"][property.name="now"]': (node) =>
        report(node, 'currentDate'),
    };
  },
};

/** Rejects listeners on abort signals. Code rarely knows how many other waits share the signal that it was given. */
const abortHandlers = {
  create: (context) => ({
    'CallExpression[callee.property.name="addEventListener"][arguments.0.value="abort"]': (node) =>
      context.report({
        node,
        message:
          'Each listener makes the next one slower. Use addAbortHandler() from libs/dqlite/src/abort-handlers.ts (@microcluster/dqlite/internal/abort-handlers, or @microcluster/nest/timers).',
      }),
  }),
};

/**
 * Rejects imports of values from TypeORM's internal modules. Type imports are allowed. `no-restricted-imports` cannot do
 * this, because each package's own rule would replace the pattern.
 */
const noTypeormInternals = {
  create(context) {
    const check = (node) => {
      const isTypeOnly = node.importKind === 'type' || node.exportKind === 'type';
      if (isTypeOnly || !String(node.source?.value).startsWith('typeorm/')) return;
      context.report({
        node,
        message: `Import from 'typeorm', or move this use of a private API to libs/dqlite/src/typeorm/compat.`,
      });
    };
    return {
      ImportDeclaration: check,
      ImportExpression: check,
      ExportAllDeclaration: check,
      ExportNamedDeclaration: check,
    };
  },
};

const HOST_MEMORY = new Set(['freemem', 'totalmem', 'availableMemory', 'constrainedMemory']);

/** Rejects Node's functions for the machine's memory, which ignore a container's limit or count its page cache. */
const containerMemory = {
  create(context) {
    const check = (node, { name }) => {
      if (!HOST_MEMORY.has(name)) return;
      context.report({
        node,
        message: `${name}() is wrong in a container. Use processMemory() from libs/microcluster/src/database/engine/process-memory.ts.`,
      });
    };
    return {
      ImportSpecifier: (node) => check(node, node.imported),
      MemberExpression: (node) => check(node, node.property),
      'ObjectPattern > Property': (node) => check(node, node.key),
    };
  },
};

const MANUAL_PAGE = /\b[a-z][a-z-]*\.md\b|\bthe guide\b/;

/** Rejects a string that cites a page of the manual. Comments may cite one. */
const noManualPages = {
  create(context) {
    const check = (node, text) => {
      if (!MANUAL_PAGE.test(text)) return;
      context.report({ node, message: `A user's machine has no manual. State the step itself.` });
    };
    return {
      Literal: (node) => check(node, node.raw),
      JSXText: (node) => check(node, node.value),
      TemplateElement: (node) => check(node, node.value.raw),
    };
  },
};

export default {
  meta: { name: 'microcluster' },
  rules: {
    layers,
    'abort-handlers': abortHandlers,
    'container-memory': containerMemory,
    'real-timers': realTimers,
    'no-manual-pages': noManualPages,
    'no-typeorm-internals': noTypeormInternals,
  },
};
