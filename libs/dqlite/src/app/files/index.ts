/** The files in a node's directory: its identity, its known members, and Raft's files. */
export { NODE_FILE_MODE, NodeDirectory } from './node-directory.js';
export { formatNode, formatNodes, parseNode, parseNodes } from './node-records.js';
export type { StartPlan } from './start-plan.js';
