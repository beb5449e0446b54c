// The contract's interfaces that a plugin may import itself. What is not in every plugin's world must be named under
// `capabilities` in runner-plugin.toml, and be granted by the operator. A refusal is thrown; `text(error)` says what it was.

declare module 'runner:plugin/clock@0.1.5' {
  /** Milliseconds since 1970 (UTC). */
  export function nowMs(): number;
}

/** A role's `change` and the module `runner-plugin/change` have the same facts. */
declare module 'runner:plugin/change@0.1.5' {
  export interface Label { key: string; value: string }
  export interface Participant { id: string | null; name: string; labels: Label[] }
  export function operation(): string;
  export function run(): string;
  export function initiator(): string;
  export function labels(): Label[];
  export function joining(): Participant | null;
  export function leaving(): Participant | null;
  export function leavingIsLost(): boolean;
  export function votersAfter(): Participant[];
  export function memberLabels(id: string): Label[];
  export function overrideReason(): string | null;
  export type Identity = import('runner-plugin/change').Identity;
  export type Policy = import('runner-plugin/change').Policy;
  export type HistoryEntry = Omit<import('runner-plugin/change').HistoryEntry, 'labels'> & { labels: Label[] };
  export function author(): Identity | null;
  export function policies(): Policy[];
  export function history(): HistoryEntry[];
  /** Null compares as zero. `runner-plugin/change` has undefined in its place. */
  export interface Measurement { value: number; rate: number | null; quantile: number | null }
  export function memberMetric(id: string, name: string): Measurement;
  /** The answer is JSON. */
  export function fact(name: string): string;
}

/** These functions need no grant, but a runner with contract 0.1.3. */
declare module 'runner-plugin/change' {
  /** A user on a machine, as that machine has said. It proves nothing. */
  export interface Identity {
    user: string;
    /** Who has called `sudo`. */
    sudoUser: string | null;
    host: string;
  }
  export interface Policy {
    name: string;
    /** `sha256:` and 64 hexadecimal digits. */
    digest: string;
  }
  export interface HistoryEntry {
    /** That of a change, `recover`, `policy`, or `unrecorded` for another tool's change. New ones may appear in any release. */
    operation: string;
    /** When the change was made, or an unrecorded one was noticed, in milliseconds since 1970 (UTC). */
    atMs: number;
    /** The run's id. */
    run: string | null;
    /** The name of the member that the run was about. */
    member: string | null;
    /** Null for an unrecorded change. */
    author: Identity | null;
    /** `operator` or `watcher`; null for an unrecorded change. */
    initiator: string | null;
    /** The run's labels. */
    labels: import('runner-plugin').Labels;
    /** The policies of the run. For a change of policies: the new ones. */
    policies: Policy[];
    overrideReason: string | null;
    /** How the run ended; null if it is unfinished or unrecorded. */
    outcome: string | null;
    /** Whether a member has got or lost a vote. False for a standby, an undone join and a change of policies. */
    hasChangedVoters: boolean;
  }
  /** Who runs the command; null if that is not known. */
  export function author(): Identity | null;
  /** The policies of the run. For a change of policies: those that have come, or else those that have gone. */
  export function policies(): Policy[];
  /**
   * The newest 20 entries that have changed the voters and the newest 20 others, oldest first, without this run's own.
   * Throws if the history is not known: never treat that as an empty history.
   */
  export function history(): HistoryEntry[];
  export type Measurement = import('runner-plugin').Measurement;
  /**
   * The metric that the plugin's entry calls `name`, of the member with this id. Throws if it is not known: never treat that
   * as zero. Needs contract 0.1.4.
   */
  export function memberMetric(id: string, name: string): Measurement;
  /**
   * The fact that rules know as `change.NAME`, or null if it is absent. Throws if this runner has no such fact, or if the call
   * is about no change. Needs contract 0.1.5.
   */
  export function fact(name: string): unknown;
}

declare module 'runner:plugin/random@0.1.5' {
  /** At most 4096 random bytes, recorded with the run: not for keys. */
  export function bytes(len: number): Uint8Array;
}

declare module 'runner:plugin/http@0.1.5' {
  export interface Header { name: string; value: string }
  export interface Request { method: string; url: string; headers: Header[]; body: Uint8Array; timeoutMs: number | null }
  export interface Response { status: number; headers: Header[]; body: Uint8Array }
  /** Sends one request and reads its whole answer. Any status is an answer. */
  export function send(request: Request): Response;
}

