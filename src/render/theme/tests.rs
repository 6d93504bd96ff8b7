//! The contrast of all text on common terminals, computed as WCAG 2 defines it.
//!
//! What is guaranteed: on a known background, every color has a contrast of 4.5 or more on the four dark or the four
//! light terminals below. No color of text reaches that on all eight, so on an unknown background names and
//! docs have 3, which WCAG asks of large text and controls. Bytes, errors and matches have 4.5 there too.
//! Text without a color, such as values, has the color that the terminal has chosen for text; in Solarized
//! light that is a contrast of 4.1.

use super::*;

/// Terminals: name, background, text.
const TERMINALS: [(&str, Background, [u8; 3], [u8; 3]); 8] = [
    ("xterm, black", Background::Dark, [0x00; 3], [0xe5; 3]),
    ("xterm, white", Background::Light, [0xff; 3], [0x00; 3]),
    ("Solarized dark", Background::Dark, [0x00, 0x2b, 0x36], [0x83, 0x94, 0x96]),
    ("Solarized light", Background::Light, [0xfd, 0xf6, 0xe3], [0x65, 0x7b, 0x83]),
    ("VS Code dark", Background::Dark, [0x1e; 3], [0xcc; 3]),
    ("VS Code light", Background::Light, [0xff; 3], [0x33; 3]),
    ("Windows console", Background::Dark, [0x0c; 3], [0xcc; 3]),
    ("macOS Terminal", Background::Light, [0xff; 3], [0x00; 3]),
];

/// Regions whose bytes can be beside each other.
const NEIGHBORS: [(Region, Region); 11] = [
    (Region::Frame, Region::Header),
    (Region::Header, Region::RequestBody),
    (Region::Header, Region::ResponseBody),
    (Region::Header, Region::TaggedFields),
    (Region::RequestBody, Region::TaggedFields),
    (Region::ResponseBody, Region::TaggedFields),
    (Region::RequestBody, Region::RecordBatch),
    (Region::ResponseBody, Region::RecordBatch),
    (Region::RecordBatch, Region::Record),
    (Region::RecordBatch, Region::TaggedFields),
    (Region::Record, Region::TaggedFields),
];

/// A color of the 256-color palette: a cube of 6 x 6 x 6 colors, and 24 grays.
fn color(number: u8) -> [u8; 3] {
    let level = |part: u8| if part == 0 { 0 } else { 55 + 40 * part };
    match number {
        0..16 => panic!("color {number} is different in each terminal"),
        16..232 => [(number - 16) / 36, (number - 16) / 6 % 6, (number - 16) % 6].map(level),
        _ => [8 + 10 * (number - 232); 3],
    }
}

fn linear(color: [u8; 3]) -> [f64; 3] {
    color.map(|part| {
        let part = f64::from(part) / 255.0;
        if part <= 0.040_45 { part / 12.92 } else { ((part + 0.055) / 1.055).powf(2.4) }
    })
}

/// The contrast of two colors, from 1 to 21.
pub fn contrast(a: [u8; 3], b: [u8; 3]) -> f64 {
    let [a, b] = [a, b].map(linear).map(|[red, green, blue]| 0.2126 * red + 0.7152 * green + 0.0722 * blue);
    (a.max(b) + 0.05) / (a.min(b) + 0.05)
}

/// The distance of two colors in CIELAB. One of 2.3 can just be noticed.
fn distance(a: [u8; 3], b: [u8; 3]) -> f64 {
    let lab = |color| {
        let [red, green, blue] = linear(color);
        let scaled = |part: f64| if part > 0.008_856 { part.cbrt() } else { 7.787 * part + 16.0 / 116.0 };
        let x = scaled((0.4124 * red + 0.3576 * green + 0.1805 * blue) / 0.950_47);
        let y = scaled(0.2126 * red + 0.7152 * green + 0.0722 * blue);
        let z = scaled((0.0193 * red + 0.1192 * green + 0.9505 * blue) / 1.088_83);
        [116.0 * y - 16.0, 500.0 * (x - y), 200.0 * (y - z)]
    };
    let squares: f64 = lab(a).iter().zip(lab(b)).map(|(a, b)| (a - b).powi(2)).sum();
    squares.sqrt()
}

