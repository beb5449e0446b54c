//! Evaluates the expressions of one call. A variable, an object or a response is computed when an expression first comes
//! to it, and kept for the rest of the call.

use std::cell::{Cell, OnceCell, RefCell};
use std::fmt;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use cel::common::traits::Indexer;
use cel::common::types::{CelString, MAP_TYPE, Type};
use cel::common::value::{CowVal, Val};
use cel::{Context, ExecutionError, Value};
use rule_facts::{Facts, history, metrics};
use runner_plugin::prelude::*;

use crate::Cel;
use crate::definition::{Definition, Group};
use crate::functions::METRIC;
use crate::language;

/// What the expressions of one call can name.
pub(crate) struct Scope<'a> {
    settings: &'a Cel,
    context: Context<'static, 'static>,
    /// In the order of [`Group::ALL`].
    maps: [LazyMap; 3],
    wanted: Wanted,
    has_fetched: Cell<bool>,
    history: OnceCell<Result<Value, String>>,
    /// The name of each request that got an error status, and what the server said.
    refusals: RefCell<Vec<(String, String)>>,
}

/// Why an expression has no value.
#[derive(Clone, Debug)]
pub(crate) enum Unjudged {
    /// It needs a fact that is not known.
    Unknown(String),
    /// It needs the member that joins, and none does.
    NoNewcomer(String),
    /// It needs an answer of a server, and there is none.
    Unanswered(String),
    /// The expression is wrong for these facts.
    Failed(String),
}

/// The first definition that an evaluation came to and that has no value yet.
type Wanted = Arc<Mutex<Option<Definition>>>;

/// What a definition gave. `None` is an object that does not exist.
type Outcome = Result<Option<Box<dyn Val>>, Unjudged>;

/// `variables`, `objects` or `responses`. CEL's values cannot call back into their context, so this one only notes what
/// is wanted, and the expression is evaluated again when that is there.
#[derive(Clone, Debug)]
struct LazyMap {
    group: Group,
    entries: Arc<[(String, OnceLock<Outcome>)]>,
    wanted: Wanted,
}

impl<'a> Scope<'a> {
    pub(crate) fn new(settings: &'a Cel, facts: &Facts) -> Result<Self> {
        let mut context = language::create_context(facts.now)?;
        language::add_facts(&mut context, facts)?;
        let wanted = Wanted::default();
        let maps = Group::ALL.map(|group| {
            let entries = group.list_names(settings).into_iter().map(|name| (name.to_owned(), OnceLock::new())).collect();
            LazyMap { group, entries, wanted: wanted.clone() }
        });
        maps.iter().for_each(|map| context.add_variable_as_val(map.group.identifier(), Box::new(map.clone())));
        Ok(Self {
            settings,
            context,
            maps,
            wanted,
            has_fetched: Cell::new(false),
            history: OnceCell::new(),
            refusals: RefCell::default(),
        })
    }

    /// Whether an expression has come to a response or a Kubernetes object.
    pub(crate) fn has_fetched(&self) -> bool {
        self.has_fetched.get()
    }

    /// Keeps an error status for later. A rule may expect it, so it is only a cause if a field is missing.
    pub(crate) fn note_refusal(&self, request: &str, text: String) {
        self.refusals.borrow_mut().push((request.to_owned(), text));
    }

    fn find_refusal(&self, expression: &str) -> Option<String> {
        let refusals = self.refusals.borrow();
        let (name, text) = refusals.iter().find(|(name, _)| expression.contains(&format!("responses.{name}.json")))?;
        Some(format!("the request `{name}` got {text}"))
    }

    /// Evaluates an expression. It has no value if a definition that it comes to has none, so neither `has()` nor `||`
    /// can turn a failed request into an approval.
    pub(crate) fn evaluate(&self, expression: &str) -> Result<Value, Unjudged> {
        let parsed = language::parse(expression).map_err(|error| Unjudged::Failed(format!("{expression}: {error}")))?;
        let tree = language::prepare(parsed.tree);
        // A history that cannot be read stays undeclared. That is an error only if the expression's value depends on it.
        let history = expression.contains(history::NAME).then(|| self.history.get_or_init(read_history));
        let mut context = self.context.new_inner_scope();
        if let Some(Ok(entries)) = history {
            context.add_variable_from_value(history::NAME, entries);
        }
        loop {
            let result = context.resolve(&tree);
            let wanted = self.wanted.lock().unwrap_or_else(PoisonError::into_inner).take();
            let Some(definition) = wanted else {
                return result.map_err(|error| match (&error, history) {
                    (ExecutionError::UndeclaredReference(name), Some(Err(why))) if name.as_str() == history::NAME => {
                        Unjudged::Unanswered(why.clone())
                    }
                    _ => explain(expression, &error, self.find_refusal(expression)),
                });
            };
            let (name, outcome) = &self.maps[definition.group as usize].entries[definition.index];
            if let Err(error) = outcome.get_or_init(|| self.compute(definition, name)) {
                return Err(error.clone());
            }
        }
    }

