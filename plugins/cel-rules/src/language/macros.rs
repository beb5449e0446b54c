//! The macros that the interpreter lacks: `cel.bind`, and the comprehensions with two variables.

use std::mem;

use cel::common::ast::{
    CallExpr, ComprehensionExpr, EntryExpr, Expr, IdedEntryExpr, ListExpr, LiteralValue, MapEntryExpr, MapExpr, SelectExpr,
    operators as op,
};
use cel::parser::{Macro, MacroExprHelper};
use cel::{DeclarationError, Env, IdedExpr, ParseError};

/// No author can write these names.
const ENTRY: &str = "@entry";
const RESULT: &str = "@result";

/// What a comprehension with two variables makes of its entries.
#[derive(Clone, Copy)]
enum Fold {
    All,
    Exists,
    ExistsOne,
    List,
    Map,
    MapEntries,
}

/// Makes the parts of an expansion. They all have one id, and so the place of the call that they stand for.
#[derive(Clone, Copy)]
pub(super) struct Builder(pub(super) u64);

pub(super) fn add_all(env: &mut Env) -> Result<(), DeclarationError> {
    // A fourth argument is a filter.
    let folds: [(&str, Fold, &[usize]); 7] = [
        ("all", Fold::All, &[3]),
        ("exists", Fold::Exists, &[3]),
        ("existsOne", Fold::ExistsOne, &[3]),
        ("exists_one", Fold::ExistsOne, &[3]),
        ("transformList", Fold::List, &[3, 4]),
        ("transformMap", Fold::Map, &[3, 4]),
        ("transformMapEntry", Fold::MapEntries, &[3, 4]),
    ];
    for (name, fold, counts) in folds {
        for count in counts {
            env.add_macro(Macro::receiver(name, *count, move |helper, target, arguments| {
                fold.expand(helper, target.take().unwrap_or_default(), mem::take(arguments)).map(Some)
            }))?;
        }
    }
    env.add_macro(Macro::receiver("bind", 3, |helper, target, arguments| {
        if !matches!(target, Some(IdedExpr { expr: Expr::Ident(name), .. }) if name == "cel") {
            return Ok(None);
        }
        let name = read_name(helper, &arguments[0])?;
        Ok(Some(Builder::new(helper).bind(&name, mem::take(&mut arguments[1]), mem::take(&mut arguments[2]))))
    }))
}

fn read_name(helper: &MacroExprHelper<'_>, argument: &IdedExpr) -> Result<String, ParseError> {
    match &argument.expr {
        Expr::Ident(name) => Ok(name.clone()),
        _ => Err(helper.new_error(argument.id, "argument must be a simple name")),
    }
}

