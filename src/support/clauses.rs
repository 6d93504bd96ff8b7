//! A text of several statements. A line joins them with semicolons, and a report makes a sentence of each.

use std::fmt;

/// Statements without capitals and periods. It is displayed as one line.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Clauses(Vec<String>);

/// Makes [`Clauses`] from a format string for each clause.
macro_rules! clauses {
    ($($clause:literal),+ $(,)?) => {
        $crate::support::clauses::Clauses::default()$(.and(format!($clause)))+
    };
}
pub(crate) use clauses;

impl Clauses {
    /// Joins texts. Each but the first starts with `link`, such as "or ".
    pub fn linked(texts: impl IntoIterator<Item = Clauses>, link: &str) -> Clauses {
        texts.into_iter().reduce(|all, next| all.and(next.prefixed(link))).unwrap_or_default()
    }

    /// Appends clauses.
    pub fn push(&mut self, more: impl Into<Clauses>) {
        self.0.extend(more.into().0);
    }

    /// Returns these clauses, followed by more.
    #[must_use]
    pub fn and(mut self, more: impl Into<Clauses>) -> Clauses {
        self.push(more);
        self
    }

    /// Puts words at the start of the first clause.
    #[must_use]
    pub fn prefixed(mut self, words: &str) -> Clauses {
        if let Some(first) = self.0.first_mut() {
            first.insert_str(0, words);
        }
        self
    }

    /// Puts words at the end of the last clause.
    #[must_use]
    pub fn suffixed(mut self, words: &str) -> Clauses {
        if let Some(last) = self.0.last_mut() {
            last.push_str(words);
        }
        self
    }

    /// Whether any clause has these words.
    pub fn contains(&self, words: &str) -> bool {
        self.iter().any(|clause| clause.contains(words))
    }

    /// The clauses in order.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }
}

impl From<String> for Clauses {
    fn from(clause: String) -> Clauses {
        Clauses(vec![clause])
    }
}

impl From<&str> for Clauses {
    fn from(clause: &str) -> Clauses {
        clause.to_owned().into()
    }
}

impl fmt::Display for Clauses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join("; "))
    }
}
