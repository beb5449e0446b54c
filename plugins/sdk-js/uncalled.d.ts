// Every function has a `length` and a `name`, so TypeScript accepts `cluster.members.length >= 3` and
// `cluster.leader.name === 'cp-1'`, which are never true. These declarations make both an error.
//
// They are in a file of their own because a plain function then no longer passes for a `Method`, which made-up facts need.
import './index.js';

interface CallTheMethodFirst {
  readonly callTheMethodFirst: never;
}

declare module './index.js' {
  interface Method<T> {
    (): T;
    readonly length: CallTheMethodFirst;
    readonly name: CallTheMethodFirst;
  }
}
