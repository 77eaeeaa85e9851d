/** An extension of the Core API that responds before and after the daemon becomes a member. */
import { Controller, Get } from '@nestjs/common';
import { ClusterState, CoreApi, PreInit, ServeUnix } from '@microcluster/nest';

@CoreApi()
@PreInit()
@ServeUnix()
@Controller('1.0/member')
export class MemberController {
  constructor(private readonly cluster: ClusterState) {}

  @Get()
  describe(): { databaseOpen: boolean } {
    return { databaseOpen: this.cluster.databaseStatus.open };
  }
}
