//! Pins what YAML means, so that another release of the library cannot change it.

use serde_json::{Value, json};

use super::{Format, Node};

fn read(text: &str) -> Result<Value, String> {
    let documents = Format::new("file").yaml("f".as_ref(), text.as_bytes()).map_err(|error| error.to_string())?;
    Ok(documents.iter().map(Node::value).collect())
}

#[test]
fn scalars_keep_their_released_meaning() {
    for (words, value) in [
        (&["10", "010", "+0010", "1_0", "1__0", "_10", "10_", "0xA", "0X_a", "0o12", "0b1010"][..], json!(10)),
        (&["!mine 010", "10\u{a0}"], json!(10)),
        (&["-010", "-0xa"], json!(-10)),
        (&["10.", "1e1", "010.0"], json!(10.0)),
        (&["100000000000000000000"], json!(1e20)),
        (&["~", "", "null", "nULL", "!!null null"], json!(null)),
        (&["true", "tRUE"], json!(true)),
        (&[".inf", "+.INF"], json!(".inf")),
        (&[".NaN", "-.nan"], json!(".nan")),
        (&["'010'", "\"010\"", "|-\n  010", "!!binary MDEw", "! 010"], json!("010")),
    ] {
        for word in words {
            let text = format!("é: &x {word}\n1: *x\n");
            assert_eq!(read(&text), Ok(json!([{ "é": value, "1": value }])), "{word}");
        }
    }
    for word in ["yes", "off", "1_0.5", "1:30", "2026-01-01", "0x", "0x+1", "_"] {
        assert_eq!(read(&format!("a: {word}")), Ok(json!([{ "a": word }])));
    }
}

/// Earlier releases read these as `10`, `null`, `.nan` and `.inf`.
#[test]
fn texts_are_not_taken_for_other_values() {
    assert_eq!(read("[!!str 10, !!str null, nan, Infinity]"), Ok(json!([["10", "null", "nan", "Infinity"]])));
}

#[test]
fn structures_keep_their_released_meaning() {
    for (text, documents) in [
        ("---\n---\n~\n---\na: 1\n...\n---\n# nothing\n", json!([{ "a": 1 }])),
        ("a: [\n  1,\n]\nb: {\n  c: 2\n}\n", json!([{ "a": [1], "b": { "c": 2 } }])),
        ("a: \t1\t# tabs\r\n", json!([{ "a": 1 }])),
        ("- &x {a: 01, b: 2}\n- {b: 3, <<: *x}\n", json!([[{ "a": 1, "b": 2 }, { "a": 1, "b": 3 }]])),
        ("<<: [{a: 1, b: 1}, {a: 2}]", json!([{ "a": 2, "b": 1 }])),
        ("{<<: {a: 1}, <<: {a: 2}, <<: ~, '<<': 3}", json!([{ "a": 2, "<<": 3 }])),
        ("[&x {<<: {a: 1}}, {<<: *x}]", json!([[{ "a": 1 }, { "a": 1 }]])),
        ("a: \"\u{1b}[1m\" # \u{c} â\u{80}\u{94}", json!([{ "a": "\u{1b}[1m" }])),
        ("{1: a, 01: b, 0x1: c}", json!([{ "1": "a", "01": "b", "0x1": "c" }])),
        ("a: !mine {b: !!seq [1]}", json!([{ "a": { "b": [1] } }])),
    ] {
        assert_eq!(read(text), Ok(documents), "{text}");
    }
    for key in ["a", "1", "true"] {
        assert_eq!(read(&format!("{key}: 1\n{key}: 2\n")), Err(format!("f:2:1: the key `{key}` is given twice")));
    }
}

/// Earlier releases ignored such tags, and everything after a NUL.
#[test]
fn contradicting_tags_and_damaged_files_are_refused() {
    for text in ["a: !!str []", "a: !!null 1", "a: 1\0\nb: 2", "%YAML 2.0\n---\na: 1"] {
        assert!(read(text).unwrap_err().contains("not valid YAML"), "{text}");
    }
}

#[test]
fn files_for_kubernetes_have_more_booleans() {
    let read = |text: &str| Format::new("patch").kubernetes_yaml("f".as_ref(), text.as_bytes());
    assert_eq!(read("y: [yes, Off, 'no', 010, .inf]"), Ok(vec![json!({ "y": [true, false, "no", 10, ".inf"] })]));
    assert!(read("a:\u{a0}1\nb: 2\n").unwrap_err().location.is_some());
}
