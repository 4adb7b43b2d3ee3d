//! Turns the catalogue into the faults to try, by filling in the clients, topics and groups of the run without faults.

use super::catalogue::Recipe;
use super::names::{Name, Names};
use crate::serve::activity::{Activity, Subject};
use kafka_playground::kafka::clients::consumer::assignor::Assignor;
use kafka_playground::kafka::fault::matches_pattern;
use kafka_playground::language::command::Command;
use kafka_playground::world::World;
use regex::{Captures, Regex};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::LazyLock;

/// The line of a finding's `faults.txt` that separates the setup from the fault.
pub(super) const FAULT_MARKER: &str = "# fault: ";

/// The requests with which a client joins a group.
const JOINS: [&str; 3] = ["JoinGroup", "ConsumerGroupHeartbeat", "ShareGroupHeartbeat"];
/// The requests with which a client marks records as processed.
const COMMITS: [&str; 3] = ["OffsetCommit", "TxnOffsetCommit", "ShareAcknowledge"];

/// The faults of one run.
#[derive(Clone, Debug, Default)]
pub(super) struct Plan {
    /// The name of the recipe, or those of two recipes with `+` between them.
    pub(super) name: String,
    pub(super) description: String,
    pub(super) exposes: Vec<String>,
    pub(super) lines: Vec<String>,
    /// The lines that must take effect for the faults to count as struck.
    pub(super) required: Vec<String>,
    /// Identifies the plan in every shard, although their runs without faults may differ in their numbers of requests.
    pub(super) key: String,
    /// Plans with a lower rank are tried first.
    pub(super) rank: usize,
    /// The same plan, but striking at the next request.
    later: Vec<String>,
}

impl Plan {
    /// A plan without lines, which stands for a recipe that is left out.
    pub(super) fn named(name: &str) -> Plan {
        Plan { name: name.to_owned(), ..Plan::default() }
    }

    pub(super) fn is_pair(&self) -> bool {
        self.name.contains('+')
    }

    /// Reads the `faults.txt` of an earlier finding.
    pub(super) fn of_finding(text: &str) -> Option<Plan> {
        let (name, text) = text.split_once(FAULT_MARKER)?.1.split_once('\n')?;
        let Recipe { name, description, exposes, lines, .. } = Recipe::parse(name.trim(), text);
        Some(Plan { key: lines.concat(), required: vec![lines.first()?.clone()], name, description, exposes, lines, ..Plan::default() })
    }

    /// The end of a scenario file with these faults, which [`Plan::of_finding`] can read.
    pub(super) fn to_text(&self) -> String {
        let exposes = if self.exposes.is_empty() { String::new() } else { format!("# exposes: {}\n", self.exposes.join(" ")) };
        format!("{FAULT_MARKER}{}\n# {}\n{exposes}{}\n", self.name, self.description, self.lines.join("\n"))
    }

    /// The clients whose process the plan must reach.
    pub(super) fn signalled_clients(&self) -> BTreeSet<String> {
        let client = |line: &String| match innermost(Command::parse(line).ok()?) {
            Command::Kill { node } | Command::Stop { node } => Some(node.to_string()).filter(|name| !name.contains(':')),
            _ => None,
        };
        self.lines.iter().filter_map(client).filter(|name| name.parse::<i32>().is_err()).collect()
    }

    /// The plans with one line less. A line that ends a fault or shortens it stays, because the cluster must recover.
    pub(super) fn simpler(&self) -> Vec<Plan> {
        use Command::{Close, Expire, Heal, HealNodes, Off, Resume, Start};
        let is_fault = |line: &&String| {
            let command = Command::parse(line).map(innermost);
            !matches!(command, Ok(Start { .. } | Resume { .. } | Heal { .. } | HealNodes { .. } | Off(_) | Close { .. } | Expire { .. }))
        };
        let faults: Vec<&String> = self.lines.iter().filter(is_fault).collect();
        faults.iter().filter(|_| faults.len() > 1).map(|line| self.without(|other| other == *line)).collect()
    }

