// The module `runner-plugin/change`: the author, the policies, the history, the metrics and the facts by name.
// contract.d.ts describes it.
import * as host from 'runner:plugin/change@0.1.5';
import { convertLabels } from './labels.js';
import { convertMeasurement } from './measurement.js';

/** @param {host.Identity | null} identity */
const convertIdentity = (identity) => (identity ? { ...identity, sudoUser: identity.sudoUser ?? null } : null);

/**
 * @param {host.HistoryEntry} entry
 * @returns {import('runner-plugin/change').HistoryEntry}
 */
const convertHistoryEntry = (entry) => ({
  operation: entry.operation,
  // A 64-bit number arrives as a bigint with newer runtimes.
  atMs: Number(entry.atMs),
  run: entry.run ?? null,
  member: entry.member ?? null,
  author: convertIdentity(entry.author),
  initiator: entry.initiator ?? null,
  labels: convertLabels(entry.labels),
  policies: entry.policies,
  overrideReason: entry.overrideReason ?? null,
  outcome: entry.outcome ?? null,
  hasChangedVoters: entry.hasChangedVoters,
});

/** @returns {import('runner-plugin/change').Identity | null} */
export const author = () => convertIdentity(host.author());

/** @returns {import('runner-plugin/change').Policy[]} */
export const policies = () => host.policies();

/** @returns {import('runner-plugin/change').HistoryEntry[]} */
export const history = () => host.history().map(convertHistoryEntry);

/**
 * @param {string} id
 * @param {string} name
 */
export const memberMetric = (id, name) => convertMeasurement(host.memberMetric(id, name));

/**
 * @param {string} name
 * @returns {unknown}
 */
export const fact = (name) => JSON.parse(host.fact(name));