const BACKGROUNDS: [Background; 3] = [Background::Unknown, Background::Dark, Background::Light];

#[test]
fn all_text_is_legible_on_common_terminals() {
    assert_eq!((contrast([0; 3], [255; 3]) * 100.0).round(), 2100.0);
    for (name, known, behind, own) in TERMINALS {
        for background in [known, Background::Unknown] {
            for role in Role::all() {
                let Look(_, text, ground) = Look::of(role, background);
                assert!(text.is_some() || ground.is_none(), "{role:?} depends on the terminal");
                let least = match (text, ground, background) {
                    // Text in the terminal's own color is as legible as all other text there.
                    (None, ..) => 4.1,
                    (_, None, Background::Unknown) => 3.0,
                    _ => 4.5,
                };
                let found = contrast(text.map_or(own, color), ground.map_or(behind, color));
                assert!(found >= least, "{name}, {role:?} on {background:?}: {found:.2}");
            }
        }
    }
}

#[test]
fn roles_are_in_the_order_of_their_indexes() {
    assert!(Role::all().map(Role::index).eq(0..Role::COUNT));
}

#[test]
fn values_are_bold_docs_are_gray_and_only_bytes_errors_and_matches_have_a_background() {
    for background in BACKGROUNDS {
        assert!(matches!(Look::of(Role::Value, background), Look(true, None, None)));
        for role in [Role::Doc, Role::Location] {
            assert!(matches!(Look::of(role, background), Look(false, Some(232..), None)));
        }
        for role in Role::all().filter(|role| *role != Role::Diagnostic) {
            let Look(_, _, behind) = Look::of(role, background);
            assert_eq!(
                behind.is_some(),
                matches!(
                    role,
                    Role::Bytes(_)
                        | Role::AlternateBytes(_)
                        | Role::WrongBytes
                        | Role::ChangedBytes
                        | Role::Match
                ),
                "{role:?}"
            );
        }
    }
}

#[test]
fn neighboring_regions_are_told_apart() {
    for background in BACKGROUNDS {
        for role in [Role::Region, Role::Bytes] {
            let shown = |region: Region| {
                let Look(_, text, behind) = Look::of(role(region), background);
                color(behind.or(text).unwrap())
            };
            let is_bright = background == Background::Dark && matches!(role(Region::Frame), Role::Region(_));
            for (a, b) in NEIGHBORS {
                let found = distance(shown(a), shown(b));
                assert!(found >= if is_bright { 40.0 } else { 25.0 }, "{:?} and {b:?}: {found:.0}", role(a));
            }
            for (index, a) in Region::ALL.into_iter().enumerate() {
                for b in &Region::ALL[..index] {
                    assert!(distance(shown(a), shown(*b)) >= 20.0, "{:?} and {b:?}", role(a));
                }
            }
        }
    }
}

#[test]
fn marked_bytes_are_not_taken_for_a_region() {
    for background in BACKGROUNDS {
        let behind = |role| color(Look::of(role, background).2.unwrap());
        for marked in [Role::WrongBytes, Role::ChangedBytes] {
            for role in [Role::Bytes, Role::AlternateBytes].into_iter().flat_map(|role| Region::ALL.map(role))
            {
                assert!(
                    distance(behind(marked), behind(role)) >= 30.0,
                    "{marked:?} and {role:?} on {background:?}"
                );
            }
        }
    }
}

#[test]
fn the_shades_of_a_region_differ_and_are_not_taken_for_a_neighbor() {
    for background in BACKGROUNDS {
        let shades = |region| {
            [Role::Bytes(region), Role::AlternateBytes(region)]
                .map(|role| color(Look::of(role, background).2.unwrap()))
        };
        for region in Region::ALL {
            let [first, second] = shades(region);
            assert!(distance(first, second) >= 10.0, "{region:?} on {background:?}");
        }
        // A region begins with its first shade, after either shade of another.
        for (a, b) in NEIGHBORS.into_iter().flat_map(|(a, b)| [(a, b), (b, a)]) {
            let found = distance(shades(a)[1], shades(b)[0]);
            assert!(found >= 19.0, "{a:?} and {b:?} on {background:?}: {found:.0}");
        }
    }
}
