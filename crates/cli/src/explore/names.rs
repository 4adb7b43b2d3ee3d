//! Chooses the patterns with which a fault finds a client, topic, group or transactional id again, although its name may be random.

use super::plan::is_selected;
use crate::serve::activity::{Activity, Subject};
use kafka_playground::kafka::fault::matches_pattern;
use regex::{Captures, Regex};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Name<'a> {
    kind: NameKind,
    text: &'a str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum NameKind {
    Client,
    Topic,
    Group,
    Transaction,
}

impl<'a> Name<'a> {
    pub(super) fn client(text: &'a str) -> Name<'a> {
        Name { kind: NameKind::Client, text }
    }

    /// The name of a subject. For a partition, that is the name of its topic.
    pub(super) fn of(subject: &'a Subject) -> Name<'a> {
        match subject {
            Subject::Topic(text) => Name { kind: NameKind::Topic, text },
            Subject::Partition(partition) => Name { kind: NameKind::Topic, text: &partition.topic },
            Subject::Group(text) => Name { kind: NameKind::Group, text },
            Subject::Transaction(text) => Name { kind: NameKind::Transaction, text },
        }
    }
}

/// The names of one run, each with the clients that have used it. A client uses its own name.
type Users<'a> = BTreeMap<Name<'a>, BTreeSet<&'a str>>;

fn users(activity: &Activity) -> Users<'_> {
    let mut users = Users::new();
    for (client, _, subject) in activity.counts.keys() {
        for name in [Name::client(client), Name::of(subject)] {
            users.entry(name).or_default().insert(client);
        }
    }
    users
}

/// The names in two runs without faults. Faults are planned from the first run, and the second one shows which names change.
pub(super) struct Names<'a> {
    first: Users<'a>,
    second: Users<'a>,
    /// The patterns of `--client`.
    clients: &'a [String],
}

impl<'a> Names<'a> {
    pub(super) fn new(first: &'a Activity, second: &'a Activity, clients: &'a [String]) -> Names<'a> {
        Names { first: users(first), second: users(second), clients }
    }

    /// The pattern that finds a name again in the next run.
    pub(super) fn pattern(&self, name: Name) -> String {
        self.exact_pattern(name).unwrap_or_else(|| {
            // Whatever else the pattern misses or matches, it must not match a client that faults have to spare.
            let pattern = generalize(name.text);
            let is_too_wide = name.kind == NameKind::Client && matching(&self.first, name, &pattern).any(|other| !self.is_struck(other));
            self.clients.iter().find(|given| is_too_wide && matches_pattern(name.text, given)).cloned().unwrap_or(pattern)
        })
    }

    /// The names that faults should strike, but for which there is no exact pattern. A fault may miss them, or strike another one instead.
    pub(super) fn unreliable(&self) -> Vec<&'a str> {
        self.first.keys().filter(|name| self.is_struck(**name) && self.exact_pattern(**name).is_none()).map(|name| name.text).collect()
    }

    /// A pattern that matches a name of the second run, and in the first run only this name or its other instances.
    fn exact_pattern(&self, name: Name) -> Option<String> {
        let given = self.clients.iter().filter(|given| name.kind == NameKind::Client && matches_pattern(name.text, given)).cloned();
        [generalize(name.text), mask_reserved_characters(name.text)].into_iter().chain(given).find(|pattern| {
            matching(&self.second, name, pattern).next().is_some()
                && matching(&self.first, name, pattern).all(|other| other == name || self.are_instances(name, other))
        })
    }

    /// Whether two names differ only in random parts, and belong to instances of one application. A fault may strike either of them.
    fn are_instances(&self, name: Name, other: Name) -> bool {
        let users = |name| BTreeSet::from_iter(self.first.get(&name).into_iter().flatten().map(|client| generalize(client)));
        name.kind != NameKind::Topic
            && generalize(name.text) == generalize(other.text)
            && users(name) == users(other)
            && self.is_struck(name) == self.is_struck(other)
    }

