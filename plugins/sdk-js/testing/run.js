// Runs a project's unit tests, `test/*.test.js` and `test/*.test.ts`, in Node.js. The arguments go to `node --test`.
//
// Node.js knows neither the contract's modules nor, before version 22, TypeScript. So esbuild bundles each test with fakes.
// @ts-nocheck: the SDK does not depend on the types of Node.js.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const FAKED = ['change', 'clock', 'http', 'logging', 'secrets'];
const VERSIONS = ['0.1.1', '0.1.2', '0.1.3', '0.1.4', '0.1.5'];
const SDK = fileURLToPath(new URL('..', import.meta.url));
const OUTPUT = join(SDK, '../test');

function fail(message) {
  console.error(`error: ${message}`);
  process.exit(2);
}

function run(command, args) {
  const { error, status } = spawnSync(command, args, { stdio: 'inherit' });
  if (error) fail(`cannot start ${command}: ${error.message}\nhint: run \`npm install\`, and then \`npm test\``);
  if (status !== 0) process.exit(status ?? 1);
}

const tests = (existsSync('test') ? readdirSync('test') : []).filter((name) => /\.test\.[jt]s$/.test(name));
if (tests.length === 0) fail('there is no test/*.test.js and no test/*.test.ts');

const fakes = FAKED.flatMap((name) =>
  VERSIONS.map((version) => `--alias:runner:plugin/${name}@${version}=${join(SDK, 'testing', `${name}.js`)}`),
);
rmSync(OUTPUT, { recursive: true, force: true });
run('esbuild', [
  ...tests.map((name) => `${name}=${join('test', name)}`),
  ...['--bundle', '--platform=node', '--format=esm', '--target=es2022', '--sourcemap=inline', '--log-level=warning'],
  ...[`--alias:runner-plugin=${SDK}`, ...fakes, `--outdir=${OUTPUT}`, '--out-extension:.js=.mjs'],
]);
const bundles = tests.map((name) => join(OUTPUT, `${name}.mjs`));
run(process.execPath, ['--enable-source-maps', '--test', ...process.argv.slice(2), ...bundles]);