    pub(super) fn without(&self, is_dropped: impl Fn(&String) -> bool) -> Plan {
        let mut plan = self.clone();
        [&mut plan.lines, &mut plan.required].into_iter().for_each(|lines| lines.retain(|line| !is_dropped(line)));
        plan
    }
}

/// The command without the `on` and `after` that defer it.
pub(super) fn innermost(command: Command) -> Command {
    match command {
        Command::On { command, .. } | Command::After { command, .. } => innermost(Rc::unwrap_or_clone(command)),
        command => command,
    }
}

/// What the run without faults has shown about the clients that faults may strike.
pub(super) struct Profile<'a> {
    pub(super) activity: &'a Activity,
    pub(super) world: &'a World,
    pub(super) names: &'a Names<'a>,
    /// The patterns of `--client`. Without any, all clients are meant.
    pub(super) clients: &'a [String],
}

type Variables = BTreeMap<String, String>;

/// Values with which the syntax of a recipe can be checked.
const SAMPLE_VARIABLES: [(&str, &str); 8] = [
    ("$client", "app"),
    ("$member", "app"),
    ("$topic", "orders"),
    ("$partition", "orders-0"),
    ("$more_partitions", "3"),
    ("$group", "billing"),
    ("$transaction", "billing"),
    ("$protocol", "group.protocol=classic"),
];

/// The settings of a classic consumer that offers all of Kafka's assignors. A group refuses a member that shares none with the others.
fn classic_protocol() -> String {
    let classes = Assignor::ALL.iter().map(|assignor| assignor.qualified_class_name());
    format!("group.protocol=classic partition.assignment.strategy={}", Vec::from_iter(classes).join(","))
}

