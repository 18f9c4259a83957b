// The parts of Node.js that the tests use. Its complete types would be a large dependency.
declare module "node:assert/strict";
declare module "node:process";
declare module "node:timers/promises";
declare module "node:test" {
  export const mock: any;
  export function test(name: string, body: () => unknown): void;
  export function beforeEach(body: () => unknown): void;
  export function afterEach(body: () => unknown): void;
}
