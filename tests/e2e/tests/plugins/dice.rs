//! Makes rules from templates, and clusters in which the facts that the rules read are absent.

use serde_json::{Value, json};

/// SplitMix64, so that a seed means the same case with every version of every library.
pub(super) struct Dice(pub(super) u64);

impl Dice {
    fn roll(&mut self, sides: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % sides as u64) as usize
    }

    /// Chooses a template, and fills each `@X` in it with one of the templates for the letter `X`.
    pub(super) fn fill(&mut self, templates: &[&str], list_templates: fn(&str) -> &'static [&'static str]) -> String {
        let mut parts = templates[self.roll(templates.len())].split('@');
        let mut text = parts.next().unwrap().to_owned();
        for part in parts {
            text += &self.fill(list_templates(&part[..1]), list_templates);
            text += &part[1..];
        }
        text
    }

    /// Returns a scenario's facts. Each member may be down, unlabelled, old or alarmed, and a learner may not have started.
    pub(super) fn make_facts(&mut self) -> Value {
        let labels = |dice: &mut Self| [json!({}), json!({"zone": "a"}), json!({"zone": "b"})][dice.roll(3)].clone();
        let mut members: Vec<Value> = (1..=3)
            .map(|number| {
                let mut member = json!({"name": format!("cp-{number}"), "labels": labels(self)});
                match self.roll(5) {
                    0 | 1 => member["reachable"] = false.into(),
                    2 => member["problems"] = json!(["alarm NOSPACE"]),
                    3 => member["version"] = "3.5.16".into(),
                    _ => {}
                }
                member
            })
            .collect();
        if self.roll(3) == 0 {
            members.insert(self.roll(4), json!({"name": "", "role": "learner", "reachable": false}));
        }
        json!({"cluster": {"members": members}, "newcomer": {"name": "cp-4", "labels": labels(self)}})
    }
}
