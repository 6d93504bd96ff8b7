//! The columns of one row.

use std::cmp::Ordering;

use serde_json::Value;

use super::datum::{self, Datum, short};
use crate::analysis::{Lag, Latencies, Users};
use crate::protocol::schema::spelling::bare;
use crate::render::table::{Cell, Table};
use crate::render::theme::Role;

/// The columns of a row, as cells for text and HTML and as members for JSON.
///
/// All rows of a table must get the same titles in the same order. The last row can be the sum of all others. It has
/// no key, and none of the columns that describe a single thing.
pub struct Columns {
    is_sum: bool,
    titles: Vec<&'static str>,
    cells: Vec<Cell>,
    /// The numbers of those cells that do not show them, such as a count of 0, by their places.
    unshown: Vec<(usize, f64)>,
    /// If there are any, the row takes a line for each.
    aspects: Vec<Aspect>,
    members: Vec<Member>,
}

/// A member of the JSON object of a row.
pub struct Member {
    pub key: &'static str,
    pub value: Value,
}

/// What a cell is sorted by.
pub enum Figure {
    /// A size, a duration or a count.
    Quantity(f64),
    /// A name, with the number that it ends with, such as that of a partition.
    Name(String, Option<i64>),
    Missing,
}

impl Figure {
    /// Quantities descend, and names ascend.
    pub fn usual_order(&self, other: &Figure) -> Ordering {
        match (self, other) {
            (Figure::Quantity(own), Figure::Quantity(other)) => other.total_cmp(own),
            (Figure::Name(own, own_number), Figure::Name(other, number)) => {
                (own, own_number).cmp(&(other, number))
            }
            _ => matches!(other, Figure::Quantity(_)).cmp(&matches!(self, Figure::Quantity(_))),
        }
    }

    fn of(cell: &Cell) -> Figure {
        let text = cell.text();
        if cell.is_number() {
            // Such as `>=12` and `35 %`.
            let digits =
                text.trim_start_matches(['>', '<', '=']).split([' ', '%']).next().unwrap_or_default();
            if let Some(number) = cell.value().map(|value| value as f64).or(digits.parse().ok()) {
                return Figure::Quantity(number);
            }
        }
        let name = text.trim_end_matches(|letter: char| letter.is_ascii_digit());
        match text.parse() {
            _ if text.is_empty() || text == "-" => Figure::Missing,
            Ok(number) => Figure::Name(String::new(), Some(number)),
            Err(_) => Figure::Name(name.to_owned(), text[name.len()..].parse().ok()),
        }
    }
}

/// A line of a row that has too much text for columns.
struct Aspect {
    name: &'static str,
    text: String,
}

impl Columns {
    pub(super) fn new(is_sum: bool) -> Columns {
        let mut row = Columns {
            is_sum,
            titles: Vec::new(),
            cells: Vec::new(),
            unshown: Vec::new(),
            aspects: Vec::new(),
            members: Vec::new(),
        };
        row.mark("others", is_sum);
        row
    }

    /// The members for JSON.
    pub fn members(&self) -> &[Member] {
        &self.members
    }

