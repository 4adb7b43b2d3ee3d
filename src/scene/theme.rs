//! The colours and durations of the picture.

/// A named colour from the style sheet. The page looks up each colour's value once per theme.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ink {
    Surface,
    Edge,
    Ink,
    Leader,
    OnLeader,
    Follower,
    Record,
    RecordEdge,
    OnRecord,
    Consumer,
    ConsumerInk,
    Control,
    Fault,
}

impl Ink {
    pub const ALL: [Ink; 13] = [
        Ink::Surface,
        Ink::Edge,
        Ink::Ink,
        Ink::Leader,
        Ink::OnLeader,
        Ink::Follower,
        Ink::Record,
        Ink::RecordEdge,
        Ink::OnRecord,
        Ink::Consumer,
        Ink::ConsumerInk,
        Ink::Control,
        Ink::Fault,
    ];

    /// The name of the CSS custom property that holds this colour.
    pub const fn property(self) -> &'static str {
        match self {
            Ink::Surface => "--surface",
            Ink::Edge => "--edge",
            Ink::Ink => "--ink",
            Ink::Leader => "--leader",
            Ink::OnLeader => "--on-leader",
            Ink::Follower => "--follower",
            Ink::Record => "--record",
            Ink::RecordEdge => "--record-edge",
            Ink::OnRecord => "--on-record",
            Ink::Consumer => "--consumer",
            Ink::ConsumerInk => "--consumer-ink",
            Ink::Control => "--control",
            Ink::Fault => "--fault",
        }
    }
}

/// One second of real time, in microseconds.
pub const SCREEN_SECOND: i64 = 1_000_000;
/// How long a message is shown in flight at the automatic playback speed, in real microseconds.
pub const HOP_DURATION: i64 = 520_000;
/// How long the fading ring that marks a fact stays visible, in real microseconds.
pub const PULSE_DURATION: i64 = 640_000;
/// How long the arrow of a leader change is visible, in real microseconds.
pub const LEADER_ARROW_DURATION: i64 = 4 * SCREEN_SECOND;
