//! Copies of trees, for messages that have to wait.

use super::{Tree, new_id};

impl Tree {
    /// A copy without unused memory. Its next section is decoded without the results of this one.
    pub(crate) fn duplicate(&self) -> Tree {
        Tree {
            nodes: self.nodes.clone(),
            layouts: self.layouts.clone(),
            diagnostics: self.diagnostics.clone(),
            buffers: self.buffers.clone(),
            limits: self.limits,
            origin: self.origin,
            sensitive_records: self.sensitive_records,
            mask: self.mask.clone(),
            is_mask_complete: self.is_mask_complete,
            hides_decompressed: self.hides_decompressed,
            section: self.section.clone(),
            next_section: self.next_section.clone(),
            read_as: self.read_as.clone(),
            layouts_id: new_id(),
            has_naming_record: self.has_naming_record,
            ..Tree::default()
        }
    }
}
