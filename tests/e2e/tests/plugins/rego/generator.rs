//! Makes Rego rules over runner's own facts.

use crate::dice::Dice;

const COLLECTIONS: [&str; 3] = ["input.cluster.members", "input.cluster.members", "input.change.votersAfter"];

const TEXTS: [&str; 9] = [
    "m.name",
    "m.version",
    "m.labels.zone",
    "m.id",
    "m.problems[0]",
    "upper(m.labels.zone)",
    r#"sprintf("%s (%s)", [m.name, m.version])"#,
    r#"concat("/", [m.name, m.labels["zone"]])"#,
    r#"object.get(m.labels, "zone", "none")"#,
];

const CONDITIONS: [&str; 30] = [
    "m.role",
    "m.reachable",
    "not m.reachable",
    "not m.started",
    "m.labels.zone",
    "not m.labels.zone",
    r#"m.labels.zone == "a""#,
    r#"m.labels.zone != "a""#,
    r#"m.labels.zone in {"a", "b"}"#,
    "count(m.problems) > 0",
    "m.dbSize > 0",
    r#"semver.compare(m.version, "3.6.0") < 0"#,
    r#"startswith(m.problems[_], "alarm")"#,
    r#"m.labels.zone == input.newcomer.labels.zone"#,
    // OPA evaluates most operands before their negation, which is then undefined if one is absent.
    r#"not m.labels.zone == "a""#,
    r#"not m.labels.zone = input.newcomer.labels.zone"#,
    r#"not m.labels.zone != "a""#,
    "not m.dbSize > 0",
    r#"not m.labels.zone in {"a"}"#,
    r#"not "alarm NOSPACE" in m.problems"#,
    r#"not 0, "alarm NOSPACE" in m.problems"#,
    r#"not startswith(@T, "a")"#,
    r#"not startswith(m.problems[0], "x")"#,
    r#"not upper(m.labels.zone) == "A""#,
    r#"not [m.labels.zone, m.version] == ["a", "3.5.16"]"#,
    r#"not {"a": true}[m.labels.zone]"#,
    r#"not split(m.version, ".")[3]"#,
    r#"not m.problems[0]"#,
    r#"not strings.any_prefix_match(input.change.leaving.name, ["cp-", m.name])"#,
    r#"(m.labels.zone in {"a"}) == false"#,
];

/// Each `@A` is a collection, `@T` a text and `@C` a condition.
const MODULES: [&str; 27] = [
    "deny contains @T if { some m in @A; @C }",
    "deny contains @T if { some m in @A; @C; @C }\ndeny contains @T if { some m in @A; @C }",
    "deny contains msg if { m := @A[_]; @C; msg := @T }",
    "deny contains @T if { some i; m := @A[i]; @C }",
    "deny contains m.problems[_] if { some m in @A; @C }",
    "deny contains @A[_].version",
    "sick(m) if @C\nsick(m) if @C\ndeny contains @T if { some m in @A; sick(m) }",
    "sick(m) if @C\ndeny contains @T if { some m in @A; not sick(m) }",
    "is_short(text) if count(text) < 3\ndeny contains m.name if { some m in @A; not is_short(@T) }",
    "found contains @T if { some m in @A; @C }\ndeny contains sprintf(\"%d found\", [count(found)])",
    "groups[@T] contains @T if { some m in @A; @C }\ndeny contains sprintf(\"%v\", [groups])",
    "groups[@T] contains m.name if some m in @A\ndeny contains key if { some key, names in groups; count(names) > 1 }",
    "of[m.name] := @T if { some m in @A; @C }\ndeny contains sprintf(\"%s=%s\", [key, value]) if some key, value in of",
    "seen[@T] if { some m in @A; @C }\ndeny contains key if some key, _ in seen",
    "f(m) := @T if @C\nelse := \"none\"\ndeny contains f(m) if some m in @A",
    "f(m) := @T if { @C } else := @T if { @C } else := @T\ndeny contains f(m) if some m in @A",
    "f(m) := @T if { @C } else if { @C }\ndeny contains sprintf(\"%v\", [f(m)]) if some m in @A",
    "default f(_) := \"usual\"\nf(m) := @T if @C\ndeny contains f(m) if some m in @A",
    "f(m) := @T\ndeny contains m.name if { some m in @A; not f(m) }",
    "last := @T if { m := @A[count(input.change.votersAfter) - 2]; @C } else := \"none\"\ndeny contains last",
    "default first := \"usual\"\nfirst := @T if { m := @A[0]; @C }\ndeny contains first",
    "has_one := @T if { some m in @A; m.name == \"cp-2\" } else := \"none\"\ndeny contains has_one",
    "deny contains sprintf(\"%v\", [[@T | some m in @A; @C]])",
    "deny contains sprintf(\"%v\", [{m.name: @T | some m in @A; @C}])",
    "deny contains text if some text in {@T | some m in @A; @C}",
    "all_well if every m in @A { @C }\ndeny contains \"not all\" if not all_well",
    "deny contains @T if { some m in @A; every other in @A { other.name != m.labels.zone }; @C }",
];

pub(super) fn make_rules(dice: &mut Dice) -> String {
    dice.fill(&MODULES, |letter| match letter {
        "A" => &COLLECTIONS,
        "T" => &TEXTS,
        _ => &CONDITIONS,
    })
}
