//! The columns of one row.

use std::borrow::Cow;

use serde_json::Value;

use super::Figure;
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
    titles: Vec<Cow<'static, str>>,
    cells: Vec<Cell>,
    /// What each cell is sorted by.
    figures: Vec<Figure>,
    /// The number of columns at the start that say what the row is about.
    pub(super) keys: usize,
    /// If there are any, the row takes a line for each.
    aspects: Vec<Aspect>,
    members: Vec<Member>,
}

/// A member of the JSON object of a row.
pub struct Member {
    pub key: &'static str,
    pub value: Value,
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
            figures: Vec::new(),
            keys: 0,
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
    pub fn sortable_titles(self) -> Vec<Cow<'static, str>> {
        self.titles
    }

    /// The figure in the column with a title, which is given in its [bare] form. `None` without such a column.
    pub(in crate::analysis) fn figure(mut self, title: &str) -> Option<Figure> {
        let place = self.titles.iter().position(|own| bare(own) == title)?;
        Some(self.figures.swap_remove(place))
    }

    pub(super) fn titles(&self) -> Vec<Cow<'static, str>> {
        let mut titles = self.titles.clone();
        if !self.aspects.is_empty() {
            titles.extend(["aspect", "value"].map(Cow::Borrowed));
        }
        titles
    }

    /// What the row is about.
    pub(super) fn label(&self) -> String {
        Vec::from_iter(self.cells[..self.keys].iter().map(Cell::text)).join("+")
    }

    /// Says how many rows it stands for, if it is the sum.
    pub(super) fn count_others(&mut self, rows: usize) {
        if self.is_sum {
            self.cells[0] = Cell::of(Role::Note, &format!("others ({rows})"));
        }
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

    /// Adds a column at the start, which says what the row is about. JSON has the parts of that name as members.
    pub(super) fn name(&mut self, title: impl Into<Cow<'static, str>>, name: Option<String>) {
        let others = if self.keys == 0 { "others" } else { "" };
        self.keys += 1;
        self.text(title, name.map_or_else(|| Cell::of(Role::Note, others), Cell::plain));
    }

    /// Adds a column.
    pub(super) fn add(&mut self, title: &'static str, key: &'static str, datum: Datum) {
        self.push(title.into(), Figure::of(&datum), datum.cell);
        self.json(key, datum.json);
    }

    /// Adds a column that has no meaning for the sum of several rows.
    pub(super) fn single(&mut self, title: &'static str, key: &'static str, datum: Datum) {
        if self.is_sum {
            self.single_text(title, datum.cell);
        } else {
            self.add(title, key, datum);
        }
    }

    /// Adds a heading that only `--sort` knows.
    pub(super) fn sort_key(&mut self, title: impl Into<Cow<'static, str>>, figure: Figure) {
        self.push(title.into(), figure, Cell::right(String::new()));
    }

    /// Sets what the last column is sorted by.
    pub(super) fn sort_by(&mut self, figure: Figure) {
        if let Some(last) = self.figures.last_mut() {
            *last = figure;
        }
    }

    /// Adds a column that JSON does not need, because it follows from other members.
    pub(super) fn shown(&mut self, title: &'static str, datum: Datum) {
        self.push(title.into(), Figure::of(&datum), datum.cell);
    }

    /// Adds a column as [`Columns::shown`] does, for words.
    pub(super) fn text(&mut self, title: impl Into<Cow<'static, str>>, cell: Cell) {
        self.push(title.into(), Figure::name(cell.text()), cell);
    }

    fn push(&mut self, title: Cow<'static, str>, figure: Figure, cell: Cell) {
        self.titles.push(title);
        self.figures.push(figure);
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
        if users.count > 1 {
            self.sort_by(Figure::Quantity(users.count as f64));
        }
        self.single_json(count, users.count);
        self.single_json(first, users.first.as_deref());
    }

    /// Adds the percentiles and the maximum of latencies.
    pub(super) fn latencies(&mut self, latencies: &Latencies) {
        for (name, nanoseconds) in datum::percentiles(latencies) {
            self.shown(name, datum::time(nanoseconds));
        }
        self.json("latencyNanoseconds", datum::latencies(latencies));
    }

    /// Adds a lag.
    pub(super) fn lag(&mut self, lag: Option<Lag>) {
        self.shown("lag", datum::known(lag.map(|lag| lag.records)).shown_as(datum::lag_cell(lag)));
        for (key, value) in datum::lag_members(lag) {
            self.single_json(key, value);
        }
    }
}
