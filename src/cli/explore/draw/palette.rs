//! The styles of the screen: those of the text output, as the terminal library has them.

use kdissect::render::Theme;
use kdissect::render::theme::{Look, Role};
use ratatui::style::{Color, Modifier, Style};

/// The styles of all roles.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Palette([Style; Role::COUNT]);

impl Palette {
    /// Converts the styles of a theme.
    pub fn new(theme: &Theme) -> Palette {
        let mut styles = [Style::new(); Role::COUNT];
        for role in Role::all() {
            let is_marked = matches!(
                role,
                Role::Heading | Role::Diagnostic | Role::Note | Role::Match | Role::WrongBytes
            );
            let Look(is_bold, text, behind) = theme.look(role).unwrap_or(Look(is_marked, None, None));
            let style =
                Style { fg: text.map(Color::Indexed), bg: behind.map(Color::Indexed), ..Style::new() };
            styles[role.index()] = if is_bold { style.add_modifier(Modifier::BOLD) } else { style };
        }
        Palette(styles)
    }

    /// The style of a role.
    pub fn style(&self, role: Role) -> Style {
        self.0[role.index()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kdissect::render::message::region::Region;

    #[test]
    fn styles_are_those_of_the_theme() {
        let bold = Style::new().add_modifier(Modifier::BOLD);
        let both = Style::new().fg(Color::Indexed(16)).bg(Color::Indexed(219));
        let (plain, colored) = (Palette::new(&Theme::plain()), Palette::new(&Theme::colored()));
        assert_eq!(plain.style(Role::Region(Region::Header)), Style::new());
        assert_eq!(colored.style(Role::Bytes(Region::Header)), both);
        assert_eq!(plain.style(Role::Heading), bold);
    }
}
