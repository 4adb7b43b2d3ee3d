//! Paints a display list on the canvas over the stage.

use kafka_playground::scene::compose::{DisplayList, DrawCommand};
use kafka_playground::scene::layout::Layout;
use kafka_playground::scene::path::{Point, svg_number};
use kafka_playground::scene::theme::Ink;
use std::f64::consts::TAU;
use wasm_bindgen::{JsCast, JsValue};
use web_sys::{CanvasRenderingContext2d, Document, Element, HtmlCanvasElement, HtmlElement, Window};

/// The highest device pixel ratio at which the canvas is rendered.
const MAX_PIXEL_RATIO: f64 = 2.0;
/// The width and height of a digit in the sprite sheet.
const DIGIT_SIZE_PX: (f64, f64) = (8.0, 14.0);
/// The colours of digits, one for each row of the sprite sheet.
const DIGIT_COLOURS: [Ink; 2] = [Ink::OnRecord, Ink::OnLeader];

pub(crate) struct Painter {
    window: Window,
    document: Document,
    pub(super) canvas: HtmlCanvasElement,
    context: CanvasRenderingContext2d,
    sprites: HtmlCanvasElement,
    /// The width of a digit.
    advance: f64,
    colours: Vec<String>,
    ratio: f64,
    size: (u32, u32),
    scale: f64,
    labels: Vec<(Element, Element, Element)>,
    shown: Vec<String>,
}

impl Painter {
    pub(crate) fn new(canvas: HtmlCanvasElement) -> Option<Painter> {
        let window = web_sys::window()?;
        let document = window.document()?;
        let context = canvas.get_context("2d").ok()??.dyn_into::<CanvasRenderingContext2d>().ok()?;
        let sprites = document.create_element("canvas").ok()?.dyn_into::<HtmlCanvasElement>().ok()?;
        let mut painter = Painter {
            window,
            document,
            canvas,
            context,
            sprites,
            advance: 6.1,
            colours: Vec::new(),
            ratio: 1.0,
            size: (0, 0),
            scale: 0.0,
            labels: Vec::new(),
            shown: Vec::new(),
        };
        painter.reload_colours();
        Some(painter)
    }

    /// Reloads the theme's colours.
    pub(crate) fn reload_colours(&mut self) {
        self.colours = Ink::ALL.iter().map(|ink| self.look_up(*ink).unwrap_or_else(|| "#808080".to_owned())).collect();
        self.scale = 0.0;
    }

    /// Resolves a theme colour to its actual value. This needs a temporary element beside the canvas, because the browser computes a CSS
    /// custom property's colour only for an element that uses it.
    fn look_up(&self, ink: Ink) -> Option<String> {
        let parent = self.canvas.parent_element()?;
        let probe = self.document.create_element("span").ok()?.dyn_into::<HtmlElement>().ok()?;
        let value = ["var(", ink.property(), ")"].concat();
        probe.style().set_property("color", &value).ok()?;
        parent.append_child(&probe).ok()?;
        let colour = self.window.get_computed_style(&probe).ok().flatten().and_then(|style| style.get_property_value("color").ok());
        probe.remove();
        colour
    }

    fn colour(&self, ink: Ink) -> &str {
        self.colours.get(ink as usize).map_or("#808080", String::as_str)
    }

    /// Resizes the canvas to its CSS box. Yew must not do this, because setting the size clears the canvas.
    fn fit(&mut self, scale: f64) {
        let ratio = self.window.device_pixel_ratio().clamp(1.0, MAX_PIXEL_RATIO);
        let (w, h) = (f64::from(self.canvas.client_width()), f64::from(self.canvas.client_height()));
        let size = ((w * ratio).round() as u32, (h * ratio).round() as u32);
        if size != self.size {
            self.canvas.set_width(size.0);
            self.canvas.set_height(size.1);
            self.size = size;
        }
        if (ratio, scale) != (self.ratio, self.scale) {
            self.ratio = ratio;
            self.scale = scale;
            self.draw_sprites();
        }
    }

    /// The distance from the top of the canvas to the top of the SVG scene, in CSS pixels. A banner above the scene increases it.
    fn scene_top_offset(&self) -> f64 {
        let scene = self.canvas.previous_element_sibling();
        scene.map_or(0.0, |scene| scene.get_bounding_client_rect().top() - self.canvas.get_bounding_client_rect().top())
    }

