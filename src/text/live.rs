//! The texts about the live cluster on the page's server, and about the applications that use it.

use super::say::{explain, say};
use super::{Arg, Lang, Rich};

/// Says how long ago the displayed instant was. `span` is a formatted duration such as `18.3 s`.
pub fn time_ago_label(lang: Lang, span: &str) -> String {
    say(lang, "%0 ago", "%0 전", &[Arg::Text(&span)]).text()
}

/// Gives the live cluster's current time while the user views the past.
pub fn describe_live_time(lang: Lang, clock: &str) -> Rich {
    say(
        lang,
        "The live cluster is at %0. Your applications are not affected.",
        "라이브 클러스터의 현재 시각은 %0입니다. 애플리케이션은 영향을 받지 않습니다.",
        &[Arg::Text(&clock)],
    )
}

/// Says that a simulated branch doesn't affect the live cluster.
pub fn live_unaffected_note(lang: Lang, address: &str) -> Rich {
    say(
        lang,
        "Nothing here reaches your applications. Their cluster keeps running at %0.",
        "여기서 하는 일은 애플리케이션에 영향을 주지 않습니다. 클러스터는 %0에서 계속 실행됩니다.",
        &[Arg::Code(&address)],
    )
}

/// The headline for when the server has stopped or is unreachable.
pub fn unreachable_headline(lang: Lang, address: &str) -> String {
    say(lang, "The cluster at %0 is not responding.", "%0 클러스터가 응답하지 않습니다.", &[Arg::Text(&address)]).text()
}

/// Says which instant the page shows while the server is unreachable.
pub fn last_received_note(lang: Lang, clock: &str) -> Rich {
    say(
        lang,
        "You see it as it was at %0. If it has stopped, start it again; this page reconnects automatically.",
        "%0 시점의 모습입니다. 클러스터가 종료됐다면 다시 시작하세요. 이 페이지는 자동으로 다시 연결됩니다.",
        &[Arg::Text(&clock)],
    )
}

/// The headline for when the page's simulation has diverged from the server's.
pub fn divergence_headline(lang: Lang, clock: &str) -> String {
    say(
        lang,
        "Since %0, this page has differed from the real cluster.",
        "%0부터 이 페이지는 실제 클러스터와 다릅니다.",
        &[Arg::Text(&clock)],
    )
    .text()
}

/// Asks the user to reload the page after it has diverged from the server.
pub fn reload_hint(lang: Lang) -> Rich {
    say(lang, "This is a bug in the playground. Reload the page.", "플레이그라운드의 오류입니다. 페이지를 새로 고침하세요.", &[])
}

/// The caption for a running cluster to which no client has connected yet.
pub fn no_clients_caption(lang: Lang) -> (Rich, Rich) {
    explain(
        lang,
        ["The cluster is running and waiting for your application.", "Each broker has its own port."],
        ["클러스터가 실행 중이며, 애플리케이션을 기다리고 있습니다.", "브로커마다 포트가 하나씩 있습니다."],
        &[],
    )
}

/// Explains how to inject faults that affect an application.
pub fn fault_injection_hint(lang: Lang) -> Rich {
    say(
        lang,
        "Click a power button or a link. To affect only one client, name it: %0",
        "전원 버튼이나 링크를 눌러 보세요. 클라이언트 하나에만 장애를 내려면 이름을 지정하세요: %0",
        &[Arg::Code(&"cut 2 checkout-service")],
    )
}

/// Explains where to get the program that runs a cluster for applications.
pub fn download_hint(lang: Lang) -> Rich {
    say(
        lang,
        "Download the program from the project's releases, or build and start it from source with %0.",
        "프로그램은 프로젝트의 릴리스에서 받을 수 있습니다. 소스가 있다면 %0 명령으로 빌드하고 실행하세요.",
        &[Arg::Code(&"cargo xtask serve --kafka")],
    )
}
