/** Follows the tutorial with the packages of a clone. `registry.e2e-spec.ts` follows it with published ones. */
import { GeneratedProject } from './generated-project.js';
import { followTutorial } from './tutorial.js';

followTutorial(() => GeneratedProject.installed());
