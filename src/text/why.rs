//! Describes the steps of the causal chain that answers "Why?".

use super::facts::{FactSentence, SubjectRole, describe_fact};
use super::say::say;
use super::{Arg, Lang, Rich, broker_names};
use crate::cluster::ClientNode;
use crate::cluster::trace::TraceEntry;
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::Fact;
use crate::kafka::timer::{BrokerTimer, ControllerTimer, GroupTimer, Timer, ZkTimer, ZooKeeperTimer};
use crate::lab::why::{CauseKind, CauseStep};
use crate::language::command::{Command, Outside, SendSpec};
use crate::ledger::OffsetAndEpoch;
use crate::scene::names::node_name;
use crate::sim::NodeId;
use crate::world::World;

/// Describes one step of a causal chain.
pub fn describe_cause_step(lang: Lang, world: &World, moment: &CauseStep) -> FactSentence {
    let name = |node: NodeId| node_name(world, node).to_string();
    match &moment.what {
        CauseKind::Command(command) => FactSentence {
            voice: SubjectRole::You,
            who: lang.pick("You", "나").to_owned(),
            said: user_command(lang, command, moment.acks.as_deref()),
        },
        CauseKind::Outside(client, input) => {
            let args = [Arg::Code(&request_name(input))];
            let said = match input {
                Outside::Connect { .. } => say(lang, "connects", "연결함", &[]),
                Outside::Request { .. } => say(lang, "sends %0", "%0 요청을 보냄", &args),
                Outside::Killed { .. } => say(lang, "loses its process (`SIGKILL`)", "프로세스가 강제 종료됨(`SIGKILL`)", &[]),
                Outside::Close { .. } => say(lang, "closes its connection", "연결을 닫음", &[]),
            };
            FactSentence { voice: SubjectRole::Producer, who: client.to_string(), said }
        }
        CauseKind::Timer(node, timer) => {
            FactSentence { voice: voice_of(world, *node), who: name(*node), said: Rich::plain(timer_words(lang, *timer)) }
        }
        CauseKind::Fact(entry) => {
            let told = describe_fact(lang, &entry.fact, &name(entry.node), entry.at, &name);
            let said = match extra_context(lang, world, &entry.fact, moment).or_else(|| client_log_note(lang, world, entry)) {
                Some(more) => told.said.append(more),
                None => told.said,
            };
            FactSentence { said, ..told }
        }
    }
}

fn request_name(input: &Outside) -> &'static str {
    if let Outside::Request { request, .. } = input { request.api().name() } else { "" }
}

/// Describes a command that the user issued.
fn user_command(lang: Lang, command: &Command, acks: Option<&str>) -> Rich {
    if let Command::Send { send: SendSpec { key: Some(key), .. }, .. } | Command::Produce { send: SendSpec { key: Some(key), .. }, .. } =
        command
        && let Some(acks) = acks
    {
        let args = [Arg::Code(key), Arg::Code(&format!("acks={acks}"))];
        return say(lang, "send a record with key %0 and %1", "키가 %0인 레코드를 %1|로 보냄", &args);
    }
    // Other commands start with a verb: "You kill 1". Scheduled commands may appear where they take effect, long after they were issued.
    let (en, ko) =
        if matches!(command, Command::On { .. } | Command::After { .. }) { ("scheduled %0", "%0 예약해 둠") } else { ("%0", "%0") };
    say(lang, en, ko, &[Arg::Code(command)])
}

/// Extra context that the causal chain adds to a fact's sentence.
fn extra_context(lang: Lang, world: &World, fact: &Fact, moment: &CauseStep) -> Option<Rich> {
    match fact {
        Fact::LeaderElected { .. } if !moment.passed_over.is_empty() => Some(say(
            lang,
            ". With ISR and ELR empty, only the last leader may lead. The controller can't see what is in the log of %0",
            ". ISR과 ELR이 비어 있어 마지막 리더만 리더가 될 수 있음. %0의 로그에 무엇이 있는지 컨트롤러는 모름",
            &[Arg::Name(&broker_names(lang, &moment.passed_over))],
        )),
        Fact::LeaderElected { partition, from: from @ 0.., to: to @ 0.., leader_epoch, unclean: false } if from != to => {
            let has_all = world.ledger.failover(partition, *leader_epoch)?.kept.is_some() && world.ledger.lost_count(partition) == 0;
            has_all.then(|| {
                say(
                    lang,
                    ": it had every acknowledged record when it took over",
                    ": 리더가 될 때 ack를 받은 레코드를 모두 가지고 있었음",
                    &[],
                )
            })
        }
        Fact::RecordAcknowledged { partition, offset: Some(offset), leader_epoch, .. }
        | Fact::BatchAcknowledged { partition, last_offset: offset, leader_epoch, .. }
            if moment.acks.as_deref() == Some("1") =>
        {
            // The early ack does not explain the loss of a record that every replica in the ISR had.
            let fate = world.fate(partition, OffsetAndEpoch { epoch: *leader_epoch, offset: *offset });
            (!(fate.lost && fate.committed))
                .then(|| say(lang, ": acks=1 does not wait for followers", ": acks=1은 팔로워를 기다리지 않음", &[]))
        }
        _ => None,
    }
}

