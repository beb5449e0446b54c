//! `glob.match`, by a regular expression.

use anyhow::{Result, anyhow};
use regex::{Regex, escape};
use regorus::Value;

pub(super) fn is_match(arguments: &[Value]) -> Result<Value> {
    let delimiters = match &arguments[1] {
        Value::Null => String::new(),
        list if list.as_array()?.is_empty() => ".".to_owned(),
        list => list.as_array()?.iter().map(|it| Ok(it.as_string()?.to_string())).collect::<Result<_>>()?,
    };
    let pattern = arguments[0].as_string()?;
    let expression = Regex::new(&translate(pattern, &delimiters)).map_err(|_| anyhow!("{pattern:?} is not a valid glob"))?;
    Ok(expression.is_match(arguments[2].as_string()?).into())
}

fn translate(pattern: &str, delimiters: &str) -> String {
    let any_character = if delimiters.is_empty() { ".".to_owned() } else { format!("[^{}]", escape(delimiters)) };
    let mut characters = pattern.chars().peekable();
    let (mut open_braces, mut is_in_list) = (0_usize, false);
    let mut expression = String::new();
    while let Some(character) = characters.next() {
        let part = match character {
            '\\' => escape(&characters.next().map(String::from).unwrap_or_default()),
            '-' if is_in_list => "-".to_owned(),
            ']' if is_in_list => {
                is_in_list = false;
                "]".to_owned()
            }
            _ if is_in_list => escape(&character.to_string()),
            '[' => {
                is_in_list = true;
                if characters.next_if_eq(&'!').is_some() { "[^" } else { "[" }.to_owned()
            }
            '*' if characters.next_if_eq(&'*').is_some() => ".*".to_owned(),
            '*' => format!("{any_character}*"),
            '?' => any_character.clone(),
            '{' => {
                open_braces += 1;
                "(?:".to_owned()
            }
            ',' if open_braces > 0 => "|".to_owned(),
            '}' if open_braces > 0 => {
                open_braces -= 1;
                ")".to_owned()
            }
            _ => escape(&character.to_string()),
        };
        expression.push_str(&part);
    }
    format!("(?s)^(?:{expression})$")
}
