import {
  Body,
  ClassSerializerInterceptor,
  Controller,
  Get,
  Patch,
  Post,
  UseInterceptors,
} from '@nestjs/common';
import { Args, Field, InputType, PickType, Query, Resolver } from '@nestjs/graphql';
import { OmitType, PartialType } from '@nestjs/mapped-types';
import { compare, hash } from 'bcrypt';
import { Exclude } from 'class-transformer';
import { IsIn } from 'class-validator';

@InputType()
class NewUser {
  @Field()
  @IsIn(['viewer', 'editor'])
  role: string;
}

class UserChange extends PartialType(NewUser) {}

@InputType()
class UserFilter extends PickType(NewUser, ['role']) {}

class User {
  name: string;
  email: string;
  @Exclude() passwordHash: string;
}

class PublicUser extends OmitType(User, ['email']) {}

@Controller('user')
export class UsersController {
  @Post()
  create(@Body() user: NewUser) {
    return user;
  }

  @Patch()
  change(@Body() change: UserChange) {
    return change;
  }

  @Get()
  @UseInterceptors(ClassSerializerInterceptor)
  read() {
    return Object.assign(new PublicUser(), { name: 'ada', passwordHash: 'secret' });
  }

  @Post('login')
  async logIn(@Body('password') password: string) {
    return compare(password, await hash('right', 4));
  }
}

@Resolver()
export class UsersResolver {
  @Query(() => String)
  role(@Args('filter') { role }: UserFilter) {
    return role;
  }
}
