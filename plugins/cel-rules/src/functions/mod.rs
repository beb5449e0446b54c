//! All functions with their signatures, and the code of those that the interpreter lacks or gets wrong.
//!
//! A signature reads `name(parameters): result`. A dot before the first parameter makes it the target of a method. `A` and `B`
//! stand for any type. `N` stands for each type of number, `S` for what can be summed, and `O` for what has an order.

use std::sync::Arc;

use cel::common::ast::{CallExpr, Expr, LiteralValue};
use cel::common::value::{CowVal, Val};
use cel::objects::Opaque;
use cel::{Context, DeclarationError, ExecutionError, FunctionContext, IdedExpr, Value};

mod lists;
mod metrics;
mod network;
mod patterns;
mod quantity;
mod standard;
mod time;
mod url;
mod version;

pub(crate) use metrics::NAME as METRIC;
pub(crate) use patterns::compile as compile_pattern;

/// The types of Kubernetes' libraries, by their names in CEL.
pub(crate) const TYPE_NAMES: [&str; 5] = [network::IP, network::CIDR, quantity::NAME, url::NAME, version::NAME];

const OWN: [&[Function]; 8] = [
    lists::FUNCTIONS,
    metrics::FUNCTIONS,
    network::FUNCTIONS,
    patterns::FUNCTIONS,
    quantity::FUNCTIONS,
    time::FUNCTIONS,
    url::FUNCTIONS,
    version::FUNCTIONS,
];

/// The name of [`dispatch`] in expressions.
const DISPATCH: &str = "@dispatch";

/// A signature with its code.
type Function = (&'static str, fn(&Arguments) -> Result<Value, Failure>);

/// The values of a call, with a method's target first.
struct Arguments(Vec<Value>);

/// Why a function has no result.
enum Failure {
    /// The arguments are not of this signature, so the next one is tried.
    OtherTypes,
    Invalid(String),
}

/// Lists the signatures of all functions and operators.
pub(crate) fn list_signatures() -> impl Iterator<Item = &'static str> {
    standard::SIGNATURES.lines().chain(list_own().map(|(signature, _)| *signature))
}

/// Returns the name of the function that is called, and whether it is called as a method. In `math.abs(x)`, `math` is part
/// of the name.
pub(crate) fn name_call(call: &CallExpr) -> (String, bool) {
    if let Some(IdedExpr { expr: Expr::Ident(namespace), .. }) = call.target.as_deref() {
        let name = format!("{namespace}.{}", call.func_name);
        if list_signatures().any(|signature| read_parameters(signature, &name).is_some()) {
            return (name, false);
        }
    }
    (call.func_name.clone(), call.target.is_some())
}

/// Returns what follows the opening bracket, if the signature is one of this function.
pub(crate) fn read_parameters<'a>(signature: &'a str, name: &str) -> Option<&'a str> {
    signature.strip_prefix(name)?.strip_prefix('(')
}

/// Returns the name by which an author has called what a macro has made.
pub(crate) fn name_for_authors(name: &str) -> &str {
    match name {
        "math.@max" => "math.greatest",
        "math.@min" => "math.least",
        "@sortByAssociatedKeys" => "sortBy",
        "cel.@mapInsert" => "transformMapEntry",
        "@keys" => "transformList",
        other => other,
    }
}

pub(crate) fn add_all(context: &mut Context<'_, '_>) -> Result<(), DeclarationError> {
    type Boxed =
        Box<dyn for<'b, 'v> Fn(&mut FunctionContext<'b, 'v>) -> Result<CowVal<'b, 'v>, ExecutionError> + Send + Sync>;
    context.add_function(DISPATCH, Box::new(dispatch) as Boxed)
}

/// Leads a call to [`dispatch`] if this module has code for it. The interpreter's own functions cannot be replaced.
pub(crate) fn redirect(call: &mut CallExpr) {
    let (name, is_method) = name_call(call);
    if find_own(&name, is_method).next().is_some() {
        let literals = [LiteralValue::String(name.into()), LiteralValue::Boolean(is_method.into())];
        let target = call.target.take().filter(|_| is_method).map(|target| *target);
        call.args
            .splice(..0, literals.map(|literal| IdedExpr { id: 0, expr: Expr::Literal(literal) }).into_iter().chain(target));
        DISPATCH.clone_into(&mut call.func_name);
    }
}