impl Profile<'_> {
    /// The requests and facts of the selected clients, most frequent first.
    fn occurrences(&self) -> Vec<(&Rc<str>, &'static str, &Subject, u64)> {
        let own = self.activity.counts.iter().filter(|((client, ..), _)| is_selected(self.clients, client));
        let mut all: Vec<_> = own.map(|((client, name, subject), count)| (client, *name, subject, *count)).collect();
        all.sort_by_cached_key(|(.., count)| Reverse(*count));
        all
    }

    /// One line for each selected client, such as "app reads orders in group billing".
    pub(super) fn describe(&self) -> Vec<String> {
        let mut clients: BTreeMap<String, BTreeMap<(u8, &str), BTreeSet<&str>>> = BTreeMap::new();
        for (client, name, subject, _) in self.occurrences() {
            let (verb, what) = match (name, subject) {
                ("Fetch" | "ShareFetch", Subject::Topic(topic)) => ((0, "reads"), topic),
                ("JoinGroup" | "ConsumerGroupHeartbeat" | "ShareFetch" | "OffsetCommit", Subject::Group(group)) => {
                    ((1, "is in group"), group)
                }
                ("Produce", Subject::Topic(topic)) => ((2, "writes"), topic),
                ("EndTxn", Subject::Transaction(id)) => ((3, "runs transactions as"), id),
                _ => continue,
            };
            clients.entry(client.to_string()).or_default().entry(verb).or_default().insert(what);
        }
        let phrase = |((_, verb), names): ((u8, &str), BTreeSet<&str>)| format!("{verb} {}", Vec::from_iter(names).join(", "));
        clients.into_iter().map(|(client, does)| format!("{client} {}", Vec::from_iter(does.into_iter().map(phrase)).join("; "))).collect()
    }

    /// The clients with these ids that have read or written records, but are not selected.
    pub(super) fn spared_clients(&self, ids: &BTreeSet<String>) -> BTreeSet<&Rc<str>> {
        let has_id = |name: &Rc<str>| self.world.outside_clients().any(|(_, of)| of.name == *name && ids.contains(&*of.client_id));
        let active = self.activity.counts.keys().filter(|(_, name, _)| ["Produce", "RecordsRead", "ShareFetch"].contains(name));
        active.map(|(client, ..)| client).filter(|client| !is_selected(self.clients, client) && has_id(client)).collect()
    }

    /// The groups in which a selected client has read records, but none has committed. A short test ends before the first automatic commit.
    pub(super) fn groups_without_commit(&self) -> BTreeSet<&Rc<str>> {
        let all = self.occurrences();
        let has_read = |client: &Rc<str>| all.iter().any(|(other, name, ..)| *other == client && *name == "RecordsRead");
        let has_commit = |group: &Subject| all.iter().any(|(_, name, of, _)| COMMITS.contains(name) && *of == group);
        let joins = all.iter().filter(|(client, name, ..)| JOINS.contains(name) && has_read(client));
        let groups = joins.filter(|(_, _, subject, _)| !has_commit(subject));
        groups.filter_map(|(_, _, subject, _)| if let Subject::Group(group) = subject { Some(group) } else { None }).collect()
    }

    /// The plans with one fault of this recipe. There are none if no client does what the recipe waits for.
    ///
    /// # Errors
    /// Fails if a line of the recipe is invalid.
    pub(super) fn plans(&self, recipe: &Recipe) -> Result<Vec<Plan>, String> {
        let mut variants = vec![Variables::new()];
        for (name, values) in &recipe.variables {
            let with = |known: &Variables, value: &String| known.clone().into_iter().chain([(name.clone(), value.clone())]).collect();
            variants = variants.iter().flat_map(|known| values.iter().map(|value| with(known, value))).collect();
        }
        let (mut plans, mut applicable) = (Vec::<Plan>::new(), 0);
        for variant in &variants {
            // A typing error would otherwise look like a request that no client sends.
            fill(
                recipe,
                &variant.clone().into_iter().chain(SAMPLE_VARIABLES.map(|(name, value)| (name.into(), value.into()))).collect(),
                1,
            )?;
            let targets = self.targets(recipe, variant);
            for (target, (variables, count)) in targets.iter().enumerate() {
                for (position, nth) in positions(*count) {
                    let (Some(lines), Some(later)) = (fill(recipe, variables, nth)?, fill(recipe, variables, nth + 1)?) else { continue };
                    if plans.iter().all(|plan| plan.lines != lines) {
                        let Recipe { name, description, exposes, .. } = recipe.clone();
                        let (key, rank) = (format!("{name} {variables:?} {position}"), position + target + applicable);
                        plans.push(Plan { name, description, exposes, required: lines[..1].to_vec(), lines, key, rank, later });
                    }
                }
            }
            applicable += usize::from(!targets.is_empty());
        }
        Ok(plans)
    }

    /// The variable that stands for a subject, and its value.
    fn variable(&self, subject: &Subject) -> (&'static str, String) {
        let pattern = self.names.pattern(Name::of(subject));
        match subject {
            Subject::Topic(_) => ("$topic", pattern),
            Subject::Partition(partition) => ("$partition", format!("{pattern}-{}", partition.partition)),
            Subject::Group(_) => ("$group", pattern),
            Subject::Transaction(_) => ("$transaction", pattern),
        }
    }

    /// The variables for each client and subject that the recipe's first line can wait for, with the number of its occurrences.
    fn targets(&self, recipe: &Recipe, variant: &Variables) -> Vec<(Variables, u64)> {
        let first = recipe.lines.first().map(|line| substitute(line, variant)).unwrap_or_default();
        let ["on", trigger, kind @ ("$topic" | "$partition" | "$group" | "$transaction"), ..] = first.split(' ').collect::<Vec<_>>()[..]
        else {
            return Vec::from_iter((!recipe.lines.is_empty()).then(|| (variant.clone(), 1)));
        };
        let (all, mut known, mut targets) = (self.occurrences(), BTreeSet::new(), Vec::new());
        for (client, _, subject, count) in all.iter().filter(|(_, name, subject, _)| *name == trigger && self.variable(subject).0 == kind) {
            let own = || all.iter().filter(|(other, ..)| other == client);
            let has_sent = |request: &str| own().any(|(_, name, ..)| *name == request);
            let topic = topic_of(subject).or_else(|| own().find_map(|(_, name, of, _)| topic_of(of).filter(|_| *name == "RecordsRead")));
            let (client, name) = (self.names.pattern(Name::client(client)), self.names.pattern(Name::of(subject)));
            // One partition stands for its topic.
            if !recipe.needs.iter().all(|request| has_sent(request)) || !known.insert((client.clone(), name)) {
                continue;
            }
            let mut variables = variant.clone();
            let related = own().map(|(.., subject, _)| *subject).filter(|other| topic_of(other).is_none() || topic_of(other) == topic);
            for (name, value) in [*subject].into_iter().chain(related).map(|subject| self.variable(subject)) {
                variables.entry(name.to_owned()).or_insert(value);
            }
            variables.extend(topic.map(|topic| ("$more_partitions".into(), (3 * self.world.partitions(topic).len()).to_string())));
            // A consumer can join neither a share group nor the group of a client that assigns its partitions itself.
            let protocol = has_sent("ConsumerGroupHeartbeat").then(|| "group.protocol=consumer".into());
            variables.extend(protocol.or_else(|| has_sent("JoinGroup").then(classic_protocol)).map(|of| ("$protocol".into(), of)));
            let member = self.member(&client, Some(*subject).filter(|_| kind == "$group"));
            // Without a member, such a fault would do nothing, and the run would pass.
            if member.is_none() && first.contains("$member") {
                continue;
            }
            variables.insert("$member".into(), member.unwrap_or_else(|| client.clone()));
            variables.insert("$client".into(), client);
            targets.push((variables, *count));
        }
        targets
    }

    /// The value of `$member` for a client's pattern: the client itself if it has joined a group, or else another member of `group`, or
    /// one that `--client` selects. The application's consumer can have another client id than its producer.
    fn member(&self, client: &str, group: Option<&Subject>) -> Option<String> {
        let joins =
            self.occurrences().into_iter().filter(|(_, name, of, _)| JOINS.contains(name) && group.is_none_or(|group| group == *of));
        let members = Vec::from_iter(joins.map(|(member, ..)| self.names.pattern(Name::client(member))));
        let other = members.first().filter(|_| group.is_some() || !self.clients.is_empty());
        members.iter().find(|member| *member == client).or(other).cloned()
    }
}