/// The error that an external client's own log shows for a broken connection.
fn client_log_note(lang: Lang, world: &World, entry: &TraceEntry) -> Option<Rich> {
    let Fact::RequestFailed { error: Some(ErrorCode::NetworkException), .. } = entry.fact else { return None };
    let name = world.outside_client(entry.node)?.library.as_ref()?.disconnect_error_name()?;
    Some(say(lang, ": its own log shows %0", ": 로그에는 %0|로 남음", &[Arg::Code(&name)]))
}

fn voice_of(world: &World, node: NodeId) -> SubjectRole {
    match world.clients.get(&node) {
        Some(ClientNode::Producer(_) | ClientNode::Outside(_)) => SubjectRole::Producer,
        Some(ClientNode::Consumer(_) | ClientNode::Share(_)) => SubjectRole::Consumer,
        None if world.brokers.contains_key(&node.0) => SubjectRole::Leader,
        None => SubjectRole::Controller,
    }
}

/// Describes what a node does when a timer expires.
fn timer_words(lang: Lang, timer: Timer) -> &'static str {
    let (en, ko) = match timer {
        Timer::Broker(BrokerTimer::Lifecycle(_)) => ("sends its next heartbeat", "다음 하트비트를 보냄"),
        Timer::Broker(BrokerTimer::RegistrationDeadline) => ("times out waiting to be registered", "등록 대기 시간이 끝남"),
        Timer::Broker(BrokerTimer::ShutdownDeadline) | Timer::Controller(ControllerTimer::Exit) => {
            ("reaches its shutdown deadline", "종료 대기 시간이 끝남")
        }
        Timer::Broker(BrokerTimer::RequestsDue) | Timer::Controller(ControllerTimer::FetchDue(_)) => {
            ("reaches the maximum wait time of a request", "요청의 최대 대기 시간이 끝남")
        }
        Timer::Broker(BrokerTimer::IsrCheck) => ("looks for followers that fell behind", "뒤처진 팔로워가 있는지 확인"),
        Timer::Broker(BrokerTimer::HighWatermarkCheckpoint | BrokerTimer::StartOffsetCheckpoint | BrokerTimer::Flush) => {
            ("does its periodic write to disk", "주기적으로 디스크에 기록")
        }
        Timer::Broker(BrokerTimer::Retention) => ("looks for segments to delete", "삭제할 세그먼트가 있는지 확인"),
        Timer::Broker(BrokerTimer::Cleaner) => ("looks for logs to compact", "컴팩션할 로그가 있는지 확인"),
        Timer::Broker(BrokerTimer::Write) => ("finishes a write to its slow disk", "느린 디스크에 쓰기를 마침"),
        Timer::Broker(BrokerTimer::Group(GroupTimer::Session { .. })) => {
            ("looks for members whose session timed out", "세션이 만료된 멤버가 있는지 확인")
        }
        Timer::Broker(BrokerTimer::Group(GroupTimer::Join { .. })) => ("stops waiting for members to join", "멤버의 합류 대기 시간이 끝남"),
        Timer::Broker(BrokerTimer::Group(GroupTimer::Sync { .. })) => {
            ("stops waiting for members to sync", "멤버의 동기화 대기 시간이 끝남")
        }
        Timer::Broker(BrokerTimer::Group(GroupTimer::OffsetRetention)) => ("looks for offsets that expired", "만료된 오프셋이 있는지 확인"),
        Timer::Broker(BrokerTimer::Share) => ("looks for locks and sessions that timed out", "만료된 잠금과 세션이 있는지 확인"),
        Timer::Broker(BrokerTimer::Zk(ZkTimer::Balance(_))) | Timer::Controller(ControllerTimer::ElectPreferred(_)) => {
            ("looks for leaders that are not the preferred ones", "선호 리더가 아닌 리더가 있는지 확인")
        }
        Timer::Broker(BrokerTimer::Zk(ZkTimer::End)) => ("exits", "종료"),
        Timer::Controller(ControllerTimer::FenceStaleBroker(_)) | Timer::ZooKeeper(ZooKeeperTimer::Expire) => {
            ("looks for sessions that timed out", "만료된 세션이 있는지 확인")
        }
        Timer::Controller(ControllerTimer::ElectUnclean(_)) => {
            ("looks for partitions without a leader", "리더가 없는 파티션이 있는지 확인")
        }
        Timer::Controller(ControllerTimer::Quorum(_)) => {
            ("has not heard from an active controller for too long", "활성 컨트롤러의 응답이 오랫동안 없음")
        }
        Timer::ZooKeeper(ZooKeeperTimer::PingDue(_)) => ("answers a ping", "ping에 응답"),
        Timer::Producer(_) => ("sends the requests that are due", "대기 중이던 요청을 보냄"),
        Timer::Consumer(_) => ("polls", "poll 호출"),
        Timer::Admin(_) | Timer::Broker(_) | Timer::Controller(ControllerTimer::BeginQuorumEpoch(_) | ControllerTimer::Fetch(_)) => {
            ("tries again after a pause", "잠시 뒤 다시 시도")
        }
    };
    lang.pick(en, ko)
}