    /// Whether a client that faults may strike uses this name.
    fn is_struck(&self, name: Name) -> bool {
        self.first.get(&name).into_iter().flatten().any(|client| is_selected(self.clients, client))
    }
}

/// The names of a run that have the kind of `like`, and match the pattern.
fn matching<'a>(run: &Users<'a>, like: Name, pattern: &str) -> impl Iterator<Item = Name<'a>> {
    run.keys().copied().filter(move |name| name.kind == like.kind && matches_pattern(name.text, pattern))
}

/// Replaces the characters that a line of a scenario can't hold without quotes.
fn mask_reserved_characters(name: &str) -> String {
    name.replace(|character: char| character.is_whitespace() || "\"#=,$".contains(character), "*")
}

/// Replaces the parts of a name that look random with `*`, because tests often use new names in every run.
fn generalize(name: &str) -> String {
    static PART: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}|[[:alnum:]]+").expect("a valid regex"));
    let replace = |part: &Captures| {
        let (part, digits) = (&part[0], part[0].bytes().filter(u8::is_ascii_digit).count());
        let is_hex = part.len() >= 8 && part.bytes().all(|byte| byte.is_ascii_hexdigit());
        let is_numbered_word = part.trim_end_matches(|last: char| last.is_ascii_digit()).len() + digits == part.len() && digits <= 2;
        let is_kept = !is_hex && digits < 4 && (is_numbered_word || part.len() < 6);
        if is_kept { part.to_owned() } else { "*".to_owned() }
    };
    mask_reserved_characters(&PART.replace_all(name, replace))
}

#[cfg(test)]
mod tests {
    use super::*;

    // Why: a fault that names last run's random topic never strikes.
    #[test]
    fn random_parts_of_names_become_patterns() {
        for (name, pattern) in [
            ("consumer-billing-1", "consumer-billing-1"),
            ("orders.v2", "orders.v2"),
            ("billing1", "billing1"),
            ("eos-c276870a-1111-4bcd-abcd-0123456789ab-StreamThread-1-producer", "eos-*-StreamThread-1-producer"),
            ("test_1766448000123", "test_*"),
            ("orders-k3jzhq", "orders-*"),
            ("my group", "my*group"),
        ] {
            assert_eq!(generalize(name), pattern);
        }
    }

    /// A run in which each client writes to its topic.
    fn run(writers: [(&str, &str); 2]) -> Activity {
        let mut activity = Activity::default();
        activity.counts.extend(writers.map(|(client, topic)| ((client.into(), "Produce", Subject::Topic(topic.into())), 1)));
        activity
    }

    // Why: every fault for `shop-*` struck the test's own client, and the application passed without having had a fault.
    #[test]
    fn a_name_is_unreliable_if_its_pattern_matches_another_one_or_does_not_find_it_again() {
        let unreliable = |first, second| Names::new(&run(first), &run(second), &[]).unreliable().join(" ");
        assert_eq!(unreliable([("shop-test", "t"), ("shop-4711", "t")], [("shop-test", "t"), ("shop-4712", "t")]), "shop-4711");
        assert_eq!(unreliable([("test", "t"), ("app-kmtqzx", "t")], [("test", "t"), ("app-pwrsvn", "t")]), "app-kmtqzx");
        assert_eq!(unreliable([("test", "t-1001"), ("app", "t-1002")], [("test", "t-1003"), ("app", "t-1004")]), "t-1001 t-1002");
        assert_eq!(unreliable([("app-4711", "t"), ("app-4712", "t")], [("app-4713", "t"), ("app-4714", "t")]), "");
    }

    // Why: Kafka Streams numbers its internal topics, so they look random although they are the same in every run.
    #[test]
    fn a_name_that_does_not_change_needs_no_pattern() {
        let activity = run([("app", "store-0000000001"), ("app", "store-0000000002")]);
        let names = Names::new(&activity, &activity, &[]);
        assert_eq!(names.pattern(Name { kind: NameKind::Topic, text: "store-0000000002" }), "store-0000000002");
        assert!(names.unreliable().is_empty());
    }
}
