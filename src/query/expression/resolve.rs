//! From the comparisons in an expression to conditions, with notes on those that may not mean what they seem to.

use std::sync::{Arc, LazyLock};

use super::condition::{Check, Condition};
use super::moment::{Moment, TypedTime, epoch_unit};
use super::names::{Notes, Purpose, Scope, TableNames, Wanted, direction_named};
use super::syntax::{Comparison, Expr, Literal, Operator, Test, Value};
use super::types::{bare, regex};
use super::vocabulary::{Level, Need, Property};
use super::{QueryError, is_null};
use crate::inspect::paths::Path;
use crate::inspect::values::{Type, Unit};
use crate::query::rows::Table;

/// The names of both partitions and records: once with precedence for the former, and once for the latter.
static NAMES_IN_ANY: LazyLock<[TableNames; 2]> = LazyLock::new(|| {
    [[Table::Partitions, Table::Records], [Table::Records, Table::Partitions]].map(|[first, second]| {
        let mut names = first.names_in_list();
        if first == Table::Records {
            names.columns.push(("offset", "record.offset"));
        }
        names.columns.extend(second.names_in_list().columns);
        names.columns.retain(|(_, name)| {
            Property::named(name).is_some_and(|found| found.needs != Need::TableOfRecords)
        });
        names
    })
});

/// Resolves the names of an expression, and puts the conditions that are quickly evaluated first.
///
/// # Errors
/// If a field is unknown, or is compared with a value of another type.
pub(super) fn resolve(
    scope: Scope<'_>,
    expr: Expr<Test>,
    notes: &mut Notes,
) -> Result<Condition, QueryError> {
    let comparisons = expr.tests().into_iter().filter_map(|test| test.comparison.as_ref());
    let regexes = comparisons.filter(|comparison| comparison.operator.takes_regex()).count();
    Resolver { scope, regexes, is_in_any: false }.expr(expr, notes)
}

#[derive(Clone, Copy)]
struct Resolver<'c> {
    scope: Scope<'c>,
    /// The number of regular expressions in the whole expression.
    regexes: usize,
    /// Whether the conditions are within `any(…)`.
    is_in_any: bool,
}

