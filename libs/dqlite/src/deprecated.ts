/** Internal names that released versions exported from the main entry point. They stay exported; add no new ones. */
export {
  /** @deprecated Internal to the Microcluster packages. */
  HEADER_BYTES,
  /** @deprecated Internal to the Microcluster packages. */
  MAX_NARROW_PARAMETERS,
  /** @deprecated Internal to the Microcluster packages. */
  PROTOCOL_VERSION,
  /** @deprecated Internal to the Microcluster packages. */
  WORD,
  /** @deprecated Internal to the Microcluster packages. */
  encodeHandshake,
  /** @deprecated Internal to the Microcluster packages. */
  encodeRequest,
  /** @deprecated Internal to the Microcluster packages. */
  parseFailure,
  /** @deprecated Internal to the Microcluster packages. */
  DEFAULT_MAX_BODY_BYTES,
  /** @deprecated Internal to the Microcluster packages. */
  FrameDecoder,
  /** @deprecated Internal to the Microcluster packages. */
  MalformedMessage,
  /** @deprecated Internal to the Microcluster packages. */
  type Request,
  /** @deprecated Internal to the Microcluster packages. */
  type Response,
  /** @deprecated Internal to the Microcluster packages. */
  type RowsPart,
  /** @deprecated Internal to the Microcluster packages. */
  type ServerEntry,
  /** @deprecated Internal to the Microcluster packages. */
  type TupleSchema,
} from './wire/index.js';
export {
  /** @deprecated Internal to the Microcluster packages. */
  checkDatabaseName,
  /** @deprecated Internal to the Microcluster packages. */
  LeaderConnector,
  /** @deprecated Internal to the Microcluster packages. */
  type LeaderConnectorOptions,
  /** @deprecated Internal to the Microcluster packages. */
  splitStatements,
  /** @deprecated Internal to the Microcluster packages. */
  type StatementText,
  /** @deprecated Internal to the Microcluster packages. */
  sqlTokens,
  /** @deprecated Internal to the Microcluster packages. */
  type SqlToken,
  /** @deprecated Internal to the Microcluster packages. */
  classify,
  /** @deprecated Internal to the Microcluster packages. */
  classifyAll,
  /** @deprecated Internal to the Microcluster packages. */
  type Statement,
  /** @deprecated Internal to the Microcluster packages. */
  type StatementKind,
  /** @deprecated Internal to the Microcluster packages. */
  type SchemaGeneration,
} from './client/index.js';
export {
  /** @deprecated Internal to the Microcluster packages. */
  DirectoryLock,
  /** @deprecated Internal to the Microcluster packages. */
  CORRUPTION_ADVICE as WAY_OUT_OF_DAMAGE,
  /** @deprecated Internal to the Microcluster packages. */
  sendUnixDatagram,
  /** @deprecated Internal to the Microcluster packages. */
  duplicateDescriptor,
  /** @deprecated Internal to the Microcluster packages. */
  inspectListener,
  /** @deprecated Internal to the Microcluster packages. */
  setCloseOnExec as keepFromChildren,
  /** @deprecated Internal to the Microcluster packages. */
  DqliteNode,
  /** @deprecated Internal to the Microcluster packages. */
  type DqliteNodeOptions,
  /** @deprecated Internal to the Microcluster packages. */
  type DqliteNodeState,
  /** @deprecated Internal to the Microcluster packages. */
  BOOTSTRAP_ID,
  /** @deprecated Internal to the Microcluster packages. */
  generateNodeId,
  /** @deprecated Internal to the Microcluster packages. */
  isRaftFile,
  /** @deprecated Internal to the Microcluster packages. */
  SqliteFile,
  /** @deprecated Internal to the Microcluster packages. */
  type SqliteFileOptions,
  /** @deprecated Internal to the Microcluster packages. */
  type SqliteFileResult,
} from './native/index.js';
export {
  /** @deprecated Internal to the Microcluster packages. */
  ClientHelloReader,
  /** @deprecated Internal to the Microcluster packages. */
  MAX_CLIENT_HELLO_BYTES,
  /** @deprecated Internal to the Microcluster packages. */
  type ClientHello,
} from './transport/client-hello.js';
export {
  /** @deprecated Internal to the Microcluster packages. */
  readClientHello,
  /** @deprecated Internal to the Microcluster packages. */
  type ReadClientHelloOptions,
} from './transport/read-client-hello.js';
export {
  /** @deprecated Internal to the Microcluster packages. */
  routeTo,
} from './transport/route.js';
export {
  /** @deprecated Internal to the Microcluster packages. */
  splice,
} from './transport/splice.js';
export {
  /** @deprecated Internal to the Microcluster packages. */
  DQLITE_ALPN,
  /** @deprecated Internal to the Microcluster packages. */
  UPGRADE_ACCEPTED,
  /** @deprecated Internal to the Microcluster packages. */
  UPGRADE_PATH,
  /** @deprecated Internal to the Microcluster packages. */
  UPGRADE_PROTOCOL,
  /** @deprecated Internal to the Microcluster packages. */
  UPGRADE_VERSION,
  /** @deprecated Internal to the Microcluster packages. */
  UPGRADE_VERSION_HEADER,
  /** @deprecated Internal to the Microcluster packages. */
  upgradeRequest,
} from './transport/upgrade.js';
export {
  /** @deprecated Internal to the Microcluster packages. */
  NodeDirectory,
} from './app/files/index.js';
export {
  /** @deprecated Internal to the Microcluster packages. */
  decideAdjust,
  /** @deprecated Internal to the Microcluster packages. */
  decideAssume,
  /** @deprecated Internal to the Microcluster packages. */
  decideRemoval,
  /** @deprecated Internal to the Microcluster packages. */
  decideSuccession,
  /** @deprecated Internal to the Microcluster packages. */
  decideTransfer,
  /** @deprecated Internal to the Microcluster packages. */
  type MemberState,
  /** @deprecated Internal to the Microcluster packages. */
  type RemovalStep,
  /** @deprecated Internal to the Microcluster packages. */
  type RoleStep,
  /** @deprecated Internal to the Microcluster packages. */
  type RoleTargets,
} from './app/roles/index.js';
export {
  /** @deprecated Internal to the Microcluster packages. */
  ForwardingConnection,
  /** @deprecated Internal to the Microcluster packages. */
  ForwardingEngine,
} from './engine/forwarding-engine.js';
export {
  /** @deprecated Internal to the Microcluster packages. */
  observeEngine,
  /** @deprecated Internal to the Microcluster packages. */
  type ObservedTransaction,
  /** @deprecated Internal to the Microcluster packages. */
  type TransactionObserver,
} from './engine/observe-engine.js';
