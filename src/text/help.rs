//! `help` in the scenario language: an example of every command, and what each does.

use super::Lang;
use super::promise::describe_promise;
use crate::lab::change::EXAMPLES;
use crate::language::command::{Command, RequestFault};
use crate::language::grammar::COMMANDS;

/// The `twin` command, which exists only in the terminal and not in scenarios.
const TWIN: (&str, &[&str]) = ("twin", EXAMPLES);

/// Returns the output of a `help` command, or `None` if `line` is not one. `help` lists an example of every command. `help kill` describes
/// the `kill` command.
pub fn help(lang: Lang, line: &str) -> Option<Vec<String>> {
    let mut words = line.split_whitespace();
    if words.next() != Some("help") {
        return None;
    }
    let example = |command: &str, arguments: &str| format!("{command} {arguments}").trim_end().to_owned();
    let asked = words.next();
    let known = || COMMANDS.iter().chain([&TWIN]);
    let Some((command, examples)) = known().find(|(command, _)| asked == Some(*command)) else {
        let hint = lang.pick("# for details on a command: help topic", "# 명령별 자세한 설명: help topic");
        let all = known().map(|(command, examples)| example(command, examples[0]));
        return Some([hint.to_owned()].into_iter().chain(all).collect());
    };
    let examples: Vec<String> = examples.iter().map(|arguments| example(command, arguments)).collect();
    let does = match examples.first().map(|line| Command::parse(line)) {
        _ if *command == TWIN.0 => Some(lang.pick(
            "Repeats the run with one thing changed, and shows both side by side.",
            "하나만 바꿔 같은 실행을 반복하고, 두 실행을 나란히 보여 줍니다.",
        )),
        Some(Ok(command)) => Some(command_description(lang, &command)),
        _ => None,
    };
    let does = does.map(|does| format!("# {does}"));
    let explained = examples.into_iter().map(|line| match Command::parse(&line) {
        Ok(Command::Promise(promised)) => format!("{line}  # {}", describe_promise(lang, &promised).text()),
        _ => line,
    });
    Some(does.into_iter().chain(explained).collect())
}

