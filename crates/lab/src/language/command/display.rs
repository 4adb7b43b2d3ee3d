//! Prints each command as its canonical line.

use super::{
    Command, Condition, ConfigResource, Fill, NO_LEADER, Outside, PARTITION_LISTS, Pipeline, Placement, Promise, RequestSelector,
    SubscriptionSpec,
};
use crate::language::grammar::{ACKNOWLEDGEMENTS, ALWAYS_KEYWORD, ELECTIONS, ON_OFF, print_request};
use crate::language::print::{
    DisplayDuration, FaultText, Positional, QuoteIfNeeded, joined, keyword_for, partition_arg, write_configs, write_option,
};
use crate::language::size::{DisplaySize, limit_text};
use std::fmt;

impl fmt::Display for Promise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Promise::NothingLost => f.write_str("promise nothing-lost"),
            Promise::NothingReadLost => f.write_str("promise nothing-read-lost"),
            Promise::StoredOnce => f.write_str("promise stored-once"),
            Promise::KeyOrder => f.write_str("promise key-order"),
            Promise::ReadWithin(span) => write!(f, "promise read-within {}", DisplayDuration(*span)),
            Promise::OnlineWithin(span) => write!(f, "promise online-within {}", DisplayDuration(*span)),
            Promise::ReadOnce => f.write_str("promise read-once"),
            Promise::ReadAll => f.write_str("promise read-all"),
            Promise::NoAbortedRead => f.write_str("promise no-aborted-read"),
            Promise::EffectOnce => f.write_str("promise effect-once"),
            Promise::Pipeline(Pipeline { input, output, is_by_key }) => {
                write!(f, "promise effect-once in={input} out={output} by={}", if *is_by_key { "key" } else { "count" })
            }
            Promise::AllOrNothing => f.write_str("promise all-or-nothing"),
            Promise::WriteWithin(span) => write!(f, "promise write-within {}", DisplayDuration(*span)),
            Promise::Answer { what, answer } => write!(f, "promise {what} answer={}", QuoteIfNeeded(&answer.join("\n"))),
        }
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Command::Cluster(cluster) => cluster.fmt(f),
            Command::World(stored) => write!(f, "world {}", Positional(stored)),
            Command::Broker { broker, rack } => {
                write!(f, "broker {broker}")?;
                write_option(f, "rack", &rack.as_deref().map(QuoteIfNeeded))
            }
            Command::Unregister { broker } => write!(f, "unregister {broker}"),
            Command::Topic { topic, placement, configs: set } => {
                write!(f, "topic {}", Positional(topic))?;
                match placement {
                    Placement::Automatic { partitions, replication_factor } => {
                        write_option(f, "partitions", &Some(partitions).filter(|n| **n != -1))?;
                        write_option(f, "replication", &Some(replication_factor).filter(|n| **n != -1))?;
                    }
                    Placement::Manual(lists) => {
                        let lists: Vec<String> = lists.iter().map(|replicas| joined(replicas, ",")).collect();
                        write!(f, " replicas={}", joined(&lists, "/"))?;
                    }
                    Placement::Existing(partitions) => {
                        let leaders = partitions.iter().map(|p| if p.leader == NO_LEADER { "none".into() } else { p.leader.to_string() });
                        write!(f, " leader={}", joined(&leaders.collect::<Vec<String>>(), "/"))?;
                        let mut partitions = partitions.clone();
                        for (name, ids) in PARTITION_LISTS {
                            let lists: Vec<String> = partitions.iter_mut().map(|p| joined(ids(p), ",")).collect();
                            if name == "isr" || lists.iter().any(|list| !list.is_empty()) {
                                write!(f, " {name}={}", joined(&lists, "/"))?;
                            }
                        }
                    }
                }
                write_configs(f, set)
            }
            Command::Partitions { topic, count } => write!(f, "partitions {} {count}", Positional(topic)),
            Command::Config { resource, configs: set } => {
                f.write_str("config")?;
                match resource {
                    ConfigResource::Topic(topic) => write!(f, " {}", Positional(topic))?,
                    ConfigResource::Group(group) => write!(f, " group={}", QuoteIfNeeded(group))?,
                    ConfigResource::Broker(Some(id)) => write!(f, " broker={id}")?,
                    ConfigResource::Broker(None) => {}
                    ConfigResource::Client(id) => write!(f, " client={}", QuoteIfNeeded(id.as_deref().unwrap_or("*")))?,
                }
                write_configs(f, set)
            }
            Command::Delete { topic } => write!(f, "delete {}", Positional(topic)),
            Command::DeleteRecords { partition, offset } => write!(f, "delete-records {} {offset}", partition_arg(partition)),
            Command::Producer { producer, configs: set } => {
                write!(f, "producer {}", Positional(producer))?;
                write_configs(f, set)
            }
            Command::Produce { producer, send } => write!(f, "produce {producer} {}{send}", Positional(&send.topic)),
            Command::Send { producer, send } => write!(f, "send {producer} {}{send}", Positional(&send.topic)),
            Command::Await { producer } => write!(f, "await {producer}"),
            Command::Rate { producer, rate, send } => write!(f, "rate {producer} {} {rate}{send}", Positional(&send.topic)),
            Command::RateOff { producer } => write!(f, "rate {producer} off"),
            Command::Begin { producer } => write!(f, "begin {producer}"),
            Command::Commit { client } => write!(f, "commit {client}"),
            Command::Abort { producer } => write!(f, "abort {producer}"),
            Command::Offsets { producer, consumer, epoch } => {
                write!(f, "offsets {producer} {consumer}")?;
                write_option(f, "epoch", epoch)
            }
            Command::Consumer { consumer, subscription, group, process, configs: set } => {
                write!(f, "consumer {}", Positional(consumer))?;
                match subscription {
                    SubscriptionSpec::Topics(topics) => write!(f, " topics={}", QuoteIfNeeded(&joined(topics, ",")))?,
                    SubscriptionSpec::Partitions(partitions) => write!(f, " assign={}", QuoteIfNeeded(&joined(partitions, ",")))?,
                }
                write_option(f, "group", &group.as_deref().map(QuoteIfNeeded))?;
                write_option(f, "process", &process.map(DisplayDuration))?;
                write_configs(f, set)
            }
            Command::Subscribe { consumer, topics } => write!(f, "subscribe {consumer} topics={}", QuoteIfNeeded(&joined(topics, ","))),
            Command::Poll { consumer, on } => write!(f, "poll {consumer} {}", keyword_for(ON_OFF, on)),
            Command::Share { consumer, topics, group, configs: set } => {
                write!(f, "share {} topics={} group={}", Positional(consumer), QuoteIfNeeded(&joined(topics, ",")), QuoteIfNeeded(group))?;
                write_configs(f, set)
            }
            Command::Acknowledge { consumer, records, answer } => {
                let records = records.as_ref().map(|records| records.iter().map(|(p, offset)| format!("{p}@{offset}")).collect::<Vec<_>>());
                let records = records.map_or("all".to_owned(), |records| joined(&records, ","));
                write!(f, "acknowledge {consumer} {} {}", Positional(&records), keyword_for(ACKNOWLEDGEMENTS, answer))
            }
            Command::Reset { group, partition, offset } => {
                write!(f, "reset {} {}", Positional(group), Positional(&format!("{partition}@{offset}")))
            }
            Command::Read { consumer } => write!(f, "read {consumer}"),
            Command::Seek { consumer, partition, offset } => write!(f, "seek {consumer} {} {offset}", partition_arg(partition)),
            Command::Close { client } => write!(f, "close {client}"),
            Command::Freeze { client } => write!(f, "freeze {client}"),
            Command::Thaw { client } => write!(f, "thaw {client}"),
            Command::Kill { node } => write!(f, "kill {node}"),
            Command::Stop { node } => write!(f, "stop {node}"),
            Command::Start { node, configs: set } => {
                write!(f, "start {node}")?;
                write_configs(f, set)
            }
            Command::Pause { node } => write!(f, "pause {node}"),
            Command::Resume { node } => write!(f, "resume {node}"),
            Command::PowerLoss { node, keep } => {
                write!(f, "power-loss {node}")?;
                let keep = keep.as_ref().map(|keep| {
                    let items: Vec<String> = keep.iter().map(|(partition, records)| format!("{partition}:{records}")).collect();
                    joined(&items, ",")
                });
                write_option(f, "keep", &keep.as_deref().map(QuoteIfNeeded))
            }
            Command::LoseDisk { node } => write!(f, "lose-disk {node}"),
            Command::LoseDir { node, dir } => write!(f, "lose-dir {node} {}", Positional(dir)),
            Command::Cut { from, to, one_way } => write!(f, "cut {from} {}{to}", if *one_way { "-> " } else { "" }),
            Command::Isolate { nodes } => write!(f, "isolate {}", joined(nodes, ",")),
            Command::HealNodes { nodes } => write!(f, "heal {}", joined(nodes, ",")),
            Command::Heal { between: None } => f.write_str("heal"),
            Command::Heal { between: Some((one, other)) } => write!(f, "heal {one} {other}"),
            Command::Slow { from, to, latency, jitter, loss } => {
                write!(f, "slow {from} {to} latency={}", DisplayDuration(*latency))?;
                write_option(f, "jitter", &Some(DisplayDuration(*jitter)).filter(|jitter| jitter.0 != 0))?;
                write_option(f, "loss", loss)
            }
            Command::Fail { node, partition } => write!(f, "fail {node} {}", partition_arg(partition)),
            Command::Expire { node } => write!(f, "expire {node}"),
            Command::Disk { nodes, latency, size, rate } => {
                write!(f, "disk {}", joined(nodes, ","))?;
                write_option(f, "latency", &latency.map(DisplayDuration))?;
                write_option(f, "size", &size.map(|size| limit_text(size, "")))?;
                write_option(f, "rate", &rate.map(|rate| limit_text(rate, "/s")))
            }
            Command::Network { nodes, rate } => write!(f, "network {} rate={}", joined(nodes, ","), limit_text(*rate, "/s")),
            Command::Fill(Fill { topic, partition, bytes, record, age }) => {
                write!(f, "fill {} {}", Positional(topic), DisplaySize(*bytes))?;
                write_option(f, "partition", partition)?;
                write_option(f, "record", &record.map(|bytes| DisplaySize(bytes.into())))?;
                write_option(f, "age", &age.map(DisplayDuration))
            }
            Command::LoseSegment { node, partition, offset } => {
                write!(f, "lose-segment {node} {}", Positional(&format!("{partition}@{offset}")))
            }
            Command::Service { service, instances, settings } => {
                write!(f, "service {}", Positional(service))?;
                write_option(f, "instances", instances)?;
                settings.fmt(f)
            }
            Command::WaitUntil(Condition::InSync(topic)) => write!(f, "wait in-sync {}", Positional(topic)),
            Command::WaitUntil(Condition::CaughtUp { group, topic }) => {
                write!(f, "wait caught-up {} {}", Positional(group), Positional(topic))
            }
            Command::Clock => f.write_str("clock"),
            Command::Elect { election, partition } => write!(f, "elect {} {}", keyword_for(ELECTIONS, election), partition_arg(partition)),
            Command::Reassign { partition, replicas: None } => write!(f, "reassign cancel {}", partition_arg(partition)),
            Command::Reassign { partition, replicas: Some(replicas) } => {
                write!(f, "reassign {} {}", partition_arg(partition), Positional(&joined(replicas, ",")))
            }
            Command::After { delay, command } => write!(f, "after {} {command}", DisplayDuration(*delay)),
            Command::On { occurrence, times, command } => {
                write!(f, "on {occurrence}")?;
                match times {
                    Some(1) => {}
                    Some(times) => write!(f, " times={times}")?,
                    None => write!(f, " times={ALWAYS_KEYWORD}")?,
                }
                write!(f, " {command}")
            }
            Command::Off(None) => f.write_str("on off"),
            Command::Off(Some(occurrence)) => write!(f, "on {occurrence} off"),
            Command::Fault { fault, call } => {
                FaultText(*fault).fmt(f)?;
                let Some(RequestSelector { client, server, nth }) = call else { return Ok(()) };
                write!(f, " {client} {server}")?;
                write_option(f, "nth", &Some(nth).filter(|nth| **nth > 1))
            }
            Command::Wait { duration } => write!(f, "wait {}", DisplayDuration(*duration)),
            Command::Reseed(number) => write!(f, "reseed {number}"),
            Command::Type { terminal, line } => {
                f.write_str("$")?;
                if *terminal != 1 {
                    write!(f, "{terminal}")?;
                }
                if line.is_empty() { Ok(()) } else { write!(f, " {line}") }
            }
            Command::WaitOn(None) => f.write_str("wait on"),
            Command::WaitOn(Some(occurrence)) => write!(f, "wait on {occurrence}"),
            Command::Describe(what) => what.fmt(f),
            Command::Promise(promise) => promise.fmt(f),
            Command::Outside(Outside::Connect { connection, client, broker, library }) => {
                write!(f, "outside {connection} connect {} {broker}", Positional(client))?;
                library.as_ref().map_or(Ok(()), |library| write!(f, " {} {}", Positional(&library.name), Positional(&library.version)))
            }
            Command::Outside(Outside::Request { connection, call, request }) => {
                write!(f, "outside {connection} request {call} ")?;
                print_request(request, f)
            }
            Command::Outside(Outside::Killed { client }) => write!(f, "outside 0 killed {client}"),
            Command::Outside(Outside::Close { connection }) => write!(f, "outside {connection} close"),
        }
    }
}
