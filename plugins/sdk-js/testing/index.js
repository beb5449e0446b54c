// Fakes and made-up facts for a plugin's unit tests, which run.js runs. contract.d.ts has their types.
export { fakeAuthor, fakeFact, fakeHistory, fakeMetric, fakePolicies } from './change.js';
export { fakeCluster, fakeMember, fakeNewcomer, fakeSamples } from './facts.js';
export { fakeHttp } from './http.js';
export { fakeLog } from './logging.js';
export { fakeSecrets } from './secrets.js';