fn command_description(lang: Lang, command: &Command) -> &'static str {
    let (en, ko) = match command {
        Command::Cluster(_) => (
            "Creates a cluster. The brokers in combined= are also controllers. On the page, this starts a new run.",
            "클러스터를 만듭니다. combined=의 브로커는 컨트롤러를 겸합니다. 페이지에서는 새 실행으로 시작합니다.",
        ),
        Command::World(_) => (
            "Continues from a cluster that a server has stored. Used instead of `cluster`.",
            "`cluster` 대신 서버가 저장한 클러스터 상태에서 이어 갑니다.",
        ),
        Command::Broker { .. } => ("Adds a broker.", "브로커를 추가합니다."),
        Command::Unregister { .. } => ("Removes a stopped broker from the cluster.", "정지한 브로커의 등록을 해제합니다."),
        Command::Topic { .. } => (
            "Creates a topic; replicas= lists the brokers of each partition. With leader=, isr= and elr=, it starts in the state that it has in another cluster.",
            "토픽을 만듭니다. replicas=에는 각 파티션을 배치할 브로커를 적습니다. leader=, isr=, elr=을 쓰면 다른 클러스터에서와 같은 상태로 시작합니다.",
        ),
        Command::Partitions { .. } => ("Grows a topic to this many partitions.", "토픽의 파티션을 이 개수로 늘립니다."),
        Command::Config { .. } => (
            "Changes the configuration of a topic, a group, one broker or all brokers, or the quotas of a client.",
            "토픽, 그룹, 브로커 하나 또는 모든 브로커의 설정이나 클라이언트의 쿼터를 바꿉니다.",
        ),
        Command::Delete { .. } => ("Deletes a topic.", "토픽을 삭제합니다."),
        Command::DeleteRecords { .. } => ("Removes the records before an offset.", "이 오프셋보다 앞에 있는 레코드를 삭제합니다."),
        Command::Producer { .. } => ("Starts a producer.", "프로듀서를 시작합니다."),
        Command::Produce { .. } => (
            "Sends records and waits for their outcome. A record without a value is a tombstone.",
            "레코드를 보내고 결과를 기다립니다. 값이 없는 레코드는 툼스톤입니다.",
        ),
        Command::Send { .. } => ("Sends records without waiting; see await.", "레코드를 보내고 기다리지 않습니다. 결과는 await로 봅니다."),
        Command::Await { .. } => ("Waits for the outcome of everything sent.", "보낸 레코드의 결과를 모두 기다립니다."),
        Command::Rate { .. } | Command::RateOff { .. } => (
            "Keeps sending records until you turn it off, also after a restart of a producer without transactions. It replaces the producer's earlier rate.",
            "off로 끌 때까지 레코드를 계속 보냅니다. 트랜잭션을 쓰지 않는 프로듀서는 다시 시작해도 이어집니다. 이 프로듀서의 이전 rate를 대체합니다.",
        ),
        Command::Begin { .. } => ("Begins a transaction.", "트랜잭션을 시작합니다."),
        Command::Commit { .. } => ("Commits a consumer's positions, or a transaction.", "컨슈머의 위치나 트랜잭션을 커밋합니다."),
        Command::Abort { .. } => ("Aborts a transaction.", "트랜잭션을 중단합니다."),
        Command::Offsets { .. } => ("Adds a consumer's positions to a transaction.", "컨슈머의 위치를 트랜잭션에 넣습니다."),
        Command::Consumer { .. } => ("Starts a consumer, which keeps polling.", "poll을 계속 호출하는 컨슈머를 시작합니다."),
        Command::Subscribe { .. } => ("Changes the topics that a consumer subscribes to.", "컨슈머가 구독하는 토픽을 바꿉니다."),
        Command::Poll { .. } => (
            "Stops the application's polling while heartbeats continue, or lets it poll again.",
            "애플리케이션의 poll을 멈추거나 다시 시작합니다. 하트비트는 계속 나갑니다.",
        ),
        Command::Share { .. } => ("Starts a member of a share group.", "공유 그룹의 멤버를 시작합니다."),
        Command::Acknowledge { .. } => (
            "Acknowledges records that a share consumer holds: accept, release, reject or renew.",
            "공유 컨슈머가 받은 레코드에 응답합니다: accept, release, reject, renew.",
        ),
        Command::Reset { .. } => ("Sets a group's committed offset from outside.", "그룹의 커밋 오프셋을 외부에서 바꿉니다."),
        Command::Read { .. } => {
            ("Shows what a consumer has received since the last read.", "지난 read 이후 컨슈머가 받은 레코드를 보여 줍니다.")
        }
        Command::Seek { .. } => ("Moves a consumer's position.", "컨슈머의 위치를 옮깁니다."),
        Command::Close { .. } => ("Closes a client cleanly.", "클라이언트를 정상 종료합니다."),
        Command::Freeze { .. } => ("Pauses a client's process.", "클라이언트의 프로세스를 일시 정지합니다."),
        Command::Thaw { .. } => ("Resumes a client's process.", "클라이언트의 프로세스를 재개합니다."),
        Command::Kill { .. } => ("Kills a process; its disk is kept.", "프로세스를 강제 종료합니다. 디스크는 남습니다."),
        Command::Stop { .. } => (
            "Shuts a node down cleanly; a broker first hands its partitions to new leaders.",
            "노드를 정상 종료합니다. 브로커는 리더를 먼저 넘겨줍니다.",
        ),
        Command::Start { .. } => (
            "Starts a stopped node with the same disk, or a client with the same settings.",
            "정지한 노드나 클라이언트를 시작합니다. 노드는 같은 디스크를, 클라이언트는 같은 설정을 씁니다.",
        ),
        Command::Pause { .. } => ("Pauses a process, as a long GC would.", "긴 GC처럼 프로세스를 일시 정지합니다."),
        Command::Resume { .. } => ("Resumes a paused process.", "일시 정지한 프로세스를 재개합니다."),
        Command::PowerLoss { .. } => (
            "Cuts a machine's power: unflushed data is lost, and its connections are not closed. With keep=, only the process dies, and these partitions keep that many records.",
            "머신의 전원을 끕니다. 플러시되지 않은 레코드는 사라지고, 연결은 닫히지 않습니다. keep=이 있으면 프로세스만 종료되고, 지정한 파티션에 그만큼의 레코드만 남습니다.",
        ),
        Command::LoseDisk { .. } => {
            ("Kills a broker or a controller and empties its disk.", "브로커나 컨트롤러를 강제 종료하고 디스크를 비웁니다.")
        }
        Command::LoseDir { .. } => ("Fails one log directory of a running broker.", "실행 중인 브로커의 로그 디렉터리 하나를 고장 냅니다."),
        Command::Cut { .. } => (
            "Cuts the link between two nodes; with ->, in one direction only.",
            "두 노드 사이의 링크를 끊습니다. ->를 쓰면 한 방향만 끊습니다.",
        ),
        Command::Isolate { .. } => (
            "Cuts a node off from all others, also from later ones. Several nodes still reach each other.",
            "노드를 다른 모든 노드에서 격리합니다. 나중에 생기는 노드도 포함합니다. 함께 격리된 노드끼리는 계속 통신합니다.",
        ),
        Command::Heal { .. } | Command::HealNodes { .. } => (
            "Heals a link, all links of a node, or all links. A slow link stays slow.",
            "링크 하나, 한 노드의 모든 링크, 또는 전체 링크를 다시 잇습니다. 느린 링크는 계속 느립니다.",
        ),
        Command::Slow { .. } => ("Makes a link slow or lossy.", "링크를 느리게 하거나 패킷이 유실되게 합니다."),
        Command::Fail { .. } => (
            "Makes a follower stop fetching a partition until its leader changes.",
            "리더가 바뀔 때까지 팔로워가 파티션 복제를 멈추게 합니다.",
        ),
        Command::Expire { .. } => (
            "Lets a client's sessions in its groups expire now, without waiting for the session timeout. Its record locks in a share group expire too.",
            "세션 타임아웃을 기다리지 않고, 클라이언트의 그룹 세션을 지금 만료시킵니다. 공유 그룹의 레코드 잠금도 만료됩니다.",
        ),
        Command::Disk { .. } => (
            "Sets the size of each log directory, the disk's bytes per second, or the latency of a write.",
            "로그 디렉터리의 크기, 디스크의 초당 바이트 수, 쓰기 지연 시간을 정합니다.",
        ),
        Command::Network { .. } => {
            ("Sets how many bytes per second a broker can send, and receive.", "브로커가 초당 보내고 받을 수 있는 바이트 수를 정합니다.")
        }
        Command::Fill(_) => (
            "Gives a topic a history of this size at once. Its records have no content.",
            "토픽을 이 크기만큼의 지난 레코드로 한 번에 채웁니다. 레코드에 내용은 없습니다.",
        ),
        Command::LoseSegment { .. } => (
            "Deletes the file of the segment that holds this offset, as rm would.",
            "이 오프셋이 들어 있는 세그먼트 파일을 rm으로 지우듯 삭제합니다.",
        ),
        Command::Service { .. } => (
            "Starts an application with several instances, or changes it. It fails on records that match fails=. on-error= is retry, skip, dead-letter, retry-topics or crash.",
            "여러 인스턴스로 실행되는 애플리케이션을 시작하거나 바꿉니다. fails=와 일치하는 레코드에서 실패합니다. on-error=는 retry, skip, dead-letter, retry-topics, crash 중 하나입니다.",
        ),
        Command::Clock => ("Shows the time since the previous clock.", "이전 clock 이후 흐른 시간을 보여 줍니다."),
        Command::Elect { .. } => ("Elects a partition's leader.", "파티션의 리더를 선출합니다."),
        Command::Reassign { .. } => ("Moves a partition to other brokers.", "파티션을 다른 브로커에 재할당합니다."),
        Command::After { .. } => (
            "Schedules a command for later, without waiting for it. A scheduled transaction begins once the previous commit has returned.",
            "명령을 나중에 실행하도록 예약합니다. 실행될 때까지 기다리지는 않습니다. 예약한 트랜잭션은 이전 커밋이 끝난 뒤에 시작합니다.",
        ),
        Command::On { .. } | Command::Off(_) => (
            "Waits for a request or an event, and then runs a command. It can also fail, delay or lose that request. nth= waits for the nth occurrence, times= repeats it, and off cancels it.",
            "요청이나 이벤트를 기다렸다가 명령을 실행합니다. 바로 그 요청을 오류로 거부하거나, 늦추거나, 사라지게 할 수도 있습니다. nth=는 몇 번째인지, times=는 몇 번 할지 정하고, off로 취소합니다.",
        ),
        Command::Fault { fault: RequestFault::Lose(_), .. } => (
            "Loses a message by breaking its connection. A client that gets no response retries, which can cause duplicates.",
            "연결을 끊어 메시지를 유실시킵니다. 응답을 받지 못한 클라이언트는 다시 보내므로 중복이 생길 수 있습니다.",
        ),
        Command::Fault { .. } => ("Delays a request or a response.", "요청이나 응답이 늦게 도착하게 합니다."),
        Command::Wait { .. } | Command::WaitOn(_) | Command::WaitUntil(_) => (
            "Lets time pass: for a duration, until an event occurs, or until every `on` line is done. In a file, `@9.5 kill broker-1` runs that command 9.5 s after the start, even if earlier commands are still waiting.",
            "정한 시간 동안, 어떤 일이 일어날 때까지, 또는 모든 `on` 줄이 끝날 때까지 시간이 흐르게 합니다. 파일에서 `@9.5 kill broker-1`처럼 쓰면 앞 명령의 결과를 기다리지 않고 시작 후 9.5초에 실행합니다.",
        ),
        Command::Type { .. } => (
            "In a file, types the line into the terminal. $2 types it into the second terminal.",
            "파일에서 이 줄을 터미널에 입력합니다. $2는 두 번째 터미널에 입력합니다.",
        ),
        Command::Reseed(_) => (
            "Continues with other random numbers for latencies, back-offs and choices among brokers.",
            "지연 시간, 백오프, 브로커 선택에 쓰는 난수를 바꿔서 계속합니다.",
        ),
        Command::Promise(_) => ("States a condition that the run must meet.", "실행이 지켜야 할 조건을 정합니다."),
        Command::Describe(_) => (
            "Shows the current state of a topic, a log, a group, the brokers, the quorum or the records.",
            "토픽, 로그, 그룹, 브로커, 쿼럼, 레코드의 현재 상태를 보여 줍니다.",
        ),
        Command::Outside(_) => (
            "Replays what a program outside the simulation did, as a server recorded it.",
            "시뮬레이션 밖의 프로그램이 한 일을 서버가 기록한 대로 재현합니다.",
        ),
    };
    lang.pick(en, ko)
}