    fn draw_sprites(&mut self) {
        let k = self.ratio * self.scale;
        self.sprites.set_width((DIGIT_SIZE_PX.0 * 10.0 * k).ceil() as u32);
        self.sprites.set_height((DIGIT_SIZE_PX.1 * DIGIT_COLOURS.len() as f64 * k).ceil() as u32);
        let Some(context) = self.sprites.get_context("2d").ok().flatten().and_then(|c| c.dyn_into::<CanvasRenderingContext2d>().ok())
        else {
            return;
        };
        let family = self
            .document
            .body()
            .and_then(|body| self.window.get_computed_style(&body).ok().flatten())
            .and_then(|style| style.get_property_value("font-family").ok())
            .filter(|family| !family.is_empty())
            .unwrap_or_else(|| "sans-serif".to_owned());
        let _ = context.set_transform(k, 0.0, 0.0, k, 0.0, 0.0);
        context.set_font(&["11px ", &family].concat());
        context.set_text_align("center");
        for (line, ink) in DIGIT_COLOURS.iter().enumerate() {
            context.set_fill_style_str(self.colour(*ink));
            for digit in 0..10_u8 {
                let (x, y) = (DIGIT_SIZE_PX.0 * (f64::from(digit) + 0.5), DIGIT_SIZE_PX.1 * line as f64 + 10.8);
                let _ = context.fill_text(&digit.to_string(), x, y);
            }
        }
        if let Ok(measure) = context.measure_text("0") {
            self.advance = measure.width();
        }
    }

    pub(crate) fn paint(&mut self, list: &DisplayList, layout: &Layout) {
        self.fit(layout.scale);
        let k = self.ratio * layout.scale;
        let context = &self.context;
        let _ = context.set_transform(1.0, 0.0, 0.0, 1.0, 0.0, 0.0);
        context.clear_rect(0.0, 0.0, f64::from(self.size.0), f64::from(self.size.1));
        let _ = context.set_transform(k, 0.0, 0.0, k, layout.origin.x * k, layout.origin.y * k + self.scene_top_offset() * self.ratio);
        context.set_global_alpha(1.0);
        for (ink, rects) in &list.rects {
            context.set_fill_style_str(self.colour(*ink));
            for [x, y, w, h] in rects {
                context.fill_rect(f64::from(*x), f64::from(*y), f64::from(*w), f64::from(*h));
            }
        }
        for draw in &list.draws {
            self.draw(draw);
        }
        self.label(list);
    }