impl Resolver<'_> {
    fn expr(self, expr: Expr<Test>, notes: &mut Notes) -> Result<Condition, QueryError> {
        Ok(match expr {
            Expr::Or(parts) => Condition::Or(self.all(parts, notes)?),
            Expr::And(parts) => {
                let apis = parts.iter().map(|part| self.apis_of(part)).find(|apis| apis.len() > 1);
                let mut resolver = parts.iter().fold(self, Resolver::narrowed);
                if let Some(apis) = &apis {
                    resolver.scope.names = resolver.scope.names.in_apis(apis);
                }
                let parts = resolver.all(parts, notes)?;
                note_contradictions(&parts, notes);
                Condition::all_of(parts)
            }
            Expr::Not(part) => Condition::Not(Box::new(self.expr(*part, notes)?)),
            Expr::Any(part) => Resolver { is_in_any: true, ..self }.any(*part, notes)?,
            Expr::Test(test) => Condition::Check(Arc::new(self.check(test, notes)?)),
        })
    }

    fn all(self, parts: Vec<Expr<Test>>, notes: &mut Notes) -> Result<Vec<Condition>, QueryError> {
        let mut parts =
            parts.into_iter().map(|part| self.expr(part, notes)).collect::<Result<Vec<_>, _>>()?;
        parts.sort_by_key(Condition::cost);
        Ok(parts)
    }

    /// The content of `any(…)`. Its names are those of the lists of partitions and records.
    fn any(self, expr: Expr<Test>, notes: &mut Notes) -> Result<Condition, QueryError> {
        let mut with = |table: &'static TableNames| {
            let mut resolver = self;
            if !self.scope.names.are_of_rows() {
                resolver.scope.names = self.scope.names.in_tables(std::slice::from_ref(table));
            }
            Ok(Condition::SameRow(Box::new(resolver.expr(expr.clone(), notes)?)))
        };
        let [of_partitions, of_records] = &*NAMES_IN_ANY;
        // Only these names mean different things in the two lists.
        let is_offset = |test: &Test| matches!(&test.path.parts[..], [name] if name.is("offset") || name.is("log_offset"));
        let usual = with(of_partitions)?;
        if !expr.tests().into_iter().any(is_offset) {
            Ok(usual)
        } else if usual.checks().into_iter().any(Check::is_for_records) {
            with(of_records)
        } else {
            Ok(Condition::Or(vec![usual, with(of_records)?]))
        }
    }

    /// The scope of the conditions beside one that must be true.
    fn narrowed(mut self, beside: &Expr<Test>) -> Self {
        if let Expr::Test(Test { path, comparison: None, .. }) = beside
            && let [part] = &path.parts[..]
        {
            self.scope.direction = direction_named(part).or(self.scope.direction);
        }
        if let [key] = self.apis_of(beside)[..] {
            self.scope.api = self.scope.names.catalogue.api(key);
        }
        self
    }

    /// The keys of the APIs that a condition selects by `==` or `in`. Empty for any other condition.
    fn apis_of(self, condition: &Expr<Test>) -> Vec<i16> {
        let Expr::Test(Test { path, comparison: Some(comparison), .. }) = condition else {
            return Vec::new();
        };
        let property = Property::find(&path.parts, |property| property.names).map(|(found, _)| found.name());
        let is_api = path.parts.len() == 1 && matches!(property, Some("api" | "api_key"));
        if !is_api || comparison.operator != Operator::Equal {
            return Vec::new();
        }
        let key = |value: &Value| match &value.literal {
            Literal::Word(name) | Literal::Text(name) | Literal::Number(name) => {
                Some(self.scope.names.catalogue.find_api(name)?.key)
            }
            _ => None,
        };
        comparison.values.iter().map(key).collect::<Option<_>>().unwrap_or_default()
    }

    fn check(self, Test { all, path, mut comparison }: Test, notes: &mut Notes) -> Result<Check, QueryError> {
        if let Some(Comparison { operator, values, .. }) = &mut comparison
            && operator.takes_regex()
        {
            let texts = std::mem::take(values).into_iter();
            *values = texts.map(|value| regex(value, self.regexes)).collect::<Result<_, _>>()?;
        }
        let name = path.text();
        let catalogue = self.scope.names.catalogue;
        let comparison_for = |value_type| comparison.clone().map_or_else(|| alone(&path, value_type), Ok);
        let matchers_for =
            |value_type: Type| value_type.matchers(catalogue, &name, &comparison_for(value_type)?);
        let fits = |value_type| matchers_for(value_type).map(drop);
        let wanted = Wanted { name: &name, purpose: purpose(comparison.as_ref()), fits: &fits };
        let column = self.scope.column(&path.parts, wanted, notes)?;
        if comparison.is_none() && column.value_type() == Type::Bytes && !column.is_in_batches() {
            return Err(lacks_operator(&path));
        }
        if all && column.is_text() {
            return Err(QueryError::new("all(…) does not apply to text", path.place()));
        }
        if self.is_in_any && !all && !column.is_property() && column.has_several_in_row() {
            let message = format!(
                "any(…) applies its conditions to the same partition or record, but {name} is in another \
                 array; compare it outside of any(…)"
            );
            return Err(QueryError::new(message, path.place()));
        }
        if column.is("is_answered") {
            notes.add(
                "is_answered says only whether a request expects a response; to find requests whose response is not \
                 in the capture, use unanswered"
                    .to_owned(),
            );
        }
        let comparison = comparison_for(column.value_type())?;
        self.check_unquoted(column.value_type(), &comparison)?;
        note_times(&name, column.value_type(), &comparison, notes);
        // One of the ends, or of the packets, nearly always differs.
        let has_differing_values = column.property().is_some_and(|property| property.has_differing_values);
        let all = all || has_differing_values && comparison.operator == Operator::NotEqual;
        let matchers = matchers_for(column.value_type())?;
        Ok(Check::new(column, path.place(), all, comparison, matchers))
    }

    /// Rejects a string without quotes that is also a name. In tshark, it would compare two fields.
    fn check_unquoted(self, value_type: Type, comparison: &Comparison) -> Result<(), QueryError> {
        for value in &comparison.values {
            if let Some(word) = value_type.unquoted_text(comparison.operator, value)
                && self.scope.names.without_nested().column(word, &mut Vec::new()).is_ok()
            {
                let message = format!(
                    "{word} is a name, and two names cannot be compared; put a string in quotes: \"{word}\""
                );
                return Err(QueryError::new(message, value.place.clone()));
            }
        }
        Ok(())
    }
}

