//! What a repair has changed at a field.

/// The difference between a field of a repaired message and what its sender wrote.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Correction {
    /// Its bytes were wrong or missing. For a string, bytes or an array, they are those of the length.
    Replaced {
        /// The bytes of the sender.
        written: Box<[u8]>,
        /// The right ones.
        meant: Box<[u8]>,
    },
    /// It is a length or a checksum that has changed along with what it covers.
    Recalculated {
        /// The bytes of the sender.
        written: Box<[u8]>,
        /// The right ones.
        meant: Box<[u8]>,
    },
    /// Its value is not known, so it has its default.
    Defaulted {
        /// The bytes of the sender, which are usually none.
        written: Box<[u8]>,
        /// Those of the default.
        meant: Box<[u8]>,
    },
    /// Bytes next to it belonged to no field.
    Removed {
        /// The bytes.
        extra: Box<[u8]>,
        /// Whether they followed it.
        is_after: bool,
    },
    /// It was written elsewhere.
    Moved,
    /// It is data that was compressed anew.
    Compressed {
        /// The format that it had, if Kafka does not read that.
        was: Option<&'static str>,
    },
    /// It begins a body that had the layout of another version.
    Converted {
        /// That version.
        from: i16,
        /// The names of its fields and tags that are left out.
        dropped: Box<[String]>,
    },
    /// The bytes are not given, since they may be part of a secret.
    Concealed {
        /// Whether the field has got its default.
        is_default: bool,
    },
}

impl Correction {
    /// The same for a message that has a secret.
    pub(crate) fn without_bytes(&self) -> Correction {
        match self {
            Correction::Moved | Correction::Compressed { .. } | Correction::Converted { .. } => self.clone(),
            _ => Correction::Concealed { is_default: matches!(self, Correction::Defaulted { .. }) },
        }
    }
}