    /// The titles by which rows can be sorted.
    pub fn sortable_titles(self) -> Vec<&'static str> {
        self.titles
    }

    /// The figure in the column with a title, which is given in its [bare] form. `None` without such a column.
    pub fn figure(&self, title: &str) -> Option<Figure> {
        let place = self.titles.iter().position(|own| bare(own) == title)?;
        let unshown = self.unshown.iter().find(|(own, _)| *own == place);
        Some(unshown.map_or_else(|| Figure::of(&self.cells[place]), |(_, number)| Figure::Quantity(*number)))
    }

    pub(super) fn titles(&self) -> Vec<&'static str> {
        let mut titles = self.titles.clone();
        if !self.aspects.is_empty() {
            titles.extend(["aspect", "value"]);
        }
        titles
    }

    pub(super) fn add_to(self, table: &mut Table) {
        if self.aspects.is_empty() {
            return table.push(self.cells);
        }
        for aspect in self.aspects {
            let mut cells = self.cells.clone();
            cells.extend([Cell::plain(aspect.name.to_owned()), Cell::plain(aspect.text)]);
            table.push(cells);
        }
    }

    /// Adds the first column, which says what the row is about. JSON has the parts of that name as members.
    pub(super) fn name(&mut self, title: &'static str, name: Option<String>) {
        self.text(title, name.map_or_else(|| Cell::of(Role::Note, "others"), Cell::plain));
    }

    /// Adds a column.
    pub(super) fn add(&mut self, title: &'static str, key: &'static str, datum: Datum) {
        self.keep_unshown(&datum);
        self.text(title, datum.cell);
        self.json(key, datum.json);
    }

    /// Adds a column that has no meaning for the sum of several rows.
    pub(super) fn single(&mut self, title: &'static str, key: &'static str, datum: Datum) {
        self.keep_unshown(&datum);
        self.single_text(title, datum.cell);
        self.single_json(key, datum.json);
    }

    /// Adds a heading that only `--sort` knows.
    pub(super) fn sort_key(&mut self, title: &'static str, number: u64) {
        self.unshown.push((self.cells.len(), number as f64));
        self.text(title, Cell::right(String::new()));
    }

    fn keep_unshown(&mut self, next: &Datum) {
        if let (Some(number), "") = (next.json.as_f64(), next.cell.text()) {
            self.unshown.push((self.cells.len(), number));
        }
    }

    /// Adds a column that JSON does not need, because it follows from other members.
    pub(super) fn text(&mut self, title: &'static str, cell: Cell) {
        self.titles.push(title);
        self.cells.push(cell);
    }

    /// Adds a column as [`Columns::text`] does, but leaves it empty in the sum.
    pub(super) fn single_text(&mut self, title: &'static str, cell: Cell) {
        self.text(title, if self.is_sum { Cell::plain(String::new()) } else { cell });
    }

    /// Adds a member for which text has no room. The key `produced.bytes` is a member of the object `produced`.
    pub(super) fn json(&mut self, key: &'static str, value: impl Into<Value>) {
        match key.split_once('.') {
            Some((object, key)) => self.object(object)[key] = value.into(),
            None => self.members.push(Member { key, value: value.into() }),
        }
    }

    /// Adds a member as [`Columns::json`] does, unless the row is the sum.
    pub(super) fn single_json(&mut self, key: &'static str, value: impl Into<Value>) {
        if !self.is_sum {
            self.json(key, value);
        }
    }

    /// Adds a member only if it is true.
    pub(super) fn mark(&mut self, key: &'static str, is_set: bool) {
        if is_set {
            self.json(key, true);
        }
    }

    /// The member that is an object with this key. It is added if there is none yet.
    pub(super) fn object(&mut self, key: &'static str) -> &mut Value {
        let known = self.members.iter().position(|member| member.key == key);
        let index = known.unwrap_or_else(|| {
            self.members.push(Member { key, value: Value::Null });
            self.members.len() - 1
        });
        &mut self.members[index].value
    }

    /// Adds a line below the name of the row, unless the text is empty.
    pub(super) fn aspect(&mut self, name: &'static str, text: String) {
        if !text.is_empty() {
            self.aspects.push(Aspect { name, text });
        }
    }

    /// Adds the label of the cluster, which only captures of several clusters have.
    pub(super) fn cluster(&mut self, label: Option<&str>) {
        self.single_text("cluster", datum::name(label).cell);
        if label.is_some() {
            self.single_json("cluster", label);
        }
    }

    /// Adds the name of a single client or the number of several, with these keys for the number and the first.
    pub(super) fn users(&mut self, title: &'static str, [count, first]: [&'static str; 2], users: &Users) {
        let text = match (&users.first, users.count) {
            (Some(name), 1) => short(name),
            (_, 0) => String::new(),
            (_, count) => format!("{count} clients"),
        };
        self.single_text(title, Cell::plain(text));
        self.single_json(count, users.count);
        self.single_json(first, users.first.as_deref());
    }

    /// Adds the percentiles and the maximum of latencies.
    pub(super) fn latencies(&mut self, latencies: &Latencies) {
        for (name, nanoseconds) in datum::percentiles(latencies) {
            self.text(name, datum::time(nanoseconds).cell);
        }
        self.json("latencyNanoseconds", datum::latencies(latencies));
    }

    /// Adds a lag.
    pub(super) fn lag(&mut self, lag: Option<Lag>) {
        self.text("lag", datum::lag_cell(lag));
        for (key, value) in datum::lag_members(lag) {
            self.single_json(key, value);
        }
    }
}
