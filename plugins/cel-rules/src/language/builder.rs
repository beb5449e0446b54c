//! Makes the parts of an expression that takes another one's place.

use cel::IdedExpr;
use cel::common::ast::{CallExpr, ComprehensionExpr, Expr, ListExpr, LiteralValue};

/// All its parts have one id, and so the place of the expression that they stand for.
#[derive(Clone, Copy)]
pub(super) struct Builder(pub(super) u64);

impl Builder {
    pub(super) fn name(self, name: &str) -> IdedExpr {
        self.part(Expr::Ident(name.to_owned()))
    }

    pub(super) fn call(self, function: &str, args: Vec<IdedExpr>) -> IdedExpr {
        self.part(Expr::Call(CallExpr { func_name: function.to_owned(), target: None, args }))
    }

    pub(super) fn call_method(self, target: IdedExpr, method: &str) -> IdedExpr {
        self.part(Expr::Call(CallExpr { func_name: method.to_owned(), target: Some(Box::new(target)), args: vec![] }))
    }

    /// A loop over nothing, whose accumulator has the name.
    pub(super) fn bind(self, name: &str, value: IdedExpr, result: IdedExpr) -> IdedExpr {
        self.part(Expr::Comprehension(Box::new(ComprehensionExpr {
            iter_range: self.part(Expr::List(ListExpr::new(vec![]))),
            iter_var: "@unused".to_owned(),
            iter_var2: None,
            accu_var: name.to_owned(),
            accu_init: value,
            loop_cond: self.part(Expr::Literal(LiteralValue::Boolean(false.into()))),
            loop_step: self.name(name),
            result,
        })))
    }

    fn part(self, expr: Expr) -> IdedExpr {
        IdedExpr { id: self.0, expr }
    }
}
