//! Whether the terminal is dark or light, for colors that are legible on it.

use std::env;
use std::io::{self, IsTerminal};

use terminal_colorsaurus::{QueryOptions, ThemeMode, theme_mode};

use kdissect::render::theme::Background;

/// The background of the terminal: from the variable `COLORFGBG`, or else the terminal is asked. In a pipe only the
/// variable says something.
pub fn background() -> Background {
    if let Some(background) = env::var("COLORFGBG").ok().and_then(|colors| stated(&colors)) {
        return background;
    }
    if !io::stdout().is_terminal() {
        return Background::Unknown;
    }
    match theme_mode(QueryOptions::default()) {
        Ok(ThemeMode::Dark) => Background::Dark,
        Ok(ThemeMode::Light) => Background::Light,
        Err(_) => Background::Unknown,
    }
}

/// The background that `COLORFGBG` names: its last part is one of the 16 colors of the terminal, as in `15;0`.
fn stated(colors: &str) -> Option<Background> {
    match colors.rsplit(';').next()?.parse().ok()? {
        0..=6 | 8 => Some(Background::Dark),
        7 | 9..=15 => Some(Background::Light),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_variable_names_the_background_last() {
        let dark = ["15;0", "12;default;8", "7;0"].map(stated);
        assert_eq!(dark, [Some(Background::Dark); 3]);
        assert_eq!(["0;15", "0;default;7"].map(stated), [Some(Background::Light); 2]);
        assert_eq!(["", "15", "0;default", "0;16", "0;-1"].map(stated)[2..], [None; 3]);
    }
}