    fn draw(&self, draw: &DrawCommand) {
        let c = &self.context;
        match draw {
            DrawCommand::Rect { x, y, w, h, ink, alpha } => {
                c.set_global_alpha(*alpha);
                c.set_fill_style_str(self.colour(*ink));
                c.fill_rect(*x, *y, *w, *h);
            }
            DrawCommand::Frame { x, y, w, h, radius, fill, edge, line, alpha } => {
                c.set_global_alpha(*alpha);
                c.begin_path();
                let _ = c.round_rect_with_f64(*x, *y, *w, *h, *radius);
                c.set_fill_style_str(self.colour(*fill));
                c.fill();
                self.stroke(*edge, *line);
            }
            DrawCommand::Digits { x, y, number, ink } => self.digits(*x, *y, *number, *ink),
            DrawCommand::CheckOrCross { x, y, good } => {
                c.set_global_alpha(1.0);
                let (points, ink): (&[&[(f64, f64)]], Ink) = if *good {
                    (&[&[(-3.2, 0.2), (-0.8, 2.8), (3.4, -2.4)]], Ink::Ink)
                } else {
                    (&[&[(-3.0, -3.0), (3.0, 3.0)], &[(3.0, -3.0), (-3.0, 3.0)]], Ink::Fault)
                };
                c.begin_path();
                for line in points {
                    for (i, (dx, dy)) in line.iter().enumerate() {
                        if i == 0 { c.move_to(x + dx, y + dy) } else { c.line_to(x + dx, y + dy) }
                    }
                }
                self.round_stroke(ink, 1.8);
            }
            DrawCommand::Clock { x, y } => {
                c.set_global_alpha(1.0);
                c.begin_path();
                let _ = c.arc(*x, *y, 6.0, 0.0, TAU);
                c.set_fill_style_str(self.colour(Ink::Surface));
                c.fill();
                self.stroke(Ink::Ink, 1.4);
                self.line(&[Point::new(*x, y - 3.5), Point::new(*x, *y), Point::new(x + 2.6, *y)]);
                self.round_stroke(Ink::Ink, 1.4);
            }
            DrawCommand::Chevron { x, y, dx, dy, ink, alpha } => {
                c.set_global_alpha(*alpha);
                let point = |along: f64, across: f64| (x + dx * along - dy * across, y + dy * along + dx * across);
                let (a, tip, b) = (point(-2.5, -5.0), point(2.5, 0.0), point(-2.5, 5.0));
                c.begin_path();
                c.move_to(a.0, a.1);
                c.line_to(tip.0, tip.1);
                c.line_to(b.0, b.1);
                self.round_stroke(*ink, 1.8);
            }
            DrawCommand::Diamond { x, y, radius, ink, alpha } => {
                c.set_global_alpha(*alpha);
                c.begin_path();
                c.move_to(*x, y - radius);
                c.line_to(x + radius, *y);
                c.line_to(*x, y + radius);
                c.line_to(x - radius, *y);
                c.close_path();
                c.set_fill_style_str(self.colour(*ink));
                c.fill();
            }
            DrawCommand::Ring { x, y, radius, ink, alpha } => {
                c.set_global_alpha(*alpha);
                c.begin_path();
                let _ = c.arc(*x, *y, *radius, 0.0, TAU);
                c.set_fill_style_str(self.colour(Ink::Surface));
                c.fill();
                self.stroke(*ink, 1.5);
            }
            DrawCommand::Hexagon { x, y, radius, ink, alpha } => {
                c.set_global_alpha(*alpha);
                let (w, h) = (radius * 0.866, radius / 2.0);
                c.begin_path();
                c.move_to(*x, y - radius);
                for (dx, dy) in [(w, -h), (w, h), (0.0, *radius), (-w, h), (-w, -h)] {
                    c.line_to(x + dx, y + dy);
                }
                c.close_path();
                c.set_fill_style_str(self.colour(Ink::Surface));
                c.fill();
                self.stroke(*ink, 1.6);
            }
            DrawCommand::Trail { from, to, width, ink } => {
                c.set_global_alpha(1.0);
                let gradient = c.create_linear_gradient(from.x, from.y, to.x, to.y);
                let colour = self.colour(*ink);
                let _ = gradient.add_color_stop(0.0, &transparent(colour));
                let _ = gradient.add_color_stop(1.0, colour);
                c.set_stroke_style_canvas_gradient(&gradient);
                c.set_line_width(*width);
                c.set_line_cap("butt");
                self.line(&[*from, *to]);
                c.stroke();
            }
            DrawCommand::Dotted { from, to, ink } => {
                c.set_global_alpha(1.0);
                self.dash(&[1.5, 4.0]);
                self.line(&[*from, *to]);
                self.round_stroke(*ink, 1.4);
                self.dash(&[]);
            }
            DrawCommand::Arrow { points, ink, alpha } => {
                c.set_global_alpha(*alpha);
                self.line(points);
                self.stroke(*ink, 1.8);
                if let [.., before, tip] = points.as_slice() {
                    let length = (tip.x - before.x).hypot(tip.y - before.y).max(1e-6);
                    let (dx, dy) = ((tip.x - before.x) / length, (tip.y - before.y) / length);
                    let wing = |across: f64| Point::new(tip.x - dx * 5.5 - dy * across, tip.y - dy * 5.5 + dx * across);
                    self.line(&[wing(-4.0), *tip, wing(4.0)]);
                    self.round_stroke(*ink, 1.8);
                }
            }
            DrawCommand::Pulse { x, y, radius, ink, alpha } => {
                c.set_global_alpha(*alpha);
                c.begin_path();
                let _ = c.arc(*x, *y, *radius, 0.0, TAU);
                self.stroke(*ink, 1.5);
            }
            DrawCommand::Band { points, width, ink, count } => {
                c.set_global_alpha(0.45);
                self.line(points);
                self.stroke(*ink, *width);
                if let Some(middle) = points.get(points.len() / 2) {
                    let digits = i64::try_from(*count).unwrap_or(i64::MAX);
                    self.whole_number(middle.x, middle.y, digits, *ink);
                }
            }
        }
    }

    fn line(&self, points: &[Point]) {
        self.context.begin_path();
        for (i, p) in points.iter().enumerate() {
            if i == 0 { self.context.move_to(p.x, p.y) } else { self.context.line_to(p.x, p.y) }
        }
    }

    fn stroke(&self, ink: Ink, width: f64) {
        self.context.set_stroke_style_str(self.colour(ink));
        self.context.set_line_width(width);
        self.context.set_line_cap("butt");
        self.context.stroke();
    }

