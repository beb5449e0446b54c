//! Tests with valid documents, with every mistake, and with random text.

use std::path::Path;

use super::{ClusterDocument, Documents, NodeKind};
use crate::document::Diagnostic;

mod any_text;
mod diagnostics;
mod documents;
mod good;
mod recent;

fn read(text: impl AsRef<[u8]>) -> Result<Documents, Diagnostic> {
    read_for(NodeKind::Join, text)
}

fn read_for(kind: NodeKind, text: impl AsRef<[u8]>) -> Result<Documents, Diagnostic> {
    Documents::of_bytes(Path::new("kubeadm.yaml"), text.as_ref(), kind)
}

/// Returns a document of this kind and version with these keys.
fn document(version: &str, kind: &str, keys: &str) -> String {
    format!("apiVersion: kubeadm.k8s.io/{version}\nkind: {kind}\n{keys}")
}

fn init(keys: &str) -> String {
    document("v1beta4", "InitConfiguration", keys)
}

fn join(keys: &str) -> String {
    document("v1beta4", "JoinConfiguration", keys)
}

fn cluster(keys: &str) -> String {
    document("v1beta4", "ClusterConfiguration", keys)
}

fn cluster3(keys: &str) -> String {
    document("v1beta3", "ClusterConfiguration", keys)
}

fn shown(text: impl std::fmt::Display, hints: &[Message]) -> String {
    let hints: String = hints.plain().iter().map(|hint| format!("\nhint: {hint}")).collect();
    format!("{text}{hints}")
}

/// Returns the error as the operator sees it: the sentence, and a line for each hint.
fn said(text: impl AsRef<[u8]>) -> String {
    let diagnostic = read(text).expect_err("it is wrong");
    shown(&diagnostic, &diagnostic.hints)
}

macro_rules! says {
    ($text:expr, @$snapshot:literal) => { insta::assert_snapshot!(super::said($text), @$snapshot) };
}
use runner_core::message::Message;
use runner_core::message::testing::Plain as _;
use says;