/// Whether faults may strike a client.
pub(super) fn is_selected(patterns: &[String], client: &str) -> bool {
    patterns.is_empty() || patterns.iter().any(|pattern| matches_pattern(client, pattern))
}

fn topic_of(subject: &Subject) -> Option<&Rc<str>> {
    match subject {
        Subject::Topic(topic) => Some(topic),
        Subject::Partition(partition) => Some(&partition.topic),
        Subject::Group(_) | Subject::Transaction(_) => None,
    }
}

/// Where in a series of `count` requests a fault strikes, each with its rank. The second request is usually the first in a steady state.
fn positions(count: u64) -> impl Iterator<Item = (usize, u64)> {
    [count.min(2), count, 1, count.div_ceil(2)].into_iter().enumerate()
}

fn substitute(line: &str, variables: &Variables) -> String {
    static VARIABLE: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\$[a-z_]+").expect("a valid regex"));
    VARIABLE.replace_all(line, |name: &Captures| variables.get(&name[0]).map_or(&name[0], String::as_str).to_owned()).into_owned()
}

/// The recipe's lines with these variables. Returns `None` if they need one that the client does not have, such as a group.
fn fill(recipe: &Recipe, variables: &Variables, nth: u64) -> Result<Option<Vec<String>>, String> {
    const OF_CLIENT: [&str; 6] = ["$topic", "$partition", "$more_partitions", "$group", "$transaction", "$protocol"];
    let lines: Vec<String> = recipe.lines.iter().map(|line| substitute(line, variables).replace("$nth", &nth.to_string())).collect();
    if lines.iter().any(|line| OF_CLIENT.iter().any(|name| line.contains(name))) {
        return Ok(None);
    }
    let canonical =
        |line: &String| Command::parse(line).map(|of| of.to_string()).map_err(|error| format!("{}: {line}: {error}", recipe.name));
    lines.iter().map(canonical).collect::<Result<_, _>>().map(Some)
}

