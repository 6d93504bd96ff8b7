//! The look of each role on dark, light and unknown backgrounds.
//!
//! Names have the color of their region, values are bold, and what repeats in every line is gray. Only the
//! byte layout, errors and matches have a color behind them.

use owo_colors::{Style, XtermColors};

use super::{Background, Role};

/// The look of a role: whether it is bold, the color of the text, and the color behind it. Without a color,
/// the terminal's own is used.
///
/// Colors are numbers of the 256-color palette from 16 on. Those below are different in each terminal, and on
/// some backgrounds none of them is legible.
#[derive(Clone, Copy, Debug)]
pub struct Look(pub bool, pub Option<u8>, pub Option<u8>);

const BLACK: u8 = 16;
const WHITE: u8 = 231;
const YELLOW: u8 = 220;
/// Brighter than the color of any region.
const RED: u8 = 160;
const GREEN: u8 = 46;

/// The colors for one background. Those of regions are in the order of the legend.
struct Colors {
    names: [u8; 7],
    behind_bytes: [u8; 7],
    behind_alternate_bytes: [u8; 7],
    bytes: u8,
    gray: u8,
    red: u8,
    green: u8,
    amber: u8,
}

const DARK: Colors = Colors {
    names: [250, 219, 75, 114, 191, 80, 222],
    behind_bytes: [238, 53, 25, 22, 58, 23, 130],
    behind_alternate_bytes: [241, 90, 18, 28, 94, 24, 95],
    bytes: WHITE,
    gray: 246,
    red: 210,
    green: 114,
    amber: 221,
};
const LIGHT: Colors = Colors {
    names: [239, 90, 26, 23, 22, 24, 94],
    behind_bytes: [253, 219, 153, 115, 193, 159, 222],
    behind_alternate_bytes: [250, 176, 110, 158, 150, 116, 179],
    bytes: BLACK,
    gray: 242,
    red: 124,
    green: 22,
    amber: 94,
};
/// Colors of medium brightness, which are legible on dark and on light.
const UNKNOWN: Colors =
    Colors { names: [244, 133, 32, 29, 64, 31, 130], gray: 244, red: 167, green: 29, amber: 130, ..LIGHT };

impl Look {
    /// The look of a role on a background.
    pub(super) fn of(role: Role, background: Background) -> Look {
        let colors = match background {
            Background::Unknown => UNKNOWN,
            Background::Dark => DARK,
            Background::Light => LIGHT,
        };
        let is_known = background != Background::Unknown;
        let text = |color: u8| Look(false, Some(color), None);
        match role {
            Role::Region(region) => text(colors.names[region as usize]),
            Role::Bytes(region) => {
                Look(false, Some(colors.bytes), Some(colors.behind_bytes[region as usize]))
            }
            Role::AlternateBytes(region) => {
                Look(false, Some(colors.bytes), Some(colors.behind_alternate_bytes[region as usize]))
            }
            Role::Branch | Role::Location | Role::Doc | Role::Misread => text(colors.gray),
            Role::Diagnostic if is_known => Look(true, Some(colors.red), None),
            Role::Diagnostic => Look(true, Some(WHITE), Some(LIGHT.red)),
            Role::Note => Look(true, Some(colors.amber), None),
            Role::Value | Role::Heading => Look(true, None, None),
            Role::Removed => text(colors.red),
            Role::Added => text(colors.green),
            Role::Match => Look(true, Some(BLACK), Some(YELLOW)),
            Role::WrongBytes => Look(true, Some(WHITE), Some(RED)),
            Role::ChangedBytes => Look(true, Some(BLACK), Some(GREEN)),
        }
    }
}

impl From<Look> for Style {
    fn from(Look(bold, text, behind): Look) -> Style {
        let style = if bold { Style::new().bold() } else { Style::new() };
        let style = text.map_or(style, |color| style.color(XtermColors::from(color)));
        behind.map_or(style, |color| style.on_color(XtermColors::from(color)))
    }
}
