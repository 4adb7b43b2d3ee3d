//! The lines that messages travel on: SVG paths that can also be sampled at any fraction of their length.

use std::fmt;

/// A point in scene units.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Point {
    pub x: f64,
    pub y: f64,
}

impl Point {
    pub fn new(x: f64, y: f64) -> Point {
        Point { x, y }
    }

    fn distance(self, other: Point) -> f64 {
        (self.x - other.x).hypot(self.y - other.y)
    }

    fn toward(self, other: Point, share: f64) -> Point {
        Point { x: self.x + (other.x - self.x) * share, y: self.y + (other.y - self.y) * share }
    }
}

/// Formats the point as `x y` for SVG.
impl fmt::Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        write!(f, "{} {}", round_to_hundredths(self.x), round_to_hundredths(self.y))
    }
}

/// Formats a coordinate for SVG, rounded to hundredths.
pub fn svg_number(value: f64) -> String {
    round_to_hundredths(value).to_string()
}

/// An SVG path of straight and curved segments, with its length.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Path {
    /// The `d` attribute of the SVG path.
    pub d: String,
    points: Vec<Point>,
    /// The distance from the start of the path to each of its points.
    lengths: Vec<f64>,
}

/// How many straight segments approximate a curve when measuring it.
const CURVE_PIECES: usize = 24;
const CORNER_PIECES: usize = 4;

impl Path {
    /// Starts a path at (x, y).
    pub fn from(x: f64, y: f64) -> Path {
        let start = Point { x, y };
        let mut path = Path { d: format!("M{start}"), ..Path::default() };
        path.push(start);
        path
    }

    /// Adds a straight segment to (x, y).
    pub fn line(mut self, x: f64, y: f64) -> Path {
        let end = Point { x, y };
        self.d += &format!("L{end}");
        self.push(end);
        self
    }

    /// Adds a cubic Bézier curve.
    pub fn curve(mut self, first: (f64, f64), second: (f64, f64), to: (f64, f64)) -> Path {
        let from = self.end();
        let [first, second, to] = [first, second, to].map(|(x, y)| Point { x, y });
        self.d += &format!("C{first} {second} {to}");
        for piece in 1..=CURVE_PIECES {
            let t = piece as f64 / CURVE_PIECES as f64;
            let u = 1.0 - t;
            let mix = |a: f64, b: f64, c: f64, d: f64| u * u * u * a + 3.0 * u * u * t * b + 3.0 * u * t * t * c + t * t * t * d;
            self.push(Point::new(mix(from.x, first.x, second.x, to.x), mix(from.y, first.y, second.y, to.y)));
        }
        self
    }

    /// Adds a straight piece to (x, y) and a round corner towards (next_x, next_y).
    pub fn corner(mut self, x: f64, y: f64, next_x: f64, next_y: f64, radius: f64) -> Path {
        let corner = Point::new(x, y);
        let from = self.end();
        let next = Point::new(next_x, next_y);
        let radius = radius.min(from.distance(corner)).min(next.distance(corner));
        let enter = corner.toward(from, radius / from.distance(corner).max(1e-9));
        let leave = corner.toward(next, radius / next.distance(corner).max(1e-9));
        self.d += &format!("L{enter}Q{corner} {leave}");
        self.push(enter);
        for piece in 1..=CORNER_PIECES {
            let t = piece as f64 / CORNER_PIECES as f64;
            let u = 1.0 - t;
            let mix = |a: f64, b: f64, c: f64| u * u * a + 2.0 * u * t * b + t * t * c;
            self.push(Point::new(mix(enter.x, corner.x, leave.x), mix(enter.y, corner.y, leave.y)));
        }
        self
    }

    /// Appends another path, which must begin where this one ends.
    pub fn then(mut self, other: &Path) -> Path {
        self.d.push_str(&other.d.replacen('M', "L", 1));
        for point in &other.points {
            self.push(*point);
        }
        self
    }

    /// Returns the path in reverse. Reversed paths are only sampled, never drawn, so `d` stays empty.
    pub fn reversed(&self) -> Path {
        let mut path = Path::default();
        for point in self.points.iter().rev() {
            path.push(*point);
        }
        path
    }

    pub fn length(&self) -> f64 {
        self.lengths.last().copied().unwrap_or(0.0)
    }

    pub fn end(&self) -> Point {
        self.points.last().copied().unwrap_or_default()
    }

    /// The point at a fraction of the length, from 0 to 1.
    pub fn at(&self, fraction: f64) -> Point {
        self.at_length(fraction.clamp(0.0, 1.0) * self.length())
    }

    /// The point at a distance from the beginning.
    pub fn at_length(&self, distance: f64) -> Point {
        let next = self.lengths.partition_point(|l| *l < distance);
        let (Some(to), Some(to_length)) = (self.points.get(next), self.lengths.get(next)) else { return self.end() };
        let Some(before) = next.checked_sub(1) else { return *to };
        let (Some(from), Some(from_length)) = (self.points.get(before), self.lengths.get(before)) else { return *to };
        let span = to_length - from_length;
        if span <= 0.0 { *to } else { from.toward(*to, (distance - from_length) / span) }
    }

    /// The direction at a fraction of the length, as a unit vector.
    pub fn heading(&self, fraction: f64) -> Point {
        let way = fraction.clamp(0.0, 1.0) * self.length();
        let (before, after) = (self.at_length((way - 1.0).max(0.0)), self.at_length((way + 1.0).min(self.length())));
        let length = before.distance(after).max(1e-9);
        Point::new((after.x - before.x) / length, (after.y - before.y) / length)
    }

    fn push(&mut self, point: Point) {
        let way = self.points.last().map_or(0.0, |last| self.length() + last.distance(point));
        self.points.push(point);
        self.lengths.push(way);
    }
}

/// Rounds a coordinate to hundredths, which is finer than any screen shows.
pub fn round_to_hundredths(value: f64) -> f64 {
    // Adding zero turns -0 into 0, which SVG would otherwise print with its sign.
    (value * 100.0).round() / 100.0 + 0.0
}
