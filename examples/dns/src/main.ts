import { runDaemon } from '@microcluster/nest';
import { AppModule } from './app.module.js';
import { configure } from './configure.js';

await runDaemon(AppModule, { flags: { name: 'dns' }, configure });
