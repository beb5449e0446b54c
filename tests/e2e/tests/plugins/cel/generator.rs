//! Makes CEL rules over runner's own facts. In a template, each `@X` stands for a template of [`list_templates`].

use crate::dice::Dice;

const RULES: &[&str] = &[
    "cluster.members.all(m, @B)",
    "cluster.members.exists(m, @B)",
    "!cluster.members.exists(m, @B)",
    "cluster.members.exists_one(m, @B)",
    "cluster.members.filter(m, @B).size() >= cluster.quorum",
    "cluster.members.map(m, @T).distinct().size() > 1",
    "cluster.members.map(m, @B, @I).sum() > 3",
    "cluster.members.map(m, @I).max() > cluster.members.map(m, @I).min()",
    "cluster.members.map(m, string(@T)).isSorted()",
    "cluster.members.sortBy(m, @I).slice(0, 1).all(m, m.name != '?')",
    "cluster.members.all(i, m, i == 0 || @B)",
    "cluster.members.exists(i, m, i > 0 && @B)",
    "cluster.members.existsOne(i, m, @B)",
    "cluster.members.transformList(i, m, @B, i).sum() > 1",
    "cluster.members.transformMap(i, m, string(@T)).exists(i, text, text == 'a' || i == 3)",
    "cluster.members.transformMapEntry(i, m, @B, {@T: i}).size() > 1",
    "sets.intersects(cluster.members.map(m, @T), change.votersAfter.map(v, v.labels[?'zone'].orValue('none')))",
    "sets.contains(cluster.members.map(m, @B, m.name), ['cp-1'])",
    "cel.bind(m, cluster.members[0], @B)",
    "cel.bind(m, cluster.members[2], @B)",
];

const BOOLEANS: &[&str] =
    &["@C", "@C", "!(@C)", "(@C || @C)", "(@C && @C)", "(@C ? @C : @C)", "(!has(m.version) || @C)", "(!m.reachable || @C)"];

const CONDITIONS: &[&str] = &[
    "m.reachable",
    "m.started && m.role == 'voter'",
    "has(m.labels.zone)",
    "'zone' in m.labels",
    "m.labels[?'zone'].hasValue()",
    "m.?version.or(m.labels.?zone).hasValue()",
    "m.labels.all(key, value, value != @T)",
    // The conversions hide that a version or a count is compared, which may be a mistake, and would keep a scenario from asking.
    "string(@T) == @T",
    "string(@T) != 'a'",
    "string(@T) < string(@T)",
    "string(@T) in ['a', 'none', 'cp-2']",
    "@T.startsWith('3.6')",
    "@T.matches(@P)",
    "int(@I) > int(@I)",
    "@I <= 2.5",
    "@I % 2 == 0",
    "double(@I) / double(@I) > 0.5",
    "@D > @D",
    "@D == @D",
    "time - @S > @D",
    "@S + @D < @S",
    "@V.isGreaterThan(@V)",
    "@V == @V",
    "isSemver(@T, true)",
    "@Q.isLessThan(@Q)",
    "@Q.isInteger()",
    "m.peerUrls.all(u, url(u).getScheme() == 'https' && url(u).getPort() == '2380')",
    "m.peerUrls.exists(u, isIP(url(u).getHostname()) && cidr('10.0.0.0/31').containsIP(url(u).getHostname()))",
    "m.problems.exists(problem, problem.contains('NOSPACE'))",
];

const TEXTS: &[&str] = &[
    "m.name",
    "m.name",
    "m.version",
    "m.labels.zone",
    "m.labels[?'zone'].orValue('none')",
    "m.?version.orValue(m.name)",
    "m.labels.?zone.orValue(m.version)",
    "m.?problems[?0].orValue('')",
    "m.labels.?zone.optMap(zone, zone + '!').orValue('a')",
    "newcomer.labels[?'zone'].orValue('b')",
    "m.name.upperAscii()",
    "m.name.substring(0, 2)",
    "m.name.find(@P)",
    "m.version.split('.')[1]",
    "'%s/%d'.format([m.name, @I])",
    "string(@D)",
    "base64.encode(bytes(m.name))",
];

const INTEGERS: &[&str] = &[
    "0",
    "2",
    "m.name.size()",
    "m.labels.size()",
    "m.dbSize",
    "m.?raftTerm.orValue(0)",
    "int(m.name.replace('cp-', ''))",
    "cluster.faultTolerance",
    "@S.getHours()",
    "@S.getDayOfWeek()",
    "@S.getFullYear()",
    "@S.getHours('Europe/Berlin')",
    "@D.getMinutes()",
    "@V.minor()",
    "@Q.asInteger()",
    "m.name.findAll(@P).size()",
    "cluster.members.map(it, it.name).indexOf(m.name)",
];

/// Texts from labels are not checked at load, so some of these are put together.
const DURATIONS: &[&str] = &[
    "duration('1h30m')",
    "duration('90m')",
    "duration('2.3h')",
    "duration('138m')",
    "duration('-.5s')",
    "duration('1h')",
    "duration(string(m.name.size()) + 'm1.25us')",
    "duration('1' + ['month', 'h 30m', 'h30', 'e2s', 'h', 'ms'][m.name.size() % 3 + m.labels.size() * 3])",
];

const TIMESTAMPS: &[&str] = &[
    "time",
    "timestamp('2027-01-04T00:30:00+02:00')",
    "timestamp('2026-12-31T23:30:00.5-01:00')",
    "timestamp('2020-02-29T12:00:00Z')",
    "timestamp(1800000000)",
    "timestamp('2027-01-04' + (m.reachable ? 'T' : ' ') + '00:00:00Z')",
];

const VERSIONS: &[&str] = &[
    "semver(m.version)",
    "semver(m.?version.orValue('v3'), true)",
    "semver('3.5.9')",
    "semver('3.5.16+build')",
    "semver('3.6.0-rc.1')",
];

const QUANTITIES: &[&str] = &[
    "quantity('2Gi')",
    "quantity('1.5Gi')",
    "quantity('500m').add(quantity('500m'))",
    "quantity('1.5k').sub(m.name.size())",
    "quantity(string(m.dbSize))",
    "quantity('1e3')",
];

const PATTERNS: &[&str] = &[r"r'^[\w-.]+$'", r"r'\d+'", r"r'\b[a-c]\b'", "'^$|p'", "'[0-9]*'"];

pub(super) fn make_rule(dice: &mut Dice) -> String {
    dice.fill(RULES, list_templates)
}

fn list_templates(letter: &str) -> &'static [&'static str] {
    match letter {
        "B" => BOOLEANS,
        "C" => CONDITIONS,
        "D" => DURATIONS,
        "I" => INTEGERS,
        "P" => PATTERNS,
        "Q" => QUANTITIES,
        "S" => TIMESTAMPS,
        "T" => TEXTS,
        "V" => VERSIONS,
        other => panic!("no templates for @{other}"),
    }
}
