/** Members that run in separate processes. */
export {
  isModuleFile,
  type ConfigureApplication,
  type MemberOverride,
  type ModuleFile,
} from './module-file.js';
export type { ProcessDaemonArgs } from './member-launch.js';
export { ProcessMember } from './process-member.js';