    fn round_stroke(&self, ink: Ink, width: f64) {
        self.context.set_stroke_style_str(self.colour(ink));
        self.context.set_line_width(width);
        self.context.set_line_cap("round");
        self.context.set_line_join("round");
        self.context.stroke();
    }

    fn dash(&self, lengths: &[f64]) {
        let list: js_sys::Array = lengths.iter().map(|l| JsValue::from_f64(*l)).collect();
        let _ = self.context.set_line_dash(&list);
    }

    /// Draws a record's offset. For offsets of 100 or more, draws only the last two digits.
    fn digits(&self, x: f64, y: f64, number: i64, ink: Ink) {
        let shown = number.rem_euclid(100);
        if number >= 10 { self.sprite_digits(x, y, &[shown / 10, shown % 10], ink) } else { self.sprite_digits(x, y, &[shown], ink) }
    }

    fn whole_number(&self, x: f64, y: f64, number: i64, ink: Ink) {
        let text = number.to_string();
        let digits: Vec<i64> = text.bytes().map(|b| i64::from(b.saturating_sub(b'0'))).collect();
        let w = digits.len() as f64 * self.advance + 8.0;
        self.context.set_global_alpha(1.0);
        self.context.begin_path();
        let _ = self.context.round_rect_with_f64(x - w / 2.0, y - 8.0, w, 16.0, 4.0);
        self.context.set_fill_style_str(self.colour(Ink::Record));
        self.context.fill();
        self.stroke(ink, 1.2);
        self.sprite_digits(x, y, &digits, Ink::OnRecord);
    }

    fn sprite_digits(&self, x: f64, y: f64, digits: &[i64], ink: Ink) {
        let k = self.ratio * self.scale;
        let line = DIGIT_COLOURS.iter().position(|i| *i == ink).unwrap_or(0) as f64;
        self.context.set_global_alpha(1.0);
        let first = x - (digits.len() as f64 - 1.0) * self.advance / 2.0;
        for (i, digit) in digits.iter().enumerate() {
            let left = first + i as f64 * self.advance - DIGIT_SIZE_PX.0 / 2.0;
            let _ = self.context.draw_image_with_html_canvas_element_and_sw_and_sh_and_dx_and_dy_and_dw_and_dh(
                &self.sprites,
                DIGIT_SIZE_PX.0 * *digit as f64 * k,
                DIGIT_SIZE_PX.1 * line * k,
                DIGIT_SIZE_PX.0 * k,
                DIGIT_SIZE_PX.1 * k,
                left,
                y - DIGIT_SIZE_PX.1 / 2.0,
                DIGIT_SIZE_PX.0,
                DIGIT_SIZE_PX.1,
            );
        }
    }

    /// Moves the message labels, and updates their text only if it has changed.
    fn label(&mut self, list: &DisplayList) {
        if self.labels.is_empty() {
            self.find_labels();
        }
        for (i, (group, back, text)) in self.labels.iter().enumerate() {
            let was = self.shown.get(i).cloned().unwrap_or_default();
            match list.labels.get(i) {
                Some(label) => {
                    let _ = group.set_attribute("transform", &format!("translate({})", label.at));
                    if was != label.text {
                        let _ = back.set_attribute("width", &svg_number(label.width));
                        let _ = text.set_attribute("x", "4");
                        text.set_text_content(Some(&label.text));
                        let _ = group.set_attribute("visibility", "visible");
                    }
                }
                None if !was.is_empty() => {
                    let _ = group.set_attribute("visibility", "hidden");
                }
                None => {}
            }
        }
        self.shown = list.labels.iter().map(|l| l.text.clone()).collect();
    }

    fn find_labels(&mut self) {
        let Some(Ok(groups)) = self.canvas.previous_element_sibling().map(|scene| scene.query_selector_all(".flight-label")) else {
            return;
        };
        for i in 0..groups.length() {
            let Some(group) = groups.get(i).and_then(|g| g.dyn_into::<Element>().ok()) else { continue };
            if let (Some(back), Some(text)) = (group.first_element_child(), group.last_element_child()) {
                self.labels.push((group, back, text));
            }
        }
    }
}

/// The fully transparent version of a colour: `rgb(1, 2, 3)` becomes `rgba(1, 2, 3, 0)`.
fn transparent(colour: &str) -> String {
    match colour.strip_prefix("rgb(").and_then(|c| c.strip_suffix(')')) {
        Some(channels) => ["rgba(", channels, ", 0)"].concat(),
        None => "transparent".to_owned(),
    }
}
