// @ts-check
// The controls that change the selected field and the selected byte.

/**
 * @typedef {{kind: string} & Record<string, unknown>} Edit An `Edit` of `playground/edit/mod.rs`, or the kind "repair".
 *
 * @typedef {object} Form A `Form` of `playground/edit/form.rs`.
 * @property {string | null} text
 * @property {string | null} hex
 * @property {boolean} isHidden
 * @property {[string, string][]} names
 * @property {boolean | null} null
 * @property {boolean} canAdd
 * @property {boolean} canRemove
 * @property {boolean} isDerived
 */

/** @param {string} id */
const byId = (id) => /** @type {HTMLInputElement} */ (document.getElementById(id));
/** @param {string} id */
const selectById = (id) => /** @type {HTMLSelectElement} */ (document.querySelector(`select#${id}`));

/** @param {number} number @param {number} digits */
const inHex = (number, digits) => number.toString(16).padStart(digits, "0");

/** @type {Form} */
const NO_FORM = { text: null, hex: null, isHidden: false, names: [], null: null, canAdd: false, canRemove: false, isDerived: false };

class Editor {
  /** @type {MarkedPanes | undefined} */
  panes;
  /** The offset of the byte whose first digit has just been typed. */
  halfTyped = -1;
  firstDigit = "";
  /** The offset of the byte in the input. */
  at = 0;
  /** @type {string | undefined} The path of the field in the inputs. */
  path;

  /**
   * @param {(edit: Edit, group?: string) => boolean} apply Consecutive edits of one group replace each other.
   * @param {() => void} endGroup
   * @param {() => void} cancelGroup Takes back the edits of the group that has not ended yet.
   * @param {(path: string) => Form} formOf
   */
  constructor(apply, endGroup, cancelGroup, formOf) {
    this.apply = apply;
    this.endGroup = endGroup;
    this.cancelGroup = cancelGroup;
    this.formOf = formOf;
    /** @type {(id: string, edit: (text: string) => Edit) => void} */
    const typing = (id, edit) => {
      const input = byId(id);
      input.addEventListener("input", () => {
        const digits = input.value.replace(/\s/g, "").length;
        const isUnfinished = id !== "text" && digits % 2 === 1 || id === "byte" && digits === 0;
        input.setAttribute("aria-invalid", String(isUnfinished || !apply(edit(input.value), id)));
      });
      input.addEventListener("focus", () => {
        // The focus may come from another input, which has kept its target.
        if (this.panes) [this.path, this.at] = [this.panes.path, this.panes.grid.offset];
        if (id === "byte") input.select();
      });
      input.addEventListener("blur", () => {
        // What is left of an unfinished value is not what was meant.
        if (input.getAttribute("aria-invalid") === "true") cancelGroup();
        endGroup();
        input.removeAttribute("aria-invalid");
        // Not at once: the control that is being clicked must stay where it is.
        setTimeout(() => this.show());
      });
      input.addEventListener("keydown", ({ key }) => {
        if (key === "Escape") cancelGroup();
        if (key === "Enter" || key === "Escape") this.panes?.[id === "byte" ? "grid" : "tree"].element.focus();
      });
    };
    /** @type {(id: string, type: string, edit: () => Edit) => void} */
    const on = (id, type, edit) => byId(id).addEventListener(type, () => {
      apply(edit());
      this.show();
      if (byId(id).hidden) this.panes?.tree.element.focus();
    });
    typing("text", (text) => ({ kind: "value", path: this.path, text }));
    typing("hex", (hex) => ({ kind: "content", path: this.path, hex }));
    typing("byte", (hex) => this.splice(1, hex));
    on("names", "change", () => ({ kind: "value", path: this.path, text: byId("names").value }));
    on("null", "change", () => ({ kind: "null", path: this.path, null: byId("null").checked }));
    on("add", "click", () => ({ kind: "add", path: this.path }));
    on("remove", "click", () => ({ kind: "remove", path: this.path }));
    on("insert", "click", () => this.splice(0, "00"));
    byId("delete").addEventListener("click", () => this.remove(this.at));
  }

