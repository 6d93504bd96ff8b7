//! The names and docs of fields, which the data of messages refers to by number.
//!
//! The word of a line is a JSON array: name and type, doc, region, kind, depth, and the field's part of a path
//! if that is not the first word of the name. `[#]` stands for the index of an element. If the panel says more
//! than the line, the doc is an array: the summary, and then the panel's paragraphs. The reasons for an encoding are
//! words too, each a string.

use std::io;

use foldhash::HashMap;

/// Further names and docs are repeated in each line. Only unusual input has so many, such as unknown tags.
const MOST: usize = 20_000;

/// The words of a document that have been written so far.
#[derive(Default, Debug)]
pub struct Words {
    numbers: HashMap<Box<[u8]>, usize>,
    /// The numbers by the keys of [`Words::refer_by_key`].
    by_key: HashMap<Box<[u8]>, usize>,
    /// Those that the current message is the first to use.
    new: Vec<u8>,
}

impl Words {
    /// Appends the number of a word, or the word itself if there are too many.
    pub fn refer(&mut self, out: &mut Vec<u8>, word: &[u8]) {
        let next = self.numbers.len();
        let number = match self.numbers.get(word) {
            Some(number) => *number,
            None if next >= MOST => return out.extend_from_slice(word),
            None => {
                self.numbers.insert(word.into(), next);
                self.new.extend_from_slice(if self.new.is_empty() { b"" } else { b"," });
                self.new.extend_from_slice(word);
                next
            }
        };
        out.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
    }

    /// The same for a word that is only made if its key is new. Equal keys must mean equal words.
    pub fn refer_by_key(
        &mut self,
        out: &mut Vec<u8>,
        key: &[u8],
        word: impl FnOnce() -> io::Result<Vec<u8>>,
    ) -> io::Result<()> {
        if let Some(number) = self.by_key.get(key) {
            out.extend_from_slice(itoa::Buffer::new().format(*number).as_bytes());
            return Ok(());
        }
        let word = word()?;
        self.refer(out, &word);
        if let Some(number) = self.numbers.get(&*word).filter(|_| self.by_key.len() < MOST) {
            self.by_key.insert(key.into(), *number);
        }
        Ok(())
    }

    /// Takes the new words, separated by commas.
    pub fn take_new(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_is_written_once_and_the_number_of_words_is_limited() {
        let mut words = Words::default();
        let refer = |words: &mut Words, word: &str| {
            let mut out = Vec::new();
            words.refer(&mut out, word.as_bytes());
            String::from_utf8(out).unwrap()
        };
        let numbers = ["[\"a\"]", "[\"b\"]", "[\"a\"]"].map(|word| refer(&mut words, word));
        assert_eq!(numbers, ["0", "1", "0"]);
        assert_eq!(words.take_new(), b"[\"a\"],[\"b\"]");
        assert_eq!((refer(&mut words, "[\"b\"]").as_str(), words.take_new().len()), ("1", 0));
        for number in 2..MOST {
            refer(&mut words, &number.to_string());
        }
        assert_eq!(refer(&mut words, "[\"c\"]"), "[\"c\"]");
        assert_eq!(refer(&mut words, "[\"a\"]"), "0");
    }
}