/** The capability `http`, with text and JSON. A request returns once its whole answer is there. */
declare module 'runner-plugin/http' {
  export interface Options {
    headers?: Record<string, string>;
    /** Sent as JSON, with its content type. */
    json?: unknown;
    body?: string | Uint8Array;
    /** Default: what is left of the call's time. */
    timeoutMs?: number;
  }
  export interface Response {
    status: number;
    /** Whether the status is from 200 to 299. */
    ok: boolean;
    /** By name in lower case. The values of a repeated header are joined by commas. */
    headers: Record<string, string | undefined>;
    body: Uint8Array;
    text(): string;
    /** Throws unless the answer is `ok` and JSON. For the JSON of another status, use `JSON.parse(response.text())`. */
    json<T = any>(): T;
  }
  export function get(url: string | { href: string }, options?: Options): Response;
  export function post(url: string | { href: string }, options?: Options): Response;
  export function request(method: string, url: string | { href: string }, options?: Options): Response;
}

/** For unit tests, which `npm test` runs in Node.js. Each fake holds until the test file calls it again. */
declare module 'runner-plugin/testing' {
  import type { Cluster, Labels, Measurement, Member, Newcomer, Samples } from 'runner-plugin';
  import type { HistoryEntry, Identity, Policy } from 'runner-plugin/change';

  /** The values that the methods are to return. */
  export type Facts<T> = { [K in Exclude<keyof T, 'label'>]?: T[K] extends () => infer Value ? Value : never };
  /** The names of headers are in lower case. */
  export interface SentRequest { method: string; url: string; headers: Record<string, string>; body: string; timeoutMs: number | null }
  export interface Reply {
    /** Default: 200. */
    status?: number;
    headers?: Record<string, string>;
    json?: unknown;
    body?: string | Uint8Array;
    /** Makes the request throw, for example with the kind `timeout`. */
    refused?: { kind: string; message: string };
  }
  /** Answers every request with this function. Returns a list that gets the requests. */
  export function fakeHttp(answer: (request: SentRequest) => Reply): SentRequest[];
  export function fakeSecrets(granted: Record<string, string>): void;
  /** Without this call there is no author. The default user is `root`, and the default host is `scenario`. */
  export function fakeAuthor(author: Partial<Identity> | null): void;
  /** Without this call there are no policies. */
  export function fakePolicies(policies: Policy[]): void;
  /** The defaults are those of a scenario: a join by `root` that has changed the voters. The default time is now. */
  export type FakeHistoryEntry = Partial<Omit<HistoryEntry, 'author'>> & { author?: Partial<Identity> | null };
  /** Sets the entries, oldest first, or the error that `history()` throws. Without this call the history is empty. */
  export function fakeHistory(history: FakeHistoryEntry[] | Error): void;
  /** Sets a metric of the member with this id, or the error that reading it throws. Without this call, reading it throws. */
  export function fakeMetric(id: string, name: string, measurement: Measurement | Error): void;
  /** Sets what `fact(name)` returns. Without this call, reading the fact throws. */
  export function fakeFact(name: string, value: unknown): void;
  /** Returns a list that gets the lines of `log`, such as `info: hello`. */
  export function fakeLog(): string[];
  /** By default, three healthy voters named `cp-1` to `cp-3`. */
  export function fakeCluster(facts?: Omit<Facts<Cluster>, 'members'> & { members?: Facts<Member>[]; labels?: Labels }): Cluster;
  export function fakeMember(facts?: Facts<Member>): Member;
  export function fakeNewcomer(facts?: Facts<Newcomer> & { labels?: Labels }): Newcomer;
  /** One sample for each lag, oldest first. They are 100 ms apart by default. */
  export function fakeSamples(lags: number[], everyMs?: number): Samples;
}

declare module 'runner:plugin/secrets@0.1.5' {
  export interface Secret { reveal(): string }
  export function get(name: string): Secret;
}

declare module 'runner:plugin/etcd@0.1.5' {
  export interface Entry { key: string; value: Uint8Array; modRevision: number }
  export interface MemberStatus {
    version: string; dbSize: number; dbSizeInUse: number; raftIndex: number; raftAppliedIndex: number; raftTerm: number;
    leader: string | null; learner: boolean; problems: string[]; roundTripUs: number;
  }
  export function get(key: string): Entry | null;
  export function listKeys(prefix: string, limit: number): Entry[];
  export function status(member: string): MemberStatus;
}

declare module 'runner:plugin/kubernetes@0.1.5' {
  /** The object as JSON; null where there is none. */
  export function get(apiVersion: string, kind: string, namespace: string | null, name: string): string | null;
  export function listObjects(apiVersion: string, kind: string, namespace: string | null, selector: string | null): string[];
}