/// Notes times without a zone, and timestamps that seem to be in seconds.
fn note_times(name: &str, value_type: Type, comparison: &Comparison, notes: &mut Notes) {
    let is_time = matches!(value_type, Type::Integer(Unit::Date(_) | Unit::CaptureTime, _));
    for value in &comparison.values {
        let text = match &value.literal {
            Literal::Number(text) => text,
            Literal::Text(text) if is_time => text,
            _ => continue,
        };
        if let Some(TypedTime { first: Moment::At(_), assumes_utc: true, .. }) = TypedTime::parse(text) {
            notes.add(format!("{text} has no time zone; assuming UTC"));
        }
        let is_millis = bare(name).ends_with("timestamp") && value_type != Type::Any;
        if is_millis && text.parse().ok().and_then(epoch_unit) == Some(1_000_000_000) {
            notes.add(format!(
                "the unit of {name} is milliseconds, so {text} is in 1970; did you mean {text}000?"
            ));
        }
    }
}

/// Notes conditions that cannot all be true, since a message has only one value for a name.
fn note_contradictions(parts: &[Condition], notes: &mut Notes) {
    let equalities = Vec::from_iter(parts.iter().filter_map(|part| match part {
        Condition::Check(check) if check.comparison.operator == Operator::Equal => Some(&**check),
        _ => None,
    }));
    let is_set = |name| {
        let is_true = |value: &Value| matches!(&value.literal, Literal::Word(word) if word == "true");
        equalities.iter().any(|check| check.column.is(name) && check.comparison.values.iter().all(is_true))
    };
    if is_set("request") && is_set("response") {
        notes.add(
            "no message is both a request and a response; to compare the fields of a request and its \
             response, write request.NAME and response.NAME"
                .to_owned(),
        );
    }
    for (place, first) in equalities.iter().enumerate() {
        let is_single = first.column.level() == Level::Message && !first.column.has_several(false);
        let contradicts = |second: &&Check| {
            first.column.means_the_same(&second.column)
                && first.matchers.iter().all(|own| second.matchers.iter().all(|other| own.excludes(other)))
        };
        if is_single && first.column.property().is_some() && equalities[place + 1..].iter().any(contradicts) {
            let name = first.column.name();
            notes.add(format!(
                    "a message has only one {name}, so it cannot have both values; to accept either, use {name} in (…)"
                ));
        }
    }
}

fn purpose(comparison: Option<&Comparison>) -> Purpose {
    let values = comparison.map_or(&[][..], |comparison| &comparison.values);
    let is_nothing =
        |value: &Value| is_null(value) || matches!(&value.literal, Literal::Text(text) if text.is_empty());
    if !values.is_empty() && values.iter().all(is_null) {
        Purpose::TestForNull
    } else if values.iter().any(is_nothing) {
        Purpose::CompareWithNothing
    } else {
        Purpose::Compare
    }
}

/// The comparison that a name alone stands for: a flag is set, there is an error, or a record has a value there.
fn alone(path: &Path, value_type: Type) -> Result<Comparison, QueryError> {
    let end = path.place().end;
    let is_error =
        path.parts.last().is_some_and(|last| last.bare.ends_with("error") || last.is("error_code"));
    let (operator, literal) = match value_type {
        Type::Symbol(_) if is_error => (Operator::NotEqual, Literal::Number("0".to_owned())),
        Type::Any | Type::Bytes => (Operator::Equal, Literal::Anything),
        _ if value_type.is_flag() => (Operator::Equal, Literal::Word("true".to_owned())),
        _ => return Err(lacks_operator(path)),
    };
    Ok(Comparison { operator, place: end..end, values: vec![Value { literal, place: end..end }] })
}

fn lacks_operator(path: &Path) -> QueryError {
    let end = path.place().end;
    QueryError::new(format!("expected an operator such as == after {}", path.text()), end..end)
}