fn list_own() -> impl Iterator<Item = &'static Function> {
    OWN.into_iter().flatten()
}

fn find_own(name: &str, is_method: bool) -> impl Iterator<Item = &'static Function> {
    list_own().filter(move |(signature, _)| {
        read_parameters(signature, name).is_some_and(|rest| rest.starts_with('.') == is_method)
    })
}

/// Calls the first function whose signature fits the values.
fn dispatch<'b, 'v>(call: &mut FunctionContext<'b, 'v>) -> Result<CowVal<'b, 'v>, ExecutionError> {
    let mut values = call.args.iter().map(|argument| Value::try_from(argument.as_ref()));
    let (Some(Ok(Value::String(name))), Some(Ok(Value::Bool(is_method)))) = (values.next(), values.next()) else {
        return Err(ExecutionError::MissingArgumentOrTarget);
    };
    let arguments = Arguments(values.collect::<Result<_, _>>()?);
    let mut functions =
        find_own(&name, is_method).filter(|(signature, _)| signature.split(", ").count() == arguments.0.len());
    let result =
        match functions.find_map(|(_, run)| Some(run(&arguments)).filter(|it| !matches!(it, Err(Failure::OtherTypes)))) {
            Some(Ok(value)) => value,
            Some(Err(Failure::Invalid(message))) => return Err(ExecutionError::function_error(&name, message)),
            _ => call_interpreter(call.ptx, &name, is_method, &arguments.0)?,
        };
    Box::<dyn Val>::try_from(result).map(CowVal::Owned)
}

/// Some names, such as `string` and `indexOf`, also have signatures of the interpreter.
fn call_interpreter(
    context: &Context<'_, '_>,
    name: &str,
    is_method: bool,
    values: &[Value],
) -> Result<Value, ExecutionError> {
    let (mut scope, mut args) = (context.new_inner_scope(), Vec::new());
    for (index, value) in values.iter().enumerate() {
        scope.add_variable_from_value(format!("@{index}"), value);
        args.push(IdedExpr { id: 0, expr: Expr::Ident(format!("@{index}")) });
    }
    let target = is_method.then(|| Box::new(args.remove(0)));
    let call = IdedExpr { id: 0, expr: Expr::Call(CallExpr { func_name: name.to_owned(), target, args }) };
    scope.resolve(&call).map_err(|error| match error {
        ExecutionError::UndeclaredReference(_) => {
            let types: Vec<_> = values.iter().map(crate::language::describe_value).collect();
            ExecutionError::function_error(name, format!("does not take {}", types.join(" and ")))
        }
        other => other,
    })
}

fn wrap(value: impl Opaque) -> Value {
    Value::Opaque(Arc::new(value))
}

impl Arguments {
    fn text(&self, index: usize) -> Result<&str, Failure> {
        if let Value::String(text) = &self.0[index] { Ok(text) } else { Err(Failure::OtherTypes) }
    }

    fn int(&self, index: usize) -> Result<i64, Failure> {
        if let Value::Int(number) = self.0[index] { Ok(number) } else { Err(Failure::OtherTypes) }
    }

    fn boolean(&self, index: usize) -> Result<bool, Failure> {
        if let Value::Bool(value) = self.0[index] { Ok(value) } else { Err(Failure::OtherTypes) }
    }

    fn list(&self, index: usize) -> Result<&[Value], Failure> {
        if let Value::List(list) = &self.0[index] { Ok(list) } else { Err(Failure::OtherTypes) }
    }

    fn get<T: Opaque>(&self, index: usize) -> Result<&T, Failure> {
        let Value::Opaque(value) = &self.0[index] else { return Err(Failure::OtherTypes) };
        value.downcast_ref().ok_or(Failure::OtherTypes)
    }
}

impl Failure {
    /// `form` is what the text should have been. The text may be a server's whole answer, so only its start is shown.
    fn of_text(text: &str, form: &str) -> Self {
        const MAX_SHOWN_CHARACTERS: usize = 64;
        Self::Invalid(format!("{:?} is not {form}", text.chars().take(MAX_SHOWN_CHARACTERS).collect::<String>()))
    }
}

impl From<&str> for Failure {
    fn from(message: &str) -> Self {
        Self::Invalid(message.to_owned())
    }
}
