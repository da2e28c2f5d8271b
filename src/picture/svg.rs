//! Draws the picture as SVG. Requests go from top to bottom, and the two ways stand side by side. All lengths are pixels.

use std::fmt::Write as _;

use fmp_core::spec::Role;

use super::{Machine, Picture, Way, escaped};

const MARGIN: usize = 24;
/// The distance between two machines, and between two ways.
const GAP: usize = 12;
const WAY_GAP: usize = 48;

/// The width of one character, with room for wide fonts. A picture can't measure its text.
const LETTER: usize = 8;

/// Where each row begins.
const CLIENT_Y: usize = 56;
const ENTRANCE_Y: usize = 112;
const FORK_Y: usize = 180;
const MACHINE_Y: usize = 204;
const PART_Y: usize = MACHINE_Y + 48;
const BELOW_Y: usize = MACHINE_Y + MACHINE_HEIGHT + 20;

const MACHINE_HEIGHT: usize = 128;
const PART_HEIGHT: usize = 26;
const PART_STEP: usize = 44;

const INK: &str = "#1f2937";
const GREY: &str = "#596273";

/// The colour of lines, and that of areas.
type Colours = (&'static str, &'static str);

const fn colours(role: Role) -> Colours {
    match role {
        Role::Main => ("#1d4ed8", "#e8effe"),
        Role::Work => ("#047857", "#e3f6ee"),
        Role::Images => (GREY, "#f1f2f4"),
    }
}

pub(super) fn draw(picture: &Picture) -> String {
    let (mut canvas, mut left, mut spans) = (Canvas::default(), MARGIN, Vec::new());
    for way in &picture.ways {
        let width = canvas.way(way, left, &picture.etcd);
        spans.push((left, left + width));
        left += width + WAY_GAP;
    }
    if let [(_, mains_end), (works_begin, works_end)] = spans[..]
        && picture.has_works
    {
        let y = PART_Y + PART_HEIGHT / 2;
        canvas.arrow((works_begin - 4, y), (mains_end + 4, y), GREY);
        canvas.text((works_begin.midpoint(works_end), BELOW_Y + 18), "every kubelet reaches all apiservers", GREY, "");
    }
    if let Some(storage) = &picture.storage {
        let width = width_of(storage);
        canvas.machine(storage, left, width, colours(Role::Images));
        canvas.arrow((left - 4, PART_Y + PART_HEIGHT / 2), (left + 4 - WAY_GAP, PART_Y + PART_HEIGHT / 2), GREY);
        left += width + WAY_GAP;
    }
    let title = escaped(&picture.title, "&#");
    let (width, height) = ((left - WAY_GAP).max(MARGIN + text_width(&picture.title) * 9 / 8) + MARGIN, BELOW_Y + 40);
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" \
         role=\"img\" font-family=\"Helvetica, Arial, sans-serif\" font-size=\"13\" text-anchor=\"middle\">\n\
         <title>{title}</title>\n\
         <rect width=\"{width}\" height=\"{height}\" rx=\"8\" fill=\"#fff\"/>\n\
         <text x=\"{MARGIN}\" y=\"34\" fill=\"{INK}\" font-size=\"16\" font-weight=\"bold\" text-anchor=\"start\">{title}</text>\n\
         {}</svg>\n",
        canvas.0
    )
}

fn text_width(text: &str) -> usize {
    text.chars().count() * LETTER
}

fn width_of(machine: &Machine) -> usize {
    let texts = [&*machine.name, &machine.address].into_iter().chain(machine.parts.iter().copied());
    texts.map(text_width).max().unwrap_or_default() + 2 * GAP
}

#[derive(Default)]
struct Canvas(String);

