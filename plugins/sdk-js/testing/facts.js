// Made-up facts for unit tests. A test gives values, and the plugin gets methods, as in a component.

/** @typedef {Record<string, any>} Values */

// These are the defaults of a scenario.
const NOW_MS = 1_800_000_000_000;
const RAFT_INDEX = 1_000_000;
const TERM = 2;
const VERSION = '3.5.16';
const FIRST_ID = 0x8e9e05c52164694dn;

/**
 * Returns the usual values with the given ones in their place. A misspelt fact is an error, because the test would pass without it.
 * @param {Values} usual
 * @param {Values} given
 * @returns {Values}
 */
export function fillIn(usual, given) {
  const unknown = Object.keys(given).find((key) => !(key in usual));
  if (unknown) throw new TypeError(`unknown fact \`${unknown}\`, expected one of ${Object.keys(usual).join(', ')}`);
  return { ...usual, ...given };
}

/**
 * Returns an object with a method for each value.
 * @param {Values} usual
 * @param {Values} given
 * @returns {Values}
 */
function createFacts(usual, given) {
  return Object.fromEntries(Object.entries(fillIn(usual, given)).map(([key, value]) => [key, () => value]));
}

/** @param {Values} labels */
const lookUp = (labels) => (/** @type {string} */ key) => (Object.hasOwn(labels, key) ? labels[key] : null);

/** @param {string} name */
const listUrls = (name) => ({ peerUrls: [`https://${name}:2380`], clientUrls: [`https://${name}:2379`] });

/**
 * @param {Values} given
 * @returns {Values}
 */
export function fakeMember(given = {}) {
  const { name = 'cp-1', reachable = true, labels = {} } = given;
  const status = {
    version: VERSION,
    dbSize: 20 << 20,
    dbSizeInUse: 16 << 20,
    raftIndex: RAFT_INDEX,
    raftAppliedIndex: RAFT_INDEX,
    raftTerm: TERM,
    roundTripUs: 300,
  };
  const known = Object.fromEntries(Object.entries(status).map(([key, value]) => [key, reachable ? value : null]));
  const usual = { id: FIRST_ID.toString(16), name, role: 'voter', started: name !== '', leader: false, reachable };
  return { ...createFacts({ ...usual, ...listUrls(name), ...known, problems: [], labels }, given), label: lookUp(labels) };
}

/** @param {Values} given */
export function fakeCluster({ members: listed = [{}, {}, {}], labels = {}, ...given } = {}) {
  /** @type {Values[]} */
  const all = listed;
  const isHealthyVoter = (/** @type {Values} */ { role = 'voter', reachable = true }) => role === 'voter' && reachable;
  const leading = all.find((member) => member.leader) ?? all.find((member) => isHealthyVoter(member) && member.leader !== false);
  const members = all.map((member, n) =>
    fakeMember({ id: (FIRST_ID + BigInt(n)).toString(16), name: `cp-${n + 1}`, leader: member === leading, ...member }),
  );
  const quorum = Math.floor(members.filter((member) => member.role() === 'voter').length / 2) + 1;
  const usual = {
    id: 'cdf818194e3a8c32',
    members,
    leader: members.find((member) => member.leader()) ?? null,
    quorum,
    faultTolerance: Math.max(0, all.filter(isHealthyVoter).length - quorum),
    observedAtMs: NOW_MS,
  };
  return { ...createFacts(usual, given), label: lookUp(labels) };
}

/** @param {Values} given */
export function fakeNewcomer({ name = 'newcomer', labels = {}, ...given } = {}) {
  return { ...createFacts({ name, ...listUrls(name), version: VERSION }, given), label: lookUp(labels) };
}

/** @param {number[]} lags */
export function fakeSamples(lags, everyMs = 100) {
  const samples = lags.map((lag, n) => {
    const leaderIndex = RAFT_INDEX + 10 * n;
    const atMs = NOW_MS - (lags.length - 1 - n) * everyMs;
    const appliedIndex = Math.max(0, leaderIndex - lag);
    return createFacts({ atMs, leaderIndex, appliedIndex, lag, leader: FIRST_ID.toString(16), term: TERM, reachable: true }, {});
  });
  return {
    length: samples.length,
    at: (/** @type {number} */ i) => samples.at(i),
    last: (/** @type {number} */ n) => samples.slice(Math.max(0, samples.length - n)),
    [Symbol.iterator]: () => samples.values(),
  };
}
