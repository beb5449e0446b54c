// The types of the SDK: what an author's function is given and what it returns. The contract itself is wit/plugin.wit.

/** A fact is a method without arguments. uncalled.d.ts makes it an error to forget the call. */
export interface Method<T> {
  (): T;
}

/** One member of the etcd cluster. */
export interface Member {
  /** etcd's member id in lower-case hex. */
  id: Method<string>;
  name: Method<string>;
  /** `voter` or `learner`; treat any other text as neither. */
  role: Method<string>;
  started: Method<boolean>;
  leader: Method<boolean>;
  /** Whether it answered its status request in this observation. */
  reachable: Method<boolean>;
  peerUrls: Method<string[]>;
  clientUrls: Method<string[]>;
  version: Method<string | null>;
  /** Bytes. */
  dbSize: Method<number | null>;
  dbSizeInUse: Method<number | null>;
  raftIndex: Method<number | null>;
  raftAppliedIndex: Method<number | null>;
  raftTerm: Method<number | null>;
  roundTripUs: Method<number | null>;
  /** Errors that it reports about itself, and alarms raised for it. */
  problems: Method<string[]>;
  /** A label of its Node. */
  label(key: string): string | null;
  /** All labels of its Node. */
  labels: Method<Labels>;
}

/** One of a member's metrics. runner reads it once a second, if the plugin's entry in the policy names it under `metrics`. */
export interface Measurement {
  /** The latest value. For a histogram, the number of its observations. */
  value: number;
  /** How much `value` has grown per second in the window. Undefined until the readings span the window. */
  rate?: number | undefined;
  /**
   * The entry's quantile of a histogram's observations in the window. Undefined until the readings span the window, and while
   * the window has fewer than 10 observations.
   */
  quantile?: number | undefined;
}

/** The cluster that is being joined. */
export interface Cluster {
  id: Method<string>;
  members: Method<Member[]>;
  leader: Method<Member | null>;
  quorum: Method<number>;
  /** How many more voters may be lost before the cluster stops. */
  faultTolerance: Method<number>;
  observedAtMs: Method<number>;
  /** A label of the run, from `--label`. */
  label(key: string): string | null;
}

/** The member that wants to join, as it is planned. */
export interface Newcomer {
  name: Method<string>;
  peerUrls: Method<string[]>;
  clientUrls: Method<string[]>;
  version: Method<string | null>;
  /** A label of the run, or else of its Node. */
  label(key: string): string | null;
}

/** The labels of a Node or of a run. */
export type Labels = Record<string, string | undefined>;

/** A member that is in the cluster before or after the change. */
export interface Participant {
  /** Null before it has been added. */
  id: string | null;
  name: string;
  /** The labels of its Node. Those of the member that joins include the run's labels. */
  labels: Labels;
}

/** The change of the members that the call is about. */
export interface Change {
  /** `join`, `replace`, `promote` or `remove`. New ones may appear in any release. */
  operation: string;
  /** The run's id. */
  run: string;
  /** Who began the run: `operator` or `watcher`. */
  initiator: string;
  /** The run's labels, from `--label`. */
  labels: Labels;
  /** The member that joins or is promoted; null in a removal. */
  joining: Participant | null;
  /** The member that is removed or replaced. */
  leaving: Participant | null;
  /** Whether that member leaves because it is down. */
  leavingIsLost: boolean;
  /** The voters as they will be if the run succeeds. */
  votersAfter: Participant[];
  /** Why the operator overrides the policy; null if it is obeyed. */
  overrideReason: string | null;
}

/** What every role is given. It is optional so that a test of a role's function may leave it out. */
interface About {
  /** Null if the call is about no change, like the news of a lost voter. */
  change?: Change | null;
}

/** One sample of the candidate's progress. */
export interface Sample {
  atMs: Method<number>;
  leaderIndex: Method<number>;
  appliedIndex: Method<number>;
  /** Entries behind the leader. */
  lag: Method<number>;
  /** The leader's member id; null where there was none. */
  leader: Method<string | null>;
  term: Method<number>;
  /** Whether the candidate answered its own status request. */
  reachable: Method<boolean>;
}

/** The window of samples, oldest first. */
export interface Samples extends Iterable<Sample> {
  readonly length: number;
  /** Sample `i`; negative counts from the newest. */
  at(i: number): Sample | undefined;
  /** The newest `n`, oldest first. */
  last(n: number): Sample[];
}

/** Something that happened. New kinds may appear in any release: ignore unknown ones. */
export interface Event {
  kind: string;
  atMs: number;
  details: Record<string, unknown>;
}

export type Verdict = { tag: 'approve' } | { tag: 'wait'; val: { reason: string; retryAfterMs: number | null } } | { tag: 'reject'; val: string };

export type Severity = 'info' | 'warning' | 'error';

export interface Finding {
  severity: Severity;
  code: string;
  message: string;
  remedy?: string | null;
  member?: string | null;
}

/** One thing that is wrong with the settings. */
export interface Problem {
  path?: string;
  message: string;
}

/** One setting: its default says its type. */
export interface Rule<T = unknown> {
  default: T;
  min?: number;
  max?: number;
  /** Numbers need not be whole. */
  fractions?: boolean;
  oneOf?: readonly T[];
}

export type Table = Record<string, Rule>;

type Widen<T> = T extends number ? number : T extends string ? string : T extends boolean ? boolean : T;

/** The settings that a table describes, read and complete. */
export type Values<T extends Table> = { [K in keyof T]: Widen<T[K]['default']> };

/** A role's function, which may be `async`. */
type Role<Asked, Answer> = ((asked: Asked) => Answer) | ((asked: Asked) => Promise<Answer>);

/** Role: has the learner caught up enough to become a voter? */
export type Promotion<T extends Table = {}> = Role<About & { cluster: Cluster; candidate: Member; window: Samples; settings: Values<T> }, Verdict>;

/** Role: is the cluster healthy enough for this node to join? */
export type HealthCheck<T extends Table = {}> = Role<About & { cluster: Cluster; newcomer: Newcomer; settings: Values<T> }, Finding[]>;

/** Role: who is told what happened? */
export type Notifier<T extends Table = {}> = (asked: About & { events: Event[]; settings: Values<T> }) => void;

/** The candidate may become a voter. */
export function approve(): Verdict;

/** Not yet; asked again after `retryAfterMs` milliseconds, or with the next sample. */
export function wait(reason: string, retryAfterMs?: number): Verdict;

/** Give up: the join is undone. */
export function reject(reason: string): Verdict;

/** Something worth saying about the cluster; one of severity `error` refuses the join. */
export function finding(severity: Severity, code: string, message: string, more?: { remedy?: string; member?: string }): Finding;

/** Messages for whoever reads the run. */
export const log: Record<'debug' | 'info' | 'warn' | 'error', (...words: unknown[]) => void>;

/** Any value as text, errors with their causes. */
export function text(value: unknown): string;
