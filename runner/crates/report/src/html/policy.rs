//! What the checks and the plugins said, and where the operator overrode them.

use maud::{Markup, html};

use super::text::{show, show_with_code};
use super::{choose_tone, format_millis, measure_offset};
use crate::history::stored::{Finding, StoredRecord};

/// The codes of runner's findings that report an override.
const OVERRIDE_CODES: [&str; 2] = ["emergency-override", "policy-overridden"];

/// Lists the overrides and the waived findings, which whoever approves a change looks for first.
pub(super) fn render_overrides(record: &StoredRecord) -> Markup {
    let findings: Vec<&Finding> =
        record.findings.iter().filter(|finding| is_override(finding) || finding.waived.is_some()).collect();
    html! {
        @if !findings.is_empty() {
            section #overrides {
                h2 { "Overrides and waivers" }
                ul {
                    @for finding in findings {
                        li {
                            @if let Some(reason) = &finding.waived {
                                code { (show(&finding.code)) } " of " (show(&finding.source)) " is waived: " (show(reason))
                            } @else {
                                (show(&finding.message))
                            }
                        }
                    }
                }
            }
        }
    }
}

pub(super) fn render_verdicts(record: &StoredRecord) -> Markup {
    html! {
        @if !record.plugins.is_empty() {
            section #plugins {
                h2 { "Plugins" }
                table {
                    thead { tr { th { "Plugin" } th { "Verdict" } th.number { "First" } th.number { "Times" } th { "Latest reason" } } }
                    tbody {
                        @for (name, plugin) in &record.plugins {
                            @for verdict in &plugin.verdicts {
                                tr {
                                    td.name { (show(name)) }
                                    td.short { span.badge.(choose_tone(&verdict.verdict)) { (show(&verdict.describe())) } }
                                    td.number { "+" (format_millis(measure_offset(record, verdict.first))) }
                                    td.number { (verdict.times) }
                                    td { (show(&verdict.reason)) }
                                }
                            }
                            @if plugin.verdicts.is_empty() { tr { td.name { (show(name)) } td.note colspan="4" { "not asked" } } }
                        }
                    }
                }
                @for policy in record.summary.policies.iter().flatten() {
                    p.digest { "The policy " (show(&policy.id.name)) " is " code { (show(&policy.id.digest)) } }
                }
                @for (name, plugin) in &record.plugins {
                    @if let Some(digest) = &plugin.digest { p.digest { (show(name)) " is " code { (show(digest)) } } }
                }
            }
        }
    }
}

pub(super) fn render_findings(record: &StoredRecord) -> Markup {
    let mut findings: Vec<&Finding> = record.findings.iter().filter(|finding| !is_override(finding)).collect();
    findings.sort_by_key(|finding| (finding.severity != "error", finding.severity != "warning"));
    html! {
        @if !findings.is_empty() {
            section #findings {
                h2 { "Findings" }
                table {
                    thead { tr { th { "Severity" } th { "From" } th { "Code" } th { "Finding" } } }
                    tbody { @for finding in findings { (render_finding(finding)) } }
                }
            }
        }
    }
}

fn render_finding(finding: &Finding) -> Markup {
    html! {
        tr {
            td.short { span.badge.(choose_tone(&finding.severity)) { (show(&finding.severity)) } }
            td.name { (show(&finding.source)) }
            td.name { code { (show(&finding.code)) } }
            td {
                (show_with_code(&finding.message))
                @if let Some(member) = &finding.member { div.note { "Member: " (show(member)) } }
                @if let Some(remedy) = &finding.remedy { div.note { "Remedy: " (show_with_code(remedy)) } }
                @if let Some(reason) = &finding.waived { div.note { "Waived: " (show(reason)) } }
                @if finding.monitored { div.note { "Monitored: it refuses nothing." } }
            }
        }
    }
}

fn is_override(finding: &Finding) -> bool {
    finding.source == "runner" && OVERRIDE_CODES.contains(&finding.code.as_str())
}
