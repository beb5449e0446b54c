//! Keeps the manual's table of the facts equal to the schema.

use std::fs;
use std::path::Path;

use rule_facts::schema::{ALL, Form, Presence, Record, Type};
use rule_facts::units::{Unit, describe_scale};

const HEADER: &str = "| of | fact | type | absent | meaning |\n| --- | --- | --- | --- | --- |\n";

fn describe(kind: &Type) -> String {
    match kind {
        Type::Bool => "true or false".to_owned(),
        Type::Text(Form::Choice(_, words)) => Vec::from_iter(words.iter().map(|word| format!("`{word}`"))).join(", "),
        Type::Text(form) => form.describe().to_owned(),
        Type::Number(Unit::Bytes) => "bytes".to_owned(),
        Type::Number(Unit::Instant(scale)) => format!("{} since 1970", describe_scale(*scale)),
        Type::Number(Unit::Duration(scale)) => describe_scale(*scale).to_owned(),
        Type::Number(_) => "a number".to_owned(),
        Type::Time => "a timestamp".to_owned(),
        Type::Labels => "texts by key".to_owned(),
        Type::List(element) => format!("a list, each {}", describe(element)),
        Type::Record(record) => record.name.to_owned(),
    }
}

fn write_table() -> String {
    let (mut table, mut records): (_, Vec<&Record>) = (HEADER.to_owned(), vec![&ALL]);
    let mut done = 0;
    while let Some(record) = records.get(done).copied() {
        for (index, field) in record.fields.iter().enumerate() {
            if let Type::Record(inner) | Type::List(Type::Record(inner)) = &field.kind
                && !records.contains(inner)
            {
                records.push(inner);
            }
            let absent = match field.presence {
                Presence::Always => "",
                Presence::IfAnswering => "if the member does not answer",
                Presence::Absent(when) => when,
            };
            let owner = if index == 0 { record.name } else { "" };
            let row = format!("| {owner} | `{}` | {} | {absent} | {} |\n", field.name, describe(&field.kind), field.meaning);
            table += &row.replace("  ", " ");
        }
        done += 1;
    }
    table
}

#[test]
fn the_manual_lists_the_declared_facts() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../cel-rules/README.md");
    let page = fs::read_to_string(&path).unwrap();
    let (before, rest) = page.split_once(HEADER).unwrap();
    let generated = format!("{before}{}{}", write_table(), &rest[rest.find("\n\n").unwrap() + 1..]);
    if std::env::var_os("RUNNER_BLESS").is_some() {
        fs::write(&path, &generated).unwrap();
    }
    assert!(fs::read_to_string(&path).unwrap() == generated, "run this test with RUNNER_BLESS=1");
}
