// Uses the web APIs that the SDK implements. Runs in a plugin and in Node.js, and the results are compared.

const BASE = 'https://user:pw@example.com:8443/a/b/c?x=1#top';

const URLS = [
  'HTTPS://Example.COM:443',
  ' http://a.example/zürich 1/./x/../%2e%2E/y/?q=ü \'"<#f `ü\n',
  'http://u@s:p:w@[::1]:02379/a//b/..',
  'http:\\\\a.example\\b?c\\d',
  'http://a.example?#',
  'http://a.example:65536/',
  'http://a b/',
  'http://',
  'http://a.example:port/',
  'mailto:a@example.com?subject=b c',
  'unix:///run/etcd.sock',
  'etcd://Host:1',
  'file:///etc/hosts',
  '',
  '?y=2',
  '#end',
  'd/e',
  '../../../d',
  '/d/.',
  '//other.example/p',
  'https:d',
];

const PARTS = ['href', 'origin', 'protocol', 'username', 'password', 'host', 'hostname', 'port', 'pathname', 'search', 'hash'];

const ASSIGNMENTS = [
  ['protocol', 'http'],
  ['protocol', 'mailto:'],
  ['username', 'a@b'],
  ['password', ''],
  ['host', 'other.example'],
  ['host', 'other.example:443'],
  ['hostname', 'a b'],
  ['port', ''],
  ['port', '99999'],
  ['pathname', 'x?y/../z#'],
  ['search', '?a=b c&d#'],
  ['search', ''],
  ['hash', 'a b'],
  ['href', 'http://b.example/?k=v'],
];

const BYTES = [
  [0xef, 0xbb, 0xbf, 0x7a, 0xc3, 0xbc, 0x25, 0x34, 0x31, 0x00],
  [0xf0, 0x9f, 0x98, 0x80, 0xf0, 0x9f, 0x98],
  [0xc0, 0x80, 0xed, 0xa0, 0x80, 0xf4, 0x90, 0x80, 0x80, 0xe2, 0x82, 0x41, 0xff],
];

function attempt(work) {
  try {
    return work();
  } catch (error) {
    return error.name;
  }
}

const describeUrl = (url) => [...PARTS.map((part) => url[part]), [...url.searchParams]];

function editQuery() {
  const url = new URL('https://example.com/?b=1&a=%zz%ff+%C3%BC&b=2&&c');
  const query = url.searchParams;
  const before = [query.size, query.get('a'), query.get('none'), query.getAll('b'), query.has('b', '2'), [...query.keys()]];
  query.set('b', "up{job='etcd'} == 1 & ~(ü)!*");
  query.append('a', 5);
  query.delete('c');
  query.sort();
  return [before, url.href, JSON.stringify(url), `${new URLSearchParams({ a: 'b c' })}`, `${new URLSearchParams(query)}`];
}

function decodeByteByByte(bytes) {
  const decoder = new TextDecoder();
  return [...bytes.map((byte) => decoder.decode(Uint8Array.of(byte), { stream: true })), decoder.decode()].join('');
}

/** Returns pairs of a case and its result. */
export function observe() {
  const long = 'zürich € 😀'.repeat(2000);
  return [
    ...URLS.map((text) => [text, attempt(() => describeUrl(new URL(text))), attempt(() => describeUrl(new URL(text, BASE)))]),
    ...ASSIGNMENTS.map(([part, value]) => [part, value, describeUrl(Object.assign(new URL(BASE), { [part]: value }))]),
    ['query', editQuery()],
    ...BYTES.map((bytes) => [
      bytes,
      new TextDecoder().decode(Uint8Array.from(bytes).buffer),
      decodeByteByByte(bytes),
      attempt(() => new TextDecoder('utf-8', { fatal: true }).decode(Uint8Array.from(bytes))),
    ]),
    ['encode', [...new TextEncoder().encode('a%ü€😀\ud800')]],
    ['long', new TextDecoder().decode(new TextEncoder().encode(long)) === long],
    ['not bytes', attempt(() => new TextDecoder().decode('text'))],
    ['date', new Date(0).toISOString(), new Date() instanceof Date, new (class extends Date {})(5).getTime(), typeof Date()],
    ['base64', btoa('user:pw'), atob('dXNlcg==')],
  ];
}
