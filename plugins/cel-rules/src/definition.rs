//! What the settings define by name for expressions to read: variables, Kubernetes objects and responses.

use cel::Value;
use runner_plugin::kubernetes::Resource;
use runner_plugin::prelude::*;
use serde::Deserialize;

use crate::Cel;
use crate::language::convert_json;

/// A kind of definitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Group {
    Variables,
    Objects,
    Responses,
}

/// One definition: its kind, and its position in the settings' list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Definition {
    pub(crate) group: Group,
    pub(crate) index: usize,
}

/// An expression with a name.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Variable {
    name: String,
    pub(crate) expression: String,
}

/// A Kubernetes object, or a list of them.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Object {
    name: String,
    api_version: String,
    kind: String,
    namespace: Option<String>,
    object_name: Option<String>,
    selector: Option<String>,
}

impl Group {
    pub(crate) const ALL: [Self; 3] = [Self::Variables, Self::Objects, Self::Responses];

    /// Its name in expressions.
    pub(crate) fn identifier(self) -> &'static str {
        match self {
            Self::Variables => "variables",
            Self::Objects => "objects",
            Self::Responses => "responses",
        }
    }

    /// Its key in the settings.
    pub(crate) fn setting(self) -> &'static str {
        match self {
            Self::Responses => "requests",
            other => other.identifier(),
        }
    }

    /// Lists the names that the settings define, in their order.
    pub(crate) fn list_names(self, settings: &Cel) -> Vec<&str> {
        match self {
            Self::Variables => settings.variables.iter().map(|variable| variable.name.as_str()).collect(),
            Self::Objects => settings.objects.iter().map(|object| object.name.as_str()).collect(),
            Self::Responses => settings.requests.iter().map(|request| request.name.as_str()).collect(),
        }
    }

    /// Returns what is wrong with its names.
    pub(crate) fn check_names(self, settings: &Cel) -> Vec<Problem> {
        let names = self.list_names(settings);
        let check = |(index, name): (usize, &&str)| {
            let message = if !is_identifier(name) {
                format!("{name:?} cannot be written in an expression: use letters, digits and `_`, as in `myName`")
            } else if names[..index].contains(name) {
                format!("`{name}` is defined twice")
            } else {
                return None;
            };
            Some(Problem::new(format!("{}.name", Definition { group: self, index }.path()), message))
        };
        names.iter().enumerate().filter_map(check).collect()
    }
}

impl Definition {
    /// Its path in the settings.
    pub(crate) fn path(self) -> String {
        format!("{}[{}]", self.group.setting(), self.index)
    }
}

impl Object {
    pub(crate) fn is_list(&self) -> bool {
        self.object_name.is_none()
    }

    /// Returns what is wrong with it. `path` is its own.
    pub(crate) fn check(&self, path: &str) -> Option<Problem> {
        let message = "give `objectName` for one object or `selector` for a list, not both";
        (self.object_name.is_some() && self.selector.is_some()).then(|| Problem::new(format!("{path}.selector"), message))
    }

    /// Reads the object or the list. Returns `None` for an object that does not exist.
    pub(crate) fn fetch(&self) -> Result<Option<Value>, Failure> {
        let resource = Resource { namespace: self.namespace.clone(), ..Resource::new(&self.api_version, &self.kind) };
        let found = match &self.object_name {
            Some(name) => resource.get(name)?,
            None => Some(resource.list(self.selector.as_deref())?.into()),
        };
        Ok(found.map(convert_json))
    }
}

fn is_identifier(name: &str) -> bool {
    name.starts_with(|first: char| !first.is_ascii_digit()) && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}
