// Unit tests for a new project with every role. The test that runs them copies this file into its folder `test`.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as change from 'runner:plugin/change@0.1.3';
import { nowMs } from 'runner:plugin/clock@0.1.2';
import * as secrets from 'runner:plugin/secrets@0.1.1';
import { text } from 'runner-plugin';
import { author, fact, history, memberMetric, policies } from 'runner-plugin/change';
import * as http from 'runner-plugin/http';
import {
  fakeAuthor, fakeCluster, fakeFact, fakeHistory, fakeHttp, fakeLog, fakeMember, fakeMetric, fakePolicies, fakeSamples,
  fakeSecrets,
} from 'runner-plugin/testing';
import { healthCheck } from '../src/health-check.js';
import { notifier } from '../src/notifier.js';
import { promotion } from '../src/promotion.js';

test('a cluster follows from its members', () => {
  const settings = { minFaultTolerance: 1 };
  assert.deepEqual(healthCheck({ cluster: fakeCluster(), settings }), []);
  const cluster = fakeCluster({ members: [{ reachable: false }, { labels: { zone: 'b' } }, {}, { role: 'learner' }] });
  assert.deepEqual(healthCheck({ cluster, settings }).map(({ code }) => code), ['voter-silent', 'fault-tolerance']);
  assert.deepEqual([cluster.quorum(), cluster.leader().label('zone'), cluster.members()[0].version()], [2, 'b', null]);
  assert.throws(() => fakeMember({ reachble: false }), /unknown fact `reachble`/);
});

test('samples follow from their lags', () => {
  const judge = (lags) => promotion({ window: fakeSamples(lags), settings: { maxLag: 100, samples: 2 } }).tag;
  assert.deepEqual([judge([900, 0, 0]), judge([0, 0, 900]), judge([])], ['approve', 'wait', 'wait']);
});

test('the log is kept, and the clock is that of the test', () => {
  const lines = fakeLog();
  notifier({ events: [{ kind: 'run-started', atMs: 0, details: {} }], settings: { prefix: 'p' } });
  assert.match(lines.join(), /^info: p: run-started/);
  assert.ok(Math.abs(nowMs() - Date.now()) < 60_000);
});

test('requests and secrets are answered only by the test', () => {
  assert.throws(() => http.get('https://a.example'), (error) => text(error).startsWith('denied: '));
  assert.throws(() => secrets.get('token'), (error) => error.payload.kind === 'denied');

  fakeSecrets({ token: 'T0k3n' });
  const requests = fakeHttp(() => ({ status: 503, headers: { 'Retry-After': '2' }, body: 'busy' }));
  const answer = http.post('https://a.example', { json: [1], headers: { Authorization: secrets.get('token').reveal() } });
  assert.deepEqual([answer.ok, answer.headers['retry-after'], answer.text()], [false, '2', 'busy']);
  const headers = { authorization: 'T0k3n', 'content-type': 'application/json' };
  assert.deepEqual(requests, [{ method: 'POST', url: 'https://a.example', headers, body: '[1]', timeoutMs: null }]);
});

test('the author, the policies and the history are those of the test', () => {
  assert.deepEqual([author(), policies(), history(), change.history()], [null, [], [], []]);
  assert.throws(() => fact('labels'), /no fact `labels`/);
  fakeFact('labels', { ticket: 'CHG-7' });
  assert.deepEqual(fact('labels'), { ticket: 'CHG-7' });

  const prod = { name: 'prod', digest: `sha256:${'0'.repeat(64)}` };
  fakeAuthor({ sudoUser: 'ada' });
  fakePolicies([prod]);
  assert.deepEqual([author(), policies()], [{ user: 'root', sudoUser: 'ada', host: 'scenario' }, [prod]]);

  fakeHistory([{ operation: 'remove', atMs: 7, author: { user: 'bob' }, labels: { ticket: 'CHG-6' } }, { operation: 'policy' }]);
  const [removal, policy] = history();
  assert.deepEqual([removal.atMs, removal.author.user, removal.labels.ticket, removal.hasChangedVoters], [7, 'bob', 'CHG-6', true]);
  assert.deepEqual([policy.author.user, policy.hasChangedVoters], ['root', false]);
  assert.throws(() => fakeHistory([{ membr: 'cp-1' }]), /unknown fact `membr`/);

  fakeHistory(new Error('no leader'));
  assert.throws(history, /no leader/);
});

test('the metrics are those of the test', () => {
  const [first, second, third] = fakeCluster().members();
  assert.throws(() => memberMetric(first.id(), 'fsync'), /no metric `fsync`/);

  fakeMetric(first.id(), 'fsync', { value: 120, rate: 0, quantile: 0.004 });
  fakeMetric(second.id(), 'fsync', { value: 3 });
  fakeMetric(third.id(), 'fsync', new Error('unreachable'));
  assert.deepEqual(memberMetric(first.id(), 'fsync'), { value: 120, rate: 0, quantile: 0.004 });
  assert.deepEqual(memberMetric(second.id(), 'fsync'), { value: 3, rate: undefined, quantile: undefined });
  assert.equal(memberMetric(second.id(), 'fsync').quantile < 0.016, false);
  assert.throws(() => memberMetric(third.id(), 'fsync'), /unreachable/);

  assert.throws(() => fakeMetric(first.id(), 'fsync', { value: 1, quantil: 2 }), /unknown fact `quantil`/);
  assert.throws(() => fakeMetric(first.id(), 'fsync', { rate: 1 }), /needs a number/);
});