impl Fold {
    /// The interpreter loops with one variable, so this loops over entries and binds the two names inside the loop.
    fn expand(
        self,
        helper: &mut MacroExprHelper<'_>,
        range: IdedExpr,
        mut arguments: Vec<IdedExpr>,
    ) -> Result<IdedExpr, ParseError> {
        let (key, value) = (read_name(helper, &arguments[0])?, read_name(helper, &arguments[1])?);
        if key == value {
            return Err(helper.new_error(arguments[1].id, format!("duplicate variable name: {key}")));
        }
        let body = arguments.pop().unwrap_or_default();
        let filter = arguments.drain(2..).next();

        let make = Builder::new(helper);
        let entries = make.call("@entries", vec![range]);
        let with_names =
            |inner| make.bind(&key, make.select_entry("key"), make.bind(&value, make.select_entry("value"), inner));
        let collect = |entries, filter: Option<IdedExpr>, element| {
            let choices = [make.call("optional.of", vec![element]), make.call("optional.none", vec![])];
            let element = make.choose(filter.unwrap_or_else(|| make.boolean(true)), choices);
            let added = make.part(Expr::List(ListExpr::new_with_optionals(vec![with_names(element)], vec![0])));
            make.fold(entries, make.empty_list(), make.boolean(true), make.call(op::ADD, vec![make.name(RESULT), added]))
        };
        let decide = |entries, start, goes_on, operator, test| {
            let step = make.call(operator, vec![make.name(RESULT), with_names(test)]);
            make.fold(entries, make.boolean(start), make.call(op::NOT_STRICTLY_FALSE, vec![goes_on]), step)
        };
        Ok(match self {
            Self::All => decide(entries, true, make.name(RESULT), op::LOGICAL_AND, body),
            Self::Exists => {
                decide(entries, false, make.call(op::LOGICAL_NOT, vec![make.name(RESULT)]), op::LOGICAL_OR, body)
            }
            Self::ExistsOne => {
                let count = make.call("size", vec![collect(entries, Some(body), make.boolean(true))]);
                make.call(op::EQUALS, vec![count, make.part(Expr::Literal(LiteralValue::Int(1.into())))])
            }
            Self::List => collect(entries, filter, body),
            Self::Map => {
                let entry = EntryExpr::MapEntry(MapEntryExpr { key: make.name(&key), value: body, optional: false });
                let map = make.part(Expr::Map(MapExpr { entries: vec![IdedEntryExpr { id: make.0, expr: entry }] }));
                make.call("@merge", vec![collect(entries, filter, map)])
            }
            Self::MapEntries => make.call("@merge", vec![collect(entries, filter, body)]),
        })
    }
}

impl Builder {
    fn new(helper: &mut MacroExprHelper<'_>) -> Self {
        Self(helper.next_expr(Expr::Unspecified).id)
    }

    pub(super) fn part(self, expr: Expr) -> IdedExpr {
        IdedExpr { id: self.0, expr }
    }

    pub(super) fn name(self, name: &str) -> IdedExpr {
        self.part(Expr::Ident(name.to_owned()))
    }

    pub(super) fn call(self, function: &str, args: Vec<IdedExpr>) -> IdedExpr {
        self.part(Expr::Call(CallExpr { func_name: function.to_owned(), target: None, args }))
    }

    pub(super) fn call_method(self, target: IdedExpr, method: &str) -> IdedExpr {
        self.part(Expr::Call(CallExpr { func_name: method.to_owned(), target: Some(Box::new(target)), args: vec![] }))
    }

    pub(super) fn choose(self, condition: IdedExpr, [then, otherwise]: [IdedExpr; 2]) -> IdedExpr {
        self.call(op::CONDITIONAL, vec![condition, then, otherwise])
    }

    /// A loop over nothing, whose accumulator has the name.
    pub(super) fn bind(self, name: &str, value: IdedExpr, result: IdedExpr) -> IdedExpr {
        self.part(Expr::Comprehension(Box::new(ComprehensionExpr {
            iter_range: self.empty_list(),
            iter_var: "@unused".to_owned(),
            iter_var2: None,
            accu_var: name.to_owned(),
            accu_init: value,
            loop_cond: self.boolean(false),
            loop_step: self.name(name),
            result,
        })))
    }

    fn fold(self, iter_range: IdedExpr, accu_init: IdedExpr, loop_cond: IdedExpr, loop_step: IdedExpr) -> IdedExpr {
        self.part(Expr::Comprehension(Box::new(ComprehensionExpr {
            iter_range,
            iter_var: ENTRY.to_owned(),
            iter_var2: None,
            accu_var: RESULT.to_owned(),
            accu_init,
            loop_cond,
            loop_step,
            result: self.name(RESULT),
        })))
    }

    fn boolean(self, value: bool) -> IdedExpr {
        self.part(Expr::Literal(LiteralValue::Boolean(value.into())))
    }

    fn empty_list(self) -> IdedExpr {
        self.part(Expr::List(ListExpr::new(vec![])))
    }

    fn select_entry(self, field: &str) -> IdedExpr {
        self.part(Expr::Select(SelectExpr { operand: Box::new(self.name(ENTRY)), field: field.to_owned(), test: false }))
    }
}
