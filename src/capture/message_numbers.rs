//! Sets of message numbers.

/// A set of message numbers, with one bit for each message of the capture.
#[derive(Default)]
pub struct MessageNumbers(Vec<u64>);

impl MessageNumbers {
    /// Adds a number.
    pub fn add(&mut self, number: u64) {
        let word = (number / 64) as usize;
        if word >= self.0.len() {
            self.0.resize(word + 1, 0);
        }
        self.0[word] |= 1 << (number % 64);
    }

    /// Whether a number was added.
    pub fn has(&self, number: u64) -> bool {
        self.0.get((number / 64) as usize).is_some_and(|word| word >> (number % 64) & 1 == 1)
    }

    /// Whether none was added.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_found_again() {
        let mut numbers = MessageNumbers::default();
        for number in [1, 63, 64, 1000] {
            numbers.add(number);
        }
        assert!([1, 63, 64, 1000].iter().all(|number| numbers.has(*number)));
        assert!(![0, 2, 65, 999, 1001, 100_000].iter().any(|number| numbers.has(*number)));
    }
}
