/** The root module that members run, either shared or created for each member. */
import type { DynamicModule, Type } from '@nestjs/common';
import type { MemberPlan } from './cluster-member.js';

/** A root module for all members, or a function that creates one for each member. */
export type MemberModule =
  | Type
  | DynamicModule
  | ((member: MemberPlan) => Type | DynamicModule | Promise<Type | DynamicModule>);

/** The module that a member imports. */
export async function resolveModule(
  module: MemberModule,
  plan: MemberPlan,
): Promise<Type | DynamicModule> {
  return isModuleFactory(module) ? module(plan) : module;
}

type ModuleFactory = Extract<MemberModule, (member: MemberPlan) => unknown>;

/** A class is also a function, but it must not be called. */
function isModuleFactory(module: MemberModule): module is ModuleFactory {
  return typeof module === 'function' && !/^class\b/.test(Function.prototype.toString.call(module));
}