declare module 'runner:plugin/probes@0.1.5' {
  export interface Latency { count: number; minUs: number; medianUs: number; p90Us: number; p99Us: number; maxUs: number }
  export interface Space { total: number; available: number }
  export interface ClockOffset { earliestMs: number; latestMs: number }
  export interface Certificate { subject: string; issuer: string; notBeforeMs: number; notAfterMs: number; names: string[]; authority: boolean }
  export function fsync(directory: string, writes: number): Latency;
  export function diskSpace(path: string): Space;
  export function memory(): Space;
  export function connect(url: string, times: number): Latency;
  export function pathMtu(url: string): number;
  export function clockOffsetOf(url: string): ClockOffset;
  export function certificates(path: string): Certificate[];
  export function certificatesOf(url: string): Certificate[];
}

// Sources that were written for an earlier contract get the same interfaces.
declare module 'runner:plugin/clock@0.1.1' { export * from 'runner:plugin/clock@0.1.5'; }
declare module 'runner:plugin/random@0.1.1' { export * from 'runner:plugin/random@0.1.5'; }
declare module 'runner:plugin/http@0.1.1' { export * from 'runner:plugin/http@0.1.5'; }
declare module 'runner:plugin/secrets@0.1.1' { export * from 'runner:plugin/secrets@0.1.5'; }
declare module 'runner:plugin/etcd@0.1.1' { export * from 'runner:plugin/etcd@0.1.5'; }
declare module 'runner:plugin/kubernetes@0.1.1' { export * from 'runner:plugin/kubernetes@0.1.5'; }
declare module 'runner:plugin/probes@0.1.1' { export * from 'runner:plugin/probes@0.1.5'; }
declare module 'runner:plugin/change@0.1.2' { export * from 'runner:plugin/change@0.1.5'; }
declare module 'runner:plugin/clock@0.1.2' { export * from 'runner:plugin/clock@0.1.5'; }
declare module 'runner:plugin/random@0.1.2' { export * from 'runner:plugin/random@0.1.5'; }
declare module 'runner:plugin/http@0.1.2' { export * from 'runner:plugin/http@0.1.5'; }
declare module 'runner:plugin/secrets@0.1.2' { export * from 'runner:plugin/secrets@0.1.5'; }
declare module 'runner:plugin/etcd@0.1.2' { export * from 'runner:plugin/etcd@0.1.5'; }
declare module 'runner:plugin/kubernetes@0.1.2' { export * from 'runner:plugin/kubernetes@0.1.5'; }
declare module 'runner:plugin/probes@0.1.2' { export * from 'runner:plugin/probes@0.1.5'; }
declare module 'runner:plugin/change@0.1.3' { export * from 'runner:plugin/change@0.1.5'; }
declare module 'runner:plugin/clock@0.1.3' { export * from 'runner:plugin/clock@0.1.5'; }
declare module 'runner:plugin/random@0.1.3' { export * from 'runner:plugin/random@0.1.5'; }
declare module 'runner:plugin/http@0.1.3' { export * from 'runner:plugin/http@0.1.5'; }
declare module 'runner:plugin/secrets@0.1.3' { export * from 'runner:plugin/secrets@0.1.5'; }
declare module 'runner:plugin/etcd@0.1.3' { export * from 'runner:plugin/etcd@0.1.5'; }
declare module 'runner:plugin/kubernetes@0.1.3' { export * from 'runner:plugin/kubernetes@0.1.5'; }
declare module 'runner:plugin/probes@0.1.3' { export * from 'runner:plugin/probes@0.1.5'; }
declare module 'runner:plugin/change@0.1.4' { export * from 'runner:plugin/change@0.1.5'; }
declare module 'runner:plugin/clock@0.1.4' { export * from 'runner:plugin/clock@0.1.5'; }
declare module 'runner:plugin/random@0.1.4' { export * from 'runner:plugin/random@0.1.5'; }
declare module 'runner:plugin/http@0.1.4' { export * from 'runner:plugin/http@0.1.5'; }
declare module 'runner:plugin/secrets@0.1.4' { export * from 'runner:plugin/secrets@0.1.5'; }
declare module 'runner:plugin/etcd@0.1.4' { export * from 'runner:plugin/etcd@0.1.5'; }
declare module 'runner:plugin/kubernetes@0.1.4' { export * from 'runner:plugin/kubernetes@0.1.5'; }
declare module 'runner:plugin/probes@0.1.4' { export * from 'runner:plugin/probes@0.1.5'; }