    /// Cannot come back to the same definition: settings with a cycle are refused when they are loaded.
    fn compute(&self, Definition { group, index }: Definition, name: &str) -> Outcome {
        let Cel { variables, objects, requests, .. } = self.settings;
        self.has_fetched.set(self.has_fetched() || group != Group::Variables);
        let value = match group {
            Group::Variables => Some(self.evaluate(&variables[index].expression)?),
            Group::Objects => {
                objects[index].fetch().map_err(|error| Unjudged::Unanswered(format!("cannot read `{name}`: {error}")))?
            }
            Group::Responses => {
                let response = requests[index].fetch(self, requests.len());
                Some(response.map_err(|error| match error {
                    Unjudged::NoNewcomer(text) => Unjudged::NoNewcomer(format!("the request `{name}` failed: {text}")),
                    other => Unjudged::Unanswered(format!("the request `{name}` failed: {other}")),
                })?)
            }
        };
        value.map(TryInto::try_into).transpose().map_err(|error| Unjudged::Failed(format!("{name}: {error}")))
    }
}

impl Val for LazyMap {
    fn get_type(&self) -> &Type {
        Self::cel_type()
    }

    fn cel_type() -> &'static Type {
        &MAP_TYPE
    }

    fn as_indexer<'b, 'v>(&'b self) -> Option<&'b (dyn Indexer + 'v)>
    where
        Self: 'v,
    {
        Some(self)
    }

    fn clone_as_boxed<'v>(&self) -> Box<dyn Val + 'v>
    where
        Self: 'v,
    {
        Box::new(self.clone())
    }
}

impl Indexer for LazyMap {
    fn get<'b, 'v>(&'b self, key: &dyn Val) -> Result<CowVal<'b, 'v>, ExecutionError>
    where
        Self: 'v,
    {
        let key = key.downcast_ref::<CelString<'_>>().map_or("", |key| key.inner());
        let absent = || ExecutionError::no_such_key(key);
        let index = self.entries.iter().position(|(name, _)| name == key).ok_or_else(absent)?;
        if let Some(Ok(value)) = self.entries[index].1.get() {
            return value.as_ref().map(|value| CowVal::Borrowed(value.as_ref())).ok_or_else(absent);
        }
        self.wanted.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(Definition { group: self.group, index });
        Err(absent())
    }

    fn steal<'v>(self: Box<Self>, key: &dyn Val) -> Result<Box<dyn Val + 'v>, ExecutionError>
    where
        Self: 'v,
    {
        Indexer::get(&*self, key).map(CowVal::into_owned)
    }
}

impl fmt::Display for Unjudged {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown(text) | Self::NoNewcomer(text) | Self::Unanswered(text) | Self::Failed(text) => f.write_str(text),
        }
    }
}

impl From<Failure> for Unjudged {
    fn from(failure: Failure) -> Self {
        Self::Unanswered(failure.to_string())
    }
}

impl From<Unjudged> for Error {
    fn from(unjudged: Unjudged) -> Self {
        Self::new(unjudged.to_string())
    }
}

fn read_history() -> Result<Value, String> {
    cel::to_value(history::read()?).map_err(|error| error.to_string())
}

fn explain(expression: &str, error: &ExecutionError, refusal: Option<String>) -> Unjudged {
    let key = match error {
        ExecutionError::NoSuchKey(key) => key.as_str(),
        // The next reading may succeed.
        ExecutionError::FunctionError { function, message } if function == METRIC => {
            return Unjudged::Unknown(message.clone());
        }
        ExecutionError::UndeclaredReference(name) if matches!(name.as_str(), "newcomer" | "change") => name.as_str(),
        _ => return Unjudged::Failed(format!("{expression}: {}", language::describe_error(error))),
    };
    // CEL's error has only the key, so the expression's text must tell what it is a key of.
    let spellings = [format!(".{key}"), format!("['{key}']"), format!("[\"{key}\"]")];
    let is_key_of = |map: &str| spellings.iter().any(|spelling| expression.contains(&format!("{map}{spelling}")));
    let reason = if is_key_of("change.labels") {
        format!("the run has no label `{key}`; give it with --label {key}=VALUE")
    } else if is_key_of("labels") {
        format!("a member has no label `{key}`; label its Node")
    } else if is_key_of("objects") {
        format!("the object `{key}` does not exist; test for that with `has(objects.{key})`")
    } else if let Some(refusal) = refusal.filter(|_| !is_key_of("change")) {
        return Unjudged::Unknown(refusal);
    } else if let Some(why) = metrics::explain_absence().filter(|_| metrics::FIELDS.contains(&key)) {
        return Unjudged::Unknown(why);
    } else if key == "json" {
        "the response is not JSON; see its `status` and `text`".to_owned()
    } else if key == "newcomer" || (key == "joining" && is_key_of("change")) {
        let reason = "no member joins in a removal; test for that with `has(change.joining)`";
        return Unjudged::NoNewcomer(format!("{expression}: {reason}"));
    } else if key == "leaving" && is_key_of("change") {
        "no member leaves; test for that with `has(change.leaving)`".to_owned()
    } else {
        format!("`{key}` is not known")
    };
    Unjudged::Unknown(format!("{expression}: {reason}"))
}
