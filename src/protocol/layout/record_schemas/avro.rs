//! Avro schemas, compiled for the decoder.
//!
//! A schema is JSON. Its types are those of the Avro specification: <https://avro.apache.org/docs/1.12.0/specification/>.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, OnceLock};

use serde_json::{Map, Value as Json};

use super::field::{Detail, Encoding, Logical, Symbols, Unit};
use super::fingerprint::fingerprint;
use crate::protocol::layout::{Field, Layout, MAX_FIELDS, bare};
use crate::protocol::schema::avro_names::full_name;
use crate::support::{escape, text_file};

/// The maximum nesting depth of types, including those of other schemas.
const MAX_DEPTH: usize = 64;

/// Fields that each schema has.
pub(crate) const BRANCH: u16 = 0;
pub(crate) const COUNT: u16 = 1;
pub(crate) const SIZE: u16 = 2;
pub(crate) const ENTRY: u16 = 3;
pub(crate) const MAP_KEY: u16 = 4;
pub(crate) const RAW_BYTES: u16 = 5;

const PRIMITIVES: [(&str, Encoding); 8] = [
    ("null", Encoding::Null),
    ("boolean", Encoding::Bool),
    ("int", Encoding::Int),
    ("long", Encoding::Long),
    ("float", Encoding::Float),
    ("double", Encoding::Double),
    ("bytes", Encoding::Bytes),
    ("string", Encoding::Text),
];

/// An Avro schema.
#[derive(Debug)]
pub struct AvroSchema {
    pub layout: Arc<Layout>,
    /// The whole value.
    pub root: Part,
    /// The records, to which shapes refer by index.
    pub records: Vec<Record>,
    /// The full names of named types, by the fields that have them.
    pub(super) full_names: HashMap<u16, String>,
    fingerprint: OnceLock<[u8; 8]>,
}

/// A record type.
#[derive(Default, Debug)]
pub struct Record {
    pub parts: Vec<Part>,
    /// Whether its values have no bytes.
    pub is_empty: bool,
}

/// A value at a certain place in the schema.
#[derive(Debug)]
pub struct Part {
    /// Its field in the layout.
    pub field: u16,
    pub shape: Shape,
}

/// The type of a value.
#[derive(Debug)]
pub enum Shape {
    Scalar(Encoding),
    /// An enum with this number of symbols.
    Enum(u32),
    /// A record, by its index.
    Record(usize),
    Array(Box<Part>),
    Map(Box<Part>),
    Union(Vec<Part>),
}

impl AvroSchema {
    /// Compiles a schema. `find` returns the text of another schema, given the full name of a type that it
    /// defines.
    ///
    /// # Errors
    /// Returns a description of the first error in the schema.
    pub fn read(text: &str, find: &dyn Fn(&str) -> Option<String>) -> Result<AvroSchema, String> {
        let schema = parse(text)?;
        let detail = |encoding| Detail { encoding, ..Detail::default() };
        let new = |name: &str, type_name: &'static str, doc: &str| {
            Field::new(name.into(), type_name.into(), doc.into())
        };
        let fields = vec![
            new("branch", "union", "number of the value's type in the union"),
            new("count", "long", "number of elements that follow; 0 after the last, negative before a size"),
            new("size", "long", "number of bytes of the elements that follow"),
            new("", "entry", ""),
            new("key", "string", "").with_detail(detail(Encoding::Text)),
            new("", "bytes", ""),
        ];
        let (named, searched) = (HashMap::new(), HashSet::new());
        let mut compiler = Compiler {
            fields,
            records: Vec::new(),
            named,
            searched,
            full_names: HashMap::new(),
            depth: 0,
            find,
        };
        let root = compiler.part(&schema, &Site::default())?;
        let name = compiler.fields[usize::from(root.field)].type_name.clone();
        let Compiler { mut fields, records, full_names, .. } = compiler;
        let logical = fields[usize::from(root.field)].detail.as_ref().and_then(|detail| detail.logical);
        fields[usize::from(RAW_BYTES)].detail = Some(Box::new(Detail { logical, ..detail(Encoding::Rest) }));
        Ok(AvroSchema {
            layout: bare::layout(&name, fields),
            root,
            records,
            full_names,
            fingerprint: OnceLock::new(),
        })
    }

    /// The fingerprint that names it in the single-object encoding.
    pub fn fingerprint(&self) -> [u8; 8] {
        *self.fingerprint.get_or_init(|| fingerprint(self))
    }

    /// Whether values at a place have no bytes.
    pub fn is_empty(&self, part: &Part) -> bool {
        is_empty(&part.shape, &self.records)
    }
}

