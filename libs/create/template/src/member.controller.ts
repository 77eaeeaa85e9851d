import { ClusterState, CoreApi, PreInit, ServeUnix } from '@microcluster/nest';
import { Controller, Get } from '@nestjs/common';

/** Extends the Core API, which operators and other members use. The public server does not serve it. */
@CoreApi() // at the member's address, over mutual TLS
@PreInit() // also before the cluster has formed
@ServeUnix() // also on the control socket
@Controller('1.0/member')
export class MemberController {
  constructor(private readonly cluster: ClusterState) {}

  @Get()
  describe(): { version: string; databaseOpen: boolean } {
    return { version: this.cluster.version, databaseOpen: this.cluster.databaseStatus.open };
  }
}
