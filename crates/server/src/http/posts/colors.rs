//! Reads what the colours of a Slack message's attachments say about an alert.

use chat::pager::Severity;
use serde_json::Value;

/// A colour that has a meaning.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Hue {
    /// A recovery.
    Green,
    /// A warning. It includes orange.
    Yellow,
    /// An outage.
    Red,
}

impl Hue {
    /// Reads the name or the hexadecimal code in an attachment's `color`.
    pub fn of(attachment: &Value) -> Option<Self> {
        let color = attachment["color"].as_str()?.trim().trim_start_matches('#').to_ascii_lowercase();
        let [_, red, green, blue] = match (color.as_str(), u32::from_str_radix(&color, 16), color.len()) {
            ("good" | "green", ..) => return Some(Self::Green),
            ("warning" | "yellow" | "orange", ..) => return Some(Self::Yellow),
            ("danger" | "red", ..) => return Some(Self::Red),
            (_, Ok(rgb), 6) => rgb.to_be_bytes().map(u32::from),
            (_, Ok(rgb), 3) => [0, rgb >> 8, rgb >> 4 & 15, rgb & 15],
            _ => return None,
        };
        // The margins keep out grey, turquoise and purple.
        if 4 * green > 5 * red.max(blue) {
            Some(Self::Green)
        } else if 2 * red <= 3 * blue {
            None
        } else if 3 * green > red + 2 * blue {
            Some(Self::Yellow)
        } else {
            Some(Self::Red)
        }
    }
}

/// Returns the severity of the worst colour in a message.
pub fn severity_of_colors(payload: &Value) -> Option<Severity> {
    match payload["attachments"].as_array()?.iter().filter_map(Hue::of).max()? {
        Hue::Green => None,
        Hue::Yellow => Severity::new("warning"),
        Hue::Red => Severity::new("critical"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_colours_of_monitors_have_their_meanings() {
        for (hue, colors) in [
            (Some(Hue::Red), "danger #DD0000 #D63232 #e01e5a #a30200 #f00 E45959"),
            (Some(Hue::Yellow), "Warning #daa038 #ffa500 #FFC859 #ff0 #ECB22E"),
            (Some(Hue::Green), "good #36a64f #2eb886"),
            (None, "#439FE0 #808080 #000 #fff #800080 none"),
        ] {
            for color in colors.split(' ') {
                assert_eq!(Hue::of(&serde_json::json!({ "color": color })), hue, "{color}");
            }
        }
    }
}