fn parse(text: &str) -> Result<Json, String> {
    serde_json::from_str(&text_file::json(text)).map_err(|error| format!("not valid JSON: {error}"))
}

fn is_empty(shape: &Shape, records: &[Record]) -> bool {
    match shape {
        Shape::Scalar(encoding) => matches!(encoding, Encoding::Null | Encoding::Fixed(0)),
        Shape::Record(record) => records[*record].is_empty,
        _ => false,
    }
}

/// A place where a type is used.
#[derive(Clone, Default)]
struct Site<'s> {
    name: &'s str,
    doc: &'s str,
    in_union: bool,
    namespace: &'s str,
}

/// A named type.
#[derive(Clone)]
enum Named {
    Record { index: usize, doc: Arc<str> },
    Enum { symbols: Symbols, doc: Arc<str> },
    Fixed { len: u32, logical: Option<(Logical, String)>, doc: Arc<str> },
}

struct Compiler<'f> {
    fields: Vec<Field>,
    records: Vec<Record>,
    named: HashMap<String, Named>,
    /// The names that other schemas were searched for.
    searched: HashSet<String>,
    full_names: HashMap<u16, String>,
    depth: usize,
    find: &'f dyn Fn(&str) -> Option<String>,
}

impl Compiler<'_> {
    fn add(&mut self, field: Field) -> Result<u16, String> {
        if self.fields.len() >= MAX_FIELDS {
            return Err(format!("more than {MAX_FIELDS} fields"));
        }
        self.fields.push(field);
        Ok((self.fields.len() - 1) as u16)
    }

    /// Adds the field of a value.
    fn field(&mut self, site: &Site<'_>, type_name: &str, doc: &str, detail: Detail) -> Result<u16, String> {
        let doc = if site.doc.is_empty() { doc } else { site.doc };
        let (name, type_name) = (escape::line(site.name), escape::line(type_name).into_owned());
        let detail = Detail { in_union: site.in_union, ..detail };
        self.add(Field::new((&*name).into(), type_name.into(), doc.into()).with_detail(detail))
    }

    fn scalar(
        &mut self,
        site: &Site<'_>,
        type_name: &str,
        encoding: Encoding,
        logical: Option<Logical>,
    ) -> Result<Part, String> {
        let detail = Detail { encoding, logical, ..Detail::default() };
        Ok(Part { field: self.field(site, type_name, "", detail)?, shape: Shape::Scalar(encoding) })
    }

    /// Compiles the type of a value.
    fn part(&mut self, schema: &Json, site: &Site<'_>) -> Result<Part, String> {
        if self.depth == MAX_DEPTH {
            return Err(format!("types are nested deeper than {MAX_DEPTH} levels"));
        }
        self.depth += 1;
        let part = self.type_of(schema, site);
        self.depth -= 1;
        part
    }

    fn type_of(&mut self, schema: &Json, site: &Site<'_>) -> Result<Part, String> {
        match schema {
            Json::String(name) => self.by_name(name, site, &Map::new()),
            Json::Array(branches) => self.union(branches, site),
            Json::Object(schema) => match schema.get("type") {
                Some(Json::String(type_name)) => self.object(schema, type_name, site),
                Some(inner) => self.part(inner, site),
                None => Err("a type without \"type\"".to_owned()),
            },
            _ => Err("a type is neither a name, an object nor an array".to_owned()),
        }
    }

    fn object(
        &mut self,
        schema: &Map<String, Json>,
        type_name: &str,
        site: &Site<'_>,
    ) -> Result<Part, String> {
        match type_name {
            "record" | "error" | "enum" | "fixed" => {
                let name = self.define(schema, type_name, site.namespace)?;
                self.use_named(&name, site)
            }
            "array" => {
                let items = schema.get("items").ok_or("an array without \"items\"")?;
                self.container(items, site, |element| format!("[]{element}"), false)
            }
            "map" => {
                let values = schema.get("values").ok_or("a map without \"values\"")?;
                self.container(values, site, |element| format!("map<string, {element}>"), true)
            }
            _ => self.by_name(type_name, site, schema),
        }
    }

    fn container(
        &mut self,
        element: &Json,
        site: &Site<'_>,
        type_name: impl Fn(&str) -> String,
        is_map: bool,
    ) -> Result<Part, String> {
        let name = if is_map { "value" } else { "" };
        let element = self.part(element, &Site { name, namespace: site.namespace, ..Site::default() })?;
        let type_name = type_name(&self.fields[usize::from(element.field)].type_name);
        let field = self.field(site, &type_name, "", Detail { is_map, ..Detail::default() })?;
        let element = Box::new(element);
        Ok(Part { field, shape: if is_map { Shape::Map(element) } else { Shape::Array(element) } })
    }

    fn union(&mut self, branches: &[Json], site: &Site<'_>) -> Result<Part, String> {
        if site.in_union {
            return Err("a union directly within a union".to_owned());
        }
        let site = Site { in_union: true, ..site.clone() };
        let branches =
            branches.iter().map(|branch| self.part(branch, &site)).collect::<Result<Vec<_>, _>>()?;
        let names = branches.iter().map(|branch| &*self.fields[usize::from(branch.field)].type_name);
        let type_name = format!("[{}]", names.collect::<Vec<_>>().join(", "));
        let field = self.field(&site, &type_name, "", Detail::default())?;
        Ok(Part { field, shape: Shape::Union(branches) })
    }

    /// Compiles a primitive type, or a reference to a named one. `schema` has the logical type, if any.
    fn by_name(&mut self, name: &str, site: &Site<'_>, schema: &Map<String, Json>) -> Result<Part, String> {
        let Some((_, encoding)) = PRIMITIVES.into_iter().find(|(known, _)| *known == name) else {
            let name = self.resolve(name, site.namespace)?;
            return self.use_named(&name, site);
        };
        match logical(schema, encoding) {
            Some((logical, name)) => self.scalar(site, &name, encoding, Some(logical)),
            None => self.scalar(site, name, encoding, None),
        }
    }

    /// Returns the full name of a type that is defined in this schema or in another one.
    fn resolve(&mut self, name: &str, namespace: &str) -> Result<String, String> {
        for name in [full_name(name, namespace), name.to_owned()] {
            if !self.named.contains_key(&name)
                && self.searched.insert(name.clone())
                && let Some(text) = (self.find)(&name)
            {
                // The fields that this adds for the whole schema are not used.
                self.part(&parse(&text)?, &Site::default())?;
            }
            if self.named.contains_key(&name) {
                return Ok(name);
            }
        }
        Err(format!("no type {}", escape::quoted(name)))
    }

    fn use_named(&mut self, name: &str, site: &Site<'_>) -> Result<Part, String> {
        let short = name.rsplit('.').next().unwrap_or(name);
        // Only the whole value has the full name.
        let type_name = if site.name.is_empty() && site.namespace.is_empty() { name } else { short };
        self.full_names.insert(self.fields.len() as u16, name.to_owned());
        Ok(match self.named[name].clone() {
            Named::Record { index, doc } => {
                let field = self.field(site, type_name, &doc, Detail::default())?;
                Part { field, shape: Shape::Record(index) }
            }
            Named::Enum { symbols, doc } => {
                let count = symbols.len() as u32;
                let detail = Detail { encoding: Encoding::Int, symbols, ..Detail::default() };
                Part { field: self.field(site, type_name, &doc, detail)?, shape: Shape::Enum(count) }
            }
            Named::Fixed { len, logical, doc } => {
                let encoding = Encoding::Fixed(len);
                let (logical, name) =
                    logical.map_or((None, None), |(logical, name)| (Some(logical), Some(name)));
                let detail = Detail { encoding, logical, ..Detail::default() };
                let field = self.field(site, name.as_deref().unwrap_or(type_name), &doc, detail)?;
                Part { field, shape: Shape::Scalar(encoding) }
            }
        })
    }

    /// Adds a named type. Returns its full name.
    fn define(
        &mut self,
        schema: &Map<String, Json>,
        type_name: &str,
        namespace: &str,
    ) -> Result<String, String> {
        let text = |key: &str| schema.get(key).and_then(Json::as_str);
        let name = text("name").ok_or_else(|| format!("{type_name} without a name"))?;
        let full = full_name(name, text("namespace").unwrap_or(namespace));
        let namespace = full.rsplit_once('.').map_or("", |(namespace, _)| namespace);
        let doc: Arc<str> = text("doc").unwrap_or_default().into();
        let named = match type_name {
            "enum" => {
                let symbols = schema.get("symbols").and_then(Json::as_array);
                let symbols = symbols.ok_or_else(|| format!("enum {full} without \"symbols\""))?;
                let symbol = |(number, symbol): (usize, &Json)| {
                    (number as i64, escape::line(symbol.as_str().unwrap_or_default()).into())
                };
                Named::Enum { symbols: symbols.iter().enumerate().map(symbol).collect(), doc }
            }
            "fixed" => {
                let len = schema.get("size").and_then(Json::as_u64).and_then(|size| u32::try_from(size).ok());
                let len = len.ok_or_else(|| format!("fixed {full} without a valid \"size\""))?;
                Named::Fixed { len, logical: logical(schema, Encoding::Fixed(len)), doc }
            }
            _ => {
                self.records.push(Record::default());
                Named::Record { index: self.records.len() - 1, doc }
            }
        };
        // A record may contain itself.
        let aliases = schema.get("aliases").and_then(Json::as_array).into_iter().flatten();
        for alias in aliases.filter_map(Json::as_str) {
            self.named.entry(full_name(alias, namespace)).or_insert_with(|| named.clone());
        }
        self.named.insert(full.clone(), named.clone());
        if let Named::Record { index, .. } = named {
            let fields = schema.get("fields").and_then(Json::as_array);
            let fields = fields.ok_or_else(|| format!("record {full} without \"fields\""))?;
            let parts = fields.iter().map(|field| {
                let text = |key: &str| field.get(key).and_then(Json::as_str);
                let name = text("name").ok_or_else(|| format!("a field of {full} without a name"))?;
                let site = Site { name, doc: text("doc").unwrap_or_default(), in_union: false, namespace };
                let of_field = |error| format!("{full}.{name}: {error}");
                let schema = field.get("type").ok_or_else(|| of_field("no type".to_owned()))?;
                self.part(schema, &site).map_err(of_field)
            });
            let parts = parts.collect::<Result<Vec<_>, _>>()?;
            let is_empty = parts.iter().all(|part| is_empty(&part.shape, &self.records));
            self.records[index] = Record { parts, is_empty };
        }
        Ok(full)
    }
}

