//! Finds the shape of an expression.

use std::collections::BTreeMap;
use std::mem;

use regorus::unstable::{ArithOp, AssignOp, BinOp, BoolOp, Expr, Query, Ref};
use rule_facts::comparison::Value;
use rule_facts::units;

use super::absence::Absence;
use super::shape::{Known, Shape};
use super::walk::{Effect, Purpose, Walk};
use crate::syntax::{is_reference, list_parts, spell, spell_arithmetic};

impl<'a> Walk<'a> {
    pub(super) fn visit(&mut self, expression: &'a Expr) -> Known<'a> {
        self.visit_for(expression, self.frame.purpose.effect.blur())
    }

    /// Walks an expression without whose value the body fails.
    pub(super) fn visit_required(&mut self, expression: &'a Expr) -> Known<'a> {
        let known = self.visit(expression);
        self.require(&known.absence);
        known.with(Absence::POSSIBLE)
    }

    /// Walks the operands of an operator or of a call. Also returns whether one may be undefined.
    /// `is_equality` says that the operator is `==` or `=`, whose references a negation tests itself.
    pub(super) fn visit_operands(&mut self, parts: &[&'a Ref<Expr>], is_equality: bool) -> (Vec<Known<'a>>, Absence) {
        let (mut operands, mut absence) = (Vec::new(), Absence::NEVER);
        for part in parts {
            let mut operand = self.visit(part);
            let own = mem::take(&mut operand.absence);
            absence = absence.and(if is_equality && is_reference(part) { own } else { own.into_operand() });
            operands.push(operand);
        }
        (operands, absence)
    }

    /// Checks an expression, and returns its value. `effect` is that of the rule or the function that the expression names.
    pub(super) fn visit_for(&mut self, expression: &'a Expr, effect: Effect) -> Known<'a> {
        let purpose = Purpose { effect, ..self.frame.purpose };
        self.depth += 1;
        let known = match expression {
            Expr::Var { span, .. } => self.visit_name(span.text(), purpose),
            Expr::RefDot { refr, field, .. } => {
                let owner = self.visit_for(refr, effect);
                self.select(refr, owner, field.0.text(), &field.0, purpose)
            }
            Expr::RefBrack { refr, index, .. } => self.visit_index(refr, index, purpose),
            Expr::Call { span, fcn, params, .. } => self.visit_call(span, fcn, params, purpose),
            Expr::ArrayCompr { term, query, .. } => self.visit_comprehension(query, [term], |[it]| Shape::Array(it.into())),
            Expr::SetCompr { term, query, .. } => self.visit_comprehension(query, [term], |[it]| Shape::Set(it.into())),
            Expr::ObjectCompr { key, value, query, .. } => {
                self.visit_comprehension(query, [key, value], |[key, value]| Shape::Map((key, value).into()))
            }
            Expr::AssignExpr { op, lhs, rhs, .. } if *op == AssignOp::ColEq || self.is_pattern(lhs) => self.assign(lhs, rhs),
            Expr::AssignExpr { lhs, rhs, .. } if self.is_pattern(rhs) => self.assign(rhs, lhs),
            _ => self.visit_operation(expression),
        };
        self.depth -= 1;
        known
    }

    fn assign(&mut self, pattern: &'a Expr, value: &'a Expr) -> Known<'a> {
        let known = self.visit(value);
        if spell(pattern) == "_" {
            self.note_presence_test(&known.absence);
        }
        self.frame.body.assigned = mem::take(&mut self.frame.body.assigned).and(known.absence.clone());
        self.bind(pattern, known);
        Shape::BOOL.into()
    }

    fn visit_comprehension<const N: usize>(
        &mut self,
        query: &'a Query,
        terms: [&'a Ref<Expr>; N],
        make: fn([Known<'a>; N]) -> Shape<'a>,
    ) -> Known<'a> {
        let outer = (self.frame.names.clone(), self.frame.purpose, mem::take(&mut self.frame.body));
        self.frame.purpose.effect = self.frame.purpose.effect.blur();
        self.visit_query(query);
        let shape = make(terms.map(|term| self.visit_required(term)));
        self.finish_body();
        (self.frame.names, self.frame.purpose, self.frame.body) = outer;
        Known::from(shape).with(Absence::NEVER)
    }

    /// Walks a literal, or an operator with its operands.
    fn visit_operation(&mut self, expression: &'a Expr) -> Known<'a> {
        let is_equality = matches!(expression, Expr::BoolExpr { op: BoolOp::Eq, .. } | Expr::AssignExpr { .. });
        let (operands, absence) = self.visit_operands(&list_parts(expression), is_equality);
        let shape = match (expression, &operands[..]) {
            (Expr::Null { .. }, _) => Shape::Null,
            (Expr::Bool { .. }, _) => Shape::FixedBool,
            (Expr::Number { value, .. }, _) => {
                value.as_f64().map_or(Shape::NUMBER, |it| Shape::Leaf(Value::FixedNumber(it)))
            }
            (Expr::String { value, .. } | Expr::RawString { value, .. }, _) => {
                value.as_string().map_or(Shape::TEXT, |text| Shape::Leaf(Value::FixedText((**text).into())))
            }
            (Expr::Array { .. }, _) => Shape::Tuple(operands.into()),
            (Expr::Set { .. }, _) => Shape::Set(Known::join(operands).into()),
            (Expr::Object { .. }, _) => make_object(&operands),
            (Expr::BinExpr { op: BinOp::Union, .. }, _) => {
                Shape::Set(Known::join(operands.iter().map(Known::list_elements)).into())
            }
            (Expr::BinExpr { .. } | Expr::ArithExpr { op: ArithOp::Sub, .. }, [left, _])
                if operands.iter().any(|it| matches!(it.shapes[..], [Shape::Set(_), ..])) =>
            {
                self.check_shared_elements(expression, &operands);
                Shape::Set(left.list_elements().into())
            }
            (Expr::ArithExpr { op, .. }, [left, right]) => {
                self.check_comparison(expression, &operands);
                let may_be_set = *op == ArithOp::Sub && left.is_open() && right.is_open();
                let number = units::compute(&left.list_values(), spell_arithmetic(op), &right.list_values());
                if may_be_set { Shape::Any } else { Shape::Leaf(number) }
            }
            (Expr::BoolExpr { .. } | Expr::AssignExpr { .. } | Expr::Membership { .. }, _) => {
                self.check_comparison(expression, &operands);
                Shape::BOOL
            }
            _ => Shape::Any,
        };
        Known::from(shape).with(absence)
    }
}

/// `parts` has a key and its value in turn.
fn make_object<'a>(parts: &[Known<'a>]) -> Shape<'a> {
    let read_field = |pair: &[Known<'a>]| match &pair[0].shapes[..] {
        [Shape::Leaf(Value::FixedText(key))] => Some((key.clone(), pair[1].clone())),
        _ => None,
    };
    let join = |first| Known::join(parts.iter().skip(first).step_by(2).cloned());
    let fields = parts.chunks(2).map(read_field).collect::<Option<BTreeMap<_, _>>>();
    fields.map_or_else(|| Shape::Map((join(0), join(1)).into()), |fields| Shape::Object(fields.into()))
}