  /** @param {MarkedPanes} panes */
  attach(panes) {
    this.panes = panes;
    panes.onselect = () => this.show();
    panes.grid.element.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => this.onByteKey(event));
    panes.grid.element.addEventListener("click", () => this.endByte());
    const toValue = () => ["text", "hex", "add", "remove"].map(byId).find((input) => !input.hidden && !input.disabled)?.focus();
    panes.tree.element.addEventListener("dblclick", toValue);
    panes.tree.element.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => {
      if (!["e", "F2"].includes(event.key) || event.ctrlKey || event.altKey || event.metaKey) return;
      event.preventDefault();
      toValue();
      if (document.activeElement instanceof HTMLInputElement) document.activeElement.select();
    });
    this.show();
  }

  /** The bytes of the frame, with zeros for hidden ones. */
  get bytes() { return this.panes?.message.spaces[0].bytes ?? new Uint8Array(); }

  /** @param {number} count @param {string} hex @returns {Edit} */
  splice(count, hex) {
    return { kind: "bytes", at: this.at, delete: count, hex };
  }

  /** Deletes a byte, if there is one. The cursor stays on a byte, so that the next one can be deleted. @param {number} at */
  remove(at) {
    if (at < 0 || at >= this.bytes.length) return;
    this.apply({ kind: "bytes", at, delete: 1, hex: "" });
    this.panes?.grid.moveToOffset(Math.min(at, this.bytes.length - 1));
  }

  endByte() {
    this.halfTyped = -1;
    this.endGroup();
  }

  /** Two digits replace a byte, as in a hex editor. @param {KeyboardEvent} event */
  onByteKey(event) {
    const { key } = event, { at } = this;
    if (event.ctrlKey || event.altKey || event.metaKey || key === "Shift" || byId("byte").disabled) return;
    const isSecond = this.halfTyped === at;
    if (/^[0-9a-f]$/i.test(key)) {
      const low = inHex(this.bytes[at] ?? 0, 2)[1];
      const hex = isSecond ? `${this.firstDigit}${key}` : `${key}${low}`;
      if (!isSecond) this.endGroup();
      this.apply(this.splice(1, hex), "digits");
      [this.halfTyped, this.firstDigit] = [at, key];
      if (isSecond) {
        this.endByte();
        this.panes?.grid.moveToOffset(at + 1);
      }
    } else {
      if (key === "Escape" && isSecond) this.cancelGroup();
      this.endByte();
      if (key === "Insert" || key === "+") this.apply(this.splice(0, "00"));
      else if (key === "Backspace" && at === this.bytes.length) this.remove(at - 1);
      else if (key === "Delete" || key === "Backspace") this.remove(at);
      else return;
    }
    event.preventDefault();
  }

  /** Fills in the controls, except the one in which somebody is typing. */
  show() {
    const { panes } = this;
    if (!panes) return;
    /** @type {(id: string, value: string) => void} */
    const fill = (id, value) => { if (byId(id) !== document.activeElement) byId(id).value = value; };
    // While somebody types, the target stays, even if the frame no longer has it.
    const isTyping = ["text", "hex", "byte"].some((id) => byId(id) === document.activeElement);
    const { path } = panes, at = panes.grid.offset;
    if (!isTyping) [this.path, this.at] = [path, at];
    const form = path === undefined ? NO_FORM : this.formOf(path);
    const hasValue = form.text !== null || form.hex !== null;
    byId("field").textContent = path === undefined ? "" : panes.message.name(panes.selected).split(" ")[0];
    byId("field").title = path ?? "";
    byId("field").hidden = path === undefined;
    fill("text", form.text ?? "");
    fill("hex", form.hex ?? "");
    byId("text").placeholder = form.isHidden ? "hidden" : form.null ? "null" : "";
    byId("text").hidden = form.text === null && byId("text") !== document.activeElement;
    byId("hex").hidden = form.hex === null;
    const names = selectById("names");
    names.hidden = form.names.length === 0 || form.isHidden;
    names.replaceChildren(...form.names.map(([value, name]) => new Option(name, value)));
    names.value = form.text ?? "";
    byId("null-label").hidden = form.null === null;
    byId("null").checked = form.null === true;
    byId("add").hidden = !form.canAdd;
    byId("remove").hidden = !form.canRemove;
    const remark = byId("field-remark");
    remark.hidden = hasValue || form.canAdd || form.canRemove || form.null !== null;
    remark.textContent = form.isDerived ? "This follows from other fields. It can only be changed as bytes."
      : "Select a field with a value to change it (e), or a byte and type hex digits.";

    const isInFrame = at >= 0;
    byId("offset").textContent = isInFrame ? `byte 0x${inHex(at, 4)}` : "decompressed byte";
    for (const id of ["byte", "insert"]) byId(id).disabled = !isInFrame;
    byId("delete").disabled = !isInFrame || panes.grid.isAtEnd;
    fill("byte", byId("delete").disabled ? "" : panes.message.hidden[at] === 1 ? "**" : inHex(this.bytes[at], 2));
  }
}