pub(super) fn primitive_name(encoding: Encoding) -> &'static str {
    PRIMITIVES.iter().find(|(_, known)| *known == encoding).map_or("", |(name, _)| name)
}

/// Returns the logical type of a schema and its name, if it is valid for the encoding.
fn logical(schema: &Map<String, Json>, encoding: Encoding) -> Option<(Logical, String)> {
    let name = schema.get("logicalType")?.as_str()?;
    let number = |key: &str| schema.get(key).map_or(Some(0), Json::as_u64);
    let logical = match (name, encoding) {
        ("decimal", Encoding::Bytes | Encoding::Fixed(_)) => {
            let (precision, scale) = (number("precision")?, u32::try_from(number("scale")?).ok()?);
            return Some((Logical::Decimal(scale), format!("decimal({precision}, {scale})")));
        }
        ("big-decimal", Encoding::Bytes) => Logical::BigDecimal,
        ("uuid", Encoding::Text | Encoding::Fixed(16)) => Logical::Uuid,
        ("duration", Encoding::Fixed(12)) => Logical::Duration,
        ("date", Encoding::Int) => Logical::Date,
        ("time-millis", Encoding::Int) => Logical::Time(Unit::Millis),
        ("time-micros", Encoding::Long) => Logical::Time(Unit::Micros),
        ("timestamp-millis", Encoding::Long) => Logical::Timestamp(Unit::Millis),
        ("timestamp-micros", Encoding::Long) => Logical::Timestamp(Unit::Micros),
        ("timestamp-nanos", Encoding::Long) => Logical::Timestamp(Unit::Nanos),
        ("local-timestamp-millis", Encoding::Long) => Logical::LocalTimestamp(Unit::Millis),
        ("local-timestamp-micros", Encoding::Long) => Logical::LocalTimestamp(Unit::Micros),
        ("local-timestamp-nanos", Encoding::Long) => Logical::LocalTimestamp(Unit::Nanos),
        _ => return None,
    };
    Some((logical, name.to_owned()))
}
