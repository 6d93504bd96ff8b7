// @ts-check
// The bytes of the viewer, with a cell after the frame at which a byte can be appended.

/** The position of that cell is the one after all bytes, since those after the frame are decompressed. */
class AppendingGrid extends Grid {
  /** @returns {number} */
  get frameSize() { return this.message.spaces[0].bytes.length; }
  get lastPosition() { return this.message.size; }
  get isAtEnd() { return this.cursor === this.lastPosition; }

  /** @returns {number} The offset of the cursor in the frame; -1 in decompressed bytes. */
  get offset() {
    if (this.isAtEnd) return this.frameSize;
    return this.cursor < this.frameSize ? this.cursor : -1;
  }

  /** @param {{codec: string, bytes: Uint8Array}} space */
  rowsOf(space) { return Math.ceil((space.bytes.length + (space.codec ? 0 : 1)) / COLUMNS); }

  /** @param {number} position */
  rowOf(position) { return position === this.lastPosition ? Math.floor(this.frameSize / COLUMNS) : super.rowOf(position); }

  /** @param {number} index */
  row(index) {
    const row = super.row(index), position = this.lastPosition;
    if (index === this.rowOf(position)) {
      const cell = element("span.append", { role: "gridcell", id: `byte-${position}`, title: "Append a byte" }, "+");
      row.lastElementChild.before(Object.assign(cell, { position }));
    }
    return row;
  }

  /** @param {number} offset */
  moveToOffset(offset) { this.moveTo(offset < this.frameSize ? offset : this.lastPosition); }

  /** @param {number} distance */
  moveBy(distance) {
    const hasDecompressed = this.frameSize < this.message.size;
    if (this.offset < 0) this.moveTo(Math.min(this.cursor + distance, this.message.size - 1));
    else if (this.isAtEnd && distance > 0 && hasDecompressed) this.moveTo(this.frameSize);
    else this.moveToOffset(this.offset + distance);
  }
}