/// The plans with two faults of different recipes. The second strikes one request later than it does alone. Each recipe is paired with the
/// first few before any is paired with the last.
pub(super) fn pairs(singles: &[Plan]) -> Vec<Plan> {
    let best: Vec<(usize, &Plan)> = singles.iter().filter(|plan| plan.rank == 0).enumerate().collect();
    let mut pairs = Vec::new();
    for ((first_at, first), (second_at, second)) in best.iter().flat_map(|first| best.iter().map(move |second| (first, second))) {
        if first.name != second.name {
            pairs.push(Plan {
                name: format!("{}+{}", first.name, second.name),
                description: format!("{} {}", first.description, second.description),
                exposes: [&second.exposes[..], &first.exposes].concat(),
                lines: [&first.lines[..], &second.later].concat(),
                required: [&first.required[..], &second.later[..1]].concat(),
                key: format!("{} {}", first.key, second.key),
                rank: first_at + second_at,
                later: Vec::new(),
            });
        }
    }
    pairs.sort_by_cached_key(|plan| plan.rank);
    pairs
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_that_reads_without_a_commit_is_noticed() {
        // Why: the test ended before the first automatic commit, so the faults that lose its records were "not applicable".
        let (group, mut activity) = (Subject::Group("g".into()), Activity::default());
        let mut count_after = |name, subject| {
            activity.counts.insert(("app".into(), name, subject), 1);
            let names = &Names::new(&activity, &activity, &[]);
            Profile { activity: &activity, world: &World::new(), names, clients: &[] }.groups_without_commit().len()
        };
        assert_eq!(count_after("JoinGroup", group.clone()), 0);
        assert_eq!(count_after("RecordsRead", Subject::Topic("in".into())), 1);
        assert_eq!(count_after("TxnOffsetCommit", group), 0);
    }

    #[test]
    fn the_faults_of_a_group_depend_on_how_the_client_uses_it() {
        // Why: no fault struck at a share consumer's acknowledgements, and a consumer without a session passed `session-expires`.
        let applicable = |requests: &[&'static str]| {
            let mut activity = Activity::default();
            activity.counts.insert(("app".into(), "RecordsRead", Subject::Topic("in".into())), 1);
            activity.counts.extend(requests.iter().map(|name| (("app".into(), *name, Subject::Group("g".into())), 1)));
            let profile =
                Profile { activity: &activity, world: &World::new(), names: &Names::new(&activity, &activity, &[]), clients: &[] };
            let recipes = crate::explore::catalogue::load(None).expect("the built-in faults");
            let applies = |name| recipes.iter().any(|recipe| recipe.name == name && !profile.plans(recipe).expect("valid").is_empty());
            ["crash-before-commit", "session-expires", "member-joins"].map(applies)
        };
        assert_eq!(applicable(&["JoinGroup", "OffsetCommit"]), [true, true, true]);
        assert_eq!(applicable(&["ShareGroupHeartbeat", "ShareAcknowledge"]), [true, true, false]);
        assert_eq!(applicable(&["OffsetCommit"]), [true, false, false]);
    }

    #[test]
    fn a_fault_reaches_the_whole_application_and_no_other_client() {
        // Why: `kill *` hit the test, and the killed process's consumer kept its session.
        let counts = [
            ("s3sink", "Produce", Subject::Topic("out-k3jzhq".into())),
            ("reader", "JoinGroup", Subject::Group("g".into())),
            ("test", "Produce", Subject::Topic("in".into())),
        ];
        let mut activity = Activity::default();
        activity.counts.extend(counts.map(|(client, name, subject)| ((client.into(), name, subject), 1)));
        let clients = &["s3*".into(), "reader".into()];
        let names = &Names::new(&activity, &activity, clients);
        let profile = Profile { activity: &activity, world: &World::new(), names, clients };
        let plans =
            profile.plans(&Recipe::parse("crash", "on Produce $topic kill $client\non Produce $topic expire $member")).expect("valid");
        assert_eq!(
            Vec::from_iter(plans.iter().flat_map(|plan| &plan.lines)),
            ["on Produce out-* kill s3sink", "on Produce out-* expire reader"]
        );
    }
}