impl Canvas {
    /// Draws one way from `left` on, and returns its width.
    fn way(&mut self, way: &Way, left: usize, etcd: &str) -> usize {
        let colours @ (line, _) = colours(way.role);
        let each = way.machines.iter().map(width_of).max().unwrap_or_default();
        let row = way.machines.len() * (each + GAP) - GAP;
        let entrance = way.entrance.iter().flatten().map(|text| text_width(text) + GAP).max().unwrap_or_default();
        // The caption below a single machine is wider than its box.
        let width = row.max(entrance).max(30 * LETTER);
        let middle = left + width / 2;
        self.frame((middle - 48, CLIENT_Y), (96, 30), 15, (line, "#fff"));
        self.text((middle, CLIENT_Y + 20), way.client, INK, "");
        let mut from = CLIENT_Y + 30;
        if let Some([kind, place]) = &way.entrance {
            self.arrow((middle, from), (middle, ENTRANCE_Y), line);
            self.frame((middle - entrance / 2, ENTRANCE_Y), (entrance, 48), 6, colours);
            self.text((middle, ENTRANCE_Y + 20), kind, INK, BOLD);
            self.text((middle, ENTRANCE_Y + 38), place, GREY, "");
            from = ENTRANCE_Y + 48;
        }
        let first = middle - row / 2 + each / 2;
        let last = first + row - each;
        self.path(&format!("M{middle} {from}V{FORK_Y}M{first} {FORK_Y}H{last}"), line);
        for (machine, x) in way.machines.iter().zip((first..).step_by(each + GAP)) {
            self.arrow((x, FORK_Y), (x, MACHINE_Y), line);
            self.machine(machine, x - each / 2, each, colours);
            if way.role == Role::Main && first != last {
                self.path(&format!("M{x} {}V{BELOW_Y}", PART_Y + PART_STEP + PART_HEIGHT), line);
            }
        }
        if way.role == Role::Main {
            self.path(&format!("M{first} {BELOW_Y}H{last}"), line);
            self.text((middle, BELOW_Y + 18), &format!("etcd: {etcd}"), GREY, "");
        }
        width
    }

    fn machine(&mut self, machine: &Machine, left: usize, width: usize, colours @ (line, _): Colours) {
        let middle = left + width / 2;
        self.frame((left, MACHINE_Y), (width, MACHINE_HEIGHT), 6, colours);
        self.text((middle, MACHINE_Y + 20), &machine.name, INK, BOLD);
        self.text((middle, MACHINE_Y + 37), &machine.address, GREY, "");
        for (part, y) in machine.parts.iter().zip((PART_Y..).step_by(PART_STEP)) {
            if y > PART_Y {
                self.arrow((middle, y + PART_HEIGHT - PART_STEP), (middle, y), line);
            }
            self.frame((left + 8, y), (width - 16, PART_HEIGHT), 4, (line, "#fff"));
            self.text((middle, y + 17), part, INK, "");
        }
    }

    fn frame(&mut self, (x, y): (usize, usize), (width, height): (usize, usize), radius: usize, (line, area): Colours) {
        let size = format!("width=\"{width}\" height=\"{height}\" rx=\"{radius}\"");
        _ = writeln!(self.0, "<rect x=\"{x}\" y=\"{y}\" {size} fill=\"{area}\" stroke=\"{line}\"/>");
    }

    fn text(&mut self, (x, y): (usize, usize), text: &str, colour: &str, style: &str) {
        _ = writeln!(self.0, "<text x=\"{x}\" y=\"{y}\" fill=\"{colour}\"{style}>{}</text>", escaped(text, "&#"));
    }

    fn path(&mut self, commands: &str, colour: &str) {
        _ = writeln!(self.0, "<path d=\"{commands}\" fill=\"none\" stroke=\"{colour}\" stroke-width=\"1.5\"/>");
    }

    /// An arrow that points down or to the left.
    fn arrow(&mut self, (x, y): (usize, usize), (to_x, to_y): (usize, usize), colour: &str) {
        let head = if x == to_x { "m-4 -6l4 6l4 -6" } else { "m6 -4l-6 4l6 4" };
        self.path(&format!("M{x} {y}L{to_x} {to_y}{head}"), colour);
    }
}

const BOLD: &str = " font-weight=\"bold\"";
